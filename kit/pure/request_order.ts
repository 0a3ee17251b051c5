/**
 * The defence against late requests. A sender that gets no response sends its request again, or
 * gives it up, and the first copy may still arrive after its later requests. So each request names
 * its sender and a sequence number, and the place where it takes effect remembers the highest.
 *
 * @module
 */
import { count } from "./shapes.ts";
import { trimOldest } from "./trim_oldest.ts";

/** The random id of a client or member process, and the request's place among that sender's. */
export type RequestOrder = readonly [sender: string, sequence: number];

const MAX_SENDERS = 10_000;

/** Checks an order that another process has sent. */
export function isRequestOrder(value: unknown): boolean {
  return Array.isArray(value) && value.length === 2 && typeof value[0] === "string" &&
    /^[\w ]{1,100}$/.test(value[0]) && count(value[1]);
}

/** The highest sequence numbers of the most recent senders, for a receiver that keeps them in memory. */
export class HighestSequences {
  readonly #highest = new Map<string, number>();

  /** Notes a request. Returns false if it is late: one with a higher number has come before it. */
  admit([sender, sequence]: RequestOrder): boolean {
    const highest = this.#highest.get(sender) ?? 0;
    if (sequence > highest) {
      this.#highest.delete(sender);
      trimOldest(this.#highest.set(sender, sequence), MAX_SENDERS);
    }
    return sequence >= highest;
  }
}
