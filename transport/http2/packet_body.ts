/**
 * Reads the body of a request with packets. A web stream allocates about 20 kB, a hundred times the
 * size of a gossip packet, so it is the last resort.
 *
 * @module
 */
import type { Context } from "hono";
import { readIncoming, unreadIncoming } from "../http1/request_body.ts";
import type { PacketReceiver } from "./packet_receiver.ts";

/** Timeout for receiving a packet request. ckit's clients give up after 5 s. */
export const RECEIVE_TIMEOUT_MS = 10_000;

/** The server buffers a body of up to this declared length, which each request is charged anyway. */
const MAX_WHOLE_BYTES = 4 * 1024;

/** Passes the body to the receiver, and returns the response status. Never rejects. */
export function receivePackets(c: Context, receiver: PacketReceiver): Promise<number> {
  return new Promise((resolve) => {
    let isOver = false;
    let reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
    const finish = (status: number) => {
      isOver = true;
      clearTimeout(timer);
      if (status !== 200) reader?.cancel().catch(() => {});
      resolve(status);
    };
    const consume = (chunk: Uint8Array) => {
      const refusal = isOver ? undefined : receiver.push(chunk);
      if (refusal !== undefined) finish(refusal);
      return !isOver;
    };
    const read = async () => {
      const incoming = unreadIncoming(c);
      if (incoming !== undefined) {
        await readIncoming(incoming, (chunk) => consume(plain(chunk)));
        if (!incoming.complete) finish(400);
      } else if (isSmall(c) || c.req.raw.bodyUsed) {
        // Hono keeps a body that middleware has read.
        consume(new Uint8Array(await c.req.arrayBuffer()));
      } else {
        for (reader = c.req.raw.body?.getReader(); reader !== undefined;) {
          const { done, value } = await reader.read();
          if (done || !consume(value)) break;
        }
      }
    };
    const timer = setTimeout(finish, RECEIVE_TIMEOUT_MS, 400);
    receiver.onEvicted = () => finish(503);
    read().then(() => finish(receiver.end()), () => finish(400));
  });
}

function isSmall({ req }: Context): boolean {
  return Number(req.header("content-length")) <= MAX_WHOLE_BYTES &&
    req.header("transfer-encoding") === undefined;
}

/** The `slice()` of a `Buffer` does not copy. */
function plain({ buffer, byteOffset, length }: Uint8Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}
