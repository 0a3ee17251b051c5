/**
 * Calls the listeners of all channels in each publisher's order, while publishers take turns.
 *
 * @module
 */
import { detached } from "../../../../kit/context.ts";
import { Heap, type HeapItem } from "../../../../kit/pure/heap.ts";
import { microtask } from "../../../../kit/scheduling/microtask.ts";
import type { Pacer } from "../../../../kit/scheduling/pacer.ts";
import type { Message } from "../core/message.ts";
import { Turns } from "../core/turns.ts";

/**
 * A promise shows only after a microtask that it has settled, and each `async` function between the
 * listener and its work adds up to three. A promise that is still pending after this many counts as
 * one that waits. No I/O or timer runs meanwhile, so such a listener delays no other.
 */
const SETTLE_MICROTASKS = 32;

/** A subscription that has a backlog. */
export interface Recipient extends HeapItem {
  /** Grows with each new subscription, and orders the recipients of one message. */
  readonly id: number;
  /** The round of its next delivery, and its place in the order of arrival. Both are constant in line. */
  readonly nextRound: number;
  readonly nextSequence: number;
  /** The value of {@link Dispatcher.microtasks} when its listener returned a promise that is still pending. */
  readonly busySince: number | undefined;
  /** Makes its next delivery, and takes its new place in the line. */
  deliverNext(): void;
}

/**
 * The line of subscriptions that have a backlog, earliest round first. A subscription whose listener
 * waits leaves the line, and joins it again when that promise has settled.
 */
export class Dispatcher {
  /** Counts the microtasks for which the line has waited for promises. */
  microtasks: number = 0;
  readonly #pacer: Pacer;
  readonly #line = new Heap<Recipient>((a, b) =>
    (a.nextRound - b.nextRound || a.nextSequence - b.nextSequence || a.id - b.id) < 0
  );
  readonly #turns = new Turns();
  #isScheduled = false;

  constructor(pacer: Pacer) {
    this.#pacer = pacer;
  }

  /** Whether a message that arrives now overtakes none, and may be delivered at once. */
  get isIdle(): boolean {
    return this.#line.size === 0 && this.#pacer.hasTime;
  }

  /** Returns the round of a message that has just arrived. */
  roundOf(message: Message): number {
    return this.#turns.assign(message);
  }

  /** The caller must call {@link run} afterwards. */
  add(recipient: Recipient): void {
    this.#line.add(recipient);
  }

  delete(recipient: Recipient): void {
    if (recipient.heapIndex >= 0) this.#line.delete(recipient);
  }

  /** Delivers until the line is empty, over as many slices as that takes. */
  run(): void {
    while (!this.#isScheduled && this.#line.size > 0) {
      const next = this.#line.first!;
      if (next.busySince !== undefined) this.#awaitOrPass(next, next.busySince);
      else if (this.#pacer.hasTime) {
        this.#turns.reach(next.nextRound);
        next.deliverNext();
      } else {
        this.#isScheduled = true;
        this.#pacer.resume(() => detached(this.#resume));
      }
    }
    if (this.#line.size === 0) this.#turns.reset();
  }

  #awaitOrPass(recipient: Recipient, busySince: number): void {
    if (this.microtasks - busySince >= SETTLE_MICROTASKS) return this.delete(recipient);
    this.microtasks++;
    this.#isScheduled = true;
    microtask(this.#resume);
  }

  readonly #resume = (): void => {
    this.#isScheduled = false;
    this.run();
  };
}
