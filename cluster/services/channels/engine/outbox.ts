import { Queue } from "../../../../kit/pure/queue.ts";
import { MAX_OUTBOX_BYTES, OUTBOX_SLICE_BYTES, outboxFull } from "../core/limits.ts";
import { type Message, sizeOf } from "../core/message.ts";
import type { Faults } from "../../../../kit/faults.ts";

/** Applies back-pressure for a publisher that cannot await: it releases a burst slice by slice. */
export class Outbox {
  readonly #send: (message: Message) => Promise<void>;
  readonly #onProgress: () => void;
  readonly #fail: Faults["fail"];
  readonly #queue = new Queue<Message>();
  #queuedBytes = 0;
  #sliceBytes = 0;

  /** @param send Resolves when the peers can take more. It never rejects. */
  constructor(
    send: (message: Message) => Promise<void>,
    onProgress: () => void,
    fail: Faults["fail"],
  ) {
    this.#send = send;
    this.#onProgress = onProgress;
    this.#fail = fail;
  }

  get isEmpty(): boolean {
    return this.#queue.size === 0;
  }

  /** @throws {ClusterError} `overloaded` */
  push(message: Message): void {
    const bytes = this.#queuedBytes + sizeOf(message.text);
    if (bytes > MAX_OUTBOX_BYTES) throw outboxFull();
    this.#queuedBytes = bytes;
    this.#queue.push(message);
    this.#release();
  }

  clear(): void {
    while (!this.isEmpty) this.#queue.shift();
    this.#queuedBytes = 0;
  }

  #release(): void {
    while (!this.isEmpty && this.#sliceBytes < OUTBOX_SLICE_BYTES) {
      const message = this.#queue.shift();
      const sent = this.#send(message);
      if (this.#sliceBytes === 0) sent.then(() => this.#nextSlice()).catch(this.#fail);
      this.#sliceBytes += sizeOf(message.text);
      this.#queuedBytes -= sizeOf(message.text);
    }
  }

  #nextSlice(): void {
    this.#sliceBytes = 0;
    if (this.isEmpty) return;
    this.#release();
    this.#onProgress();
  }
}
