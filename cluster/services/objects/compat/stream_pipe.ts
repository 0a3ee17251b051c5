import type { Conn } from "../../../../transport/transport.ts";
import { Outbox } from "../../../../transport/rpc/outbox.ts";
import { detached } from "../../../../kit/context.ts";
import type { Pipe, PipeHandlers } from "../engine/pipe.ts";

/** The bytes of a link on a stream of their own, as in protocol 1. */
export function streamPipe(opened: Promise<Conn>, { received, ended }: PipeHandlers): Pipe {
  const outbox = new Outbox(opened, ended);
  const read = async (conn: Conn): Promise<void> => {
    for (let chunk; (chunk = await conn.read()) !== undefined;) received(chunk);
  };
  detached(() => opened.then(read).then(ended, ended));
  return {
    get isBacklogged() {
      return outbox.isBacklogged;
    },
    write: (bytes) => outbox.push(bytes),
    close: () => void opened.then((conn) => conn.abort(), () => {}),
  };
}
