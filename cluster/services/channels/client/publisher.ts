import { ClusterError } from "../../../coordination/errors.ts";
import { Queue } from "../../../../kit/pure/queue.ts";
import type { ClientLink, ClientSession } from "../../../member/client_service.ts";
import { MAX_OUTBOX_BYTES, MAX_TURN_BYTES, OUTBOX_SLICE_BYTES } from "../core/limits.ts";
import { type Message, sizeOf } from "../core/message.ts";
import { SingleSends } from "../../../member/relay/order.ts";
import type { ChannelClientRequest } from "../protocol.ts";

interface Batch extends PromiseWithResolvers<void> {
  readonly messages: Message[];
  bytes: number;
}

/** Sends a client's messages, one batch at a time so that they keep their order. No batch is repeated. */
export class Publisher {
  readonly #session: Pick<ClientSession<ChannelClientRequest>, "request">;
  readonly #sends: SingleSends;
  readonly #batches = new Queue<Batch>();
  #bytes = 0;
  #link: ClientLink<ChannelClientRequest> | undefined;
  /** Resolves once the member that the client has left has passed on its messages. */
  #confirmed: Promise<unknown> | undefined;
  #sending: Promise<void> | undefined;

  constructor(session: Pick<ClientSession<ChannelClientRequest>, "request">, clientId: string) {
    this.#session = session;
    this.#sends = new SingleSends(clientId);
  }

  /** @throws {ClusterError} `overloaded` */
  publish(message: Message): Promise<void> {
    return this.enqueue(message, MAX_TURN_BYTES);
  }

  /** As {@link publish}, with the larger bound for a caller that cannot await. */
  enqueue(message: Message, maxBytes: number = MAX_OUTBOX_BYTES): Promise<void> {
    const bytes = sizeOf(message.text), batches = this.#batches;
    if (this.#bytes + bytes > maxBytes) {
      throw new ClusterError(
        "overloaded",
        `Cannot publish as at most ${maxBytes} bytes may wait to be sent: await earlier calls of publish()`,
      );
    }
    if (batches.size === 0 || batches.at(batches.size - 1)!.bytes >= OUTBOX_SLICE_BYTES) {
      batches.push({ ...Promise.withResolvers<void>(), messages: [], bytes: 0 });
    }
    const batch = batches.at(batches.size - 1)!;
    batch.messages.push(message);
    batch.bytes += bytes;
    this.#bytes += bytes;
    this.#sending ??= this.#send();
    return batch.promise;
  }

  readonly #served = (link: ClientLink<ChannelClientRequest>): void => {
    if (link === this.#link) return;
    this.#link = link;
    void link.left.then(() => {
      this.#confirmed = link.request({ type: "channel", request: { kind: "confirm" } }, true)
        .catch(() => {}); // subscribers learn of a loss from their own member
    });
  };

  async #send(): Promise<void> {
    await undefined; // batches the calls of this turn
    const options = { served: this.#served };
    while (this.#batches.size > 0) {
      await this.#confirmed;
      const { messages, bytes, resolve, reject } = this.#batches.shift();
      const request = { kind: "publish", messages } as const;
      await this.#sends.run((order) =>
        this.#session.request({ type: "channel", request, order }, options)
      )
        .finally(() => this.#bytes -= bytes).then(() => resolve(), reject);
    }
    this.#sending = undefined;
  }
}
