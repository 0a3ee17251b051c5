import type { LazyAbort } from "../../kit/lazy_abort.ts";
import type { Held } from "./leaderships.ts";

/** `signal` is an own property, so that it can be spread. A getter in an object literal would give each object its own shape. */
export class LazyHeld implements Held {
  static readonly #SIGNAL: PropertyDescriptor = {
    enumerable: true,
    get(this: LazyHeld) {
      return this.#abort.signal;
    },
  };
  readonly token: number;
  declare readonly signal: AbortSignal;
  readonly #abort: LazyAbort;

  /** Does not create the signal. */
  static isAborted(held: Held): boolean {
    return #abort in held ? held.#abort.reason !== undefined : held.signal.aborted;
  }

  constructor(token: number, abort: LazyAbort) {
    this.token = token;
    this.#abort = abort;
    Object.freeze(Object.defineProperty(this, "signal", LazyHeld.#SIGNAL));
  }
}
