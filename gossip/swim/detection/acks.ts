import type { Ack } from "../messages.ts";
import type { Turn } from "../turn.ts";

/** Maximum pending acks; further indirect probes are rejected. */
const MAX_PENDING = 2048;

/** Handles an ack, given its payload. */
type Acked = (payload: Uint8Array | undefined) => void;

/** Pending ack handlers, by sequence number. */
export class Acks {
  readonly #pending = new Map<number, Acked>();
  #seqNo = 0;

  /** Whether another handler can be registered. */
  get hasCapacity(): boolean {
    return this.#pending.size < MAX_PENDING;
  }

  /** Registers a handler and returns its new sequence number. */
  expect(acked: Acked): number {
    do this.#seqNo = (this.#seqNo + 1) >>> 0; while (this.#pending.has(this.#seqNo));
    this.#pending.set(this.#seqNo, acked);
    return this.#seqNo;
  }

  /** Removes a handler. */
  forget(seqNo: number): void {
    this.#pending.delete(seqNo);
  }

  /** The first acknowledgement wins; others are ignored. */
  acked({ seqNo, payload }: Ack): void {
    const acked = this.#pending.get(seqNo);
    if (acked === undefined) return;
    this.#pending.delete(seqNo);
    acked(payload);
  }

  /** Calls `acked` if the ack arrives in time, otherwise `timedOut`. */
  expectWithin(
    ms: number,
    options: { readonly turn: Turn; readonly acked: Acked; readonly timedOut?: () => void },
  ): number {
    const { turn, acked, timedOut } = options;
    const seqNo = this.expect((payload) => {
      turn.timers.cancel(timer);
      acked(payload);
    });
    const timer = turn.timers.set(turn.now + ms, () => {
      this.forget(seqNo);
      timedOut?.();
    });
    return seqNo;
  }
}
