import type { Clock } from "../kit/clock.ts";
import type { Transport } from "../transport/transport.ts";
import { Rpc } from "../transport/rpc/rpc.ts";
import {
  type Message,
  type PackedMessage,
  type PackedReply,
  packMessage,
  packReply,
  type Reply,
  unpackMessage,
  unpackReply,
} from "./core/messages.ts";

/** Options of {@link Links}. */
export interface LinksOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly defer: (act: () => void) => void;
  readonly timeoutMs: number;
  /** `number`: the commit as of which the asking one knows the partition. */
  readonly answer: (partition: number, number: number, message: Message) => Reply | Promise<Reply>;
}

/** Streams for data alone, so that no lease waits behind a write; and others for pieces, so that no write waits behind those. */
export class Links {
  readonly #options: LinksOptions;
  readonly #writes: Rpc;
  readonly #pieces: Rpc;

  constructor(options: LinksOptions) {
    this.#options = options;
    const answer = (question: unknown) => {
      const [partition, number, packed] = question as [number, number, PackedMessage];
      const reply = options.answer(partition, number, unpackMessage(packed));
      return reply instanceof Promise ? reply.then(packReply) : packReply(reply);
    };
    this.#writes = new Rpc({ ...options, handle: answer });
    this.#pieces = new Rpc({ ...options, handle: answer });
    options.transport.serve({
      packet: () => {},
      connection: (conn) => void this.#writes.serve(conn),
    });
  }

  /** Asks the member at an address. @throws As {@link Rpc.request} does. */
  ask(addr: string, partition: number, number: number, message: Message): Promise<Reply> {
    const asking = message.type === "piece" ? this.#pieces : this.#writes;
    const reply = asking.request(addr, [partition, number, packMessage(message)], this.#options);
    return (reply as Promise<PackedReply>).then(unpackReply);
  }

  close(): void {
    this.#writes.close();
    this.#pieces.close();
  }
}
