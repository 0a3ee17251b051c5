import type { Chain } from "../chain.ts";
import type { Failure } from "../failures.ts";
import type { Life } from "./activation.ts";

/**
 * Something for a handler: a call, a request, a message, an alarm. It either runs or is refused. One that ran is answered once all that was
 * written before is saved, or is lost with its object.
 */
export interface ObjectEvent extends Chain {
  /** Whether somebody waits for it who can be told to try again. Other events wait for as long as it takes. */
  readonly isRequest: boolean;
  /** Whether a handler waits for it. */
  readonly isNested?: boolean;
  /** Calls the handler. */
  run(life: Life): unknown;
  /** The handler has returned; returns the value for `answer`. What this throws counts as thrown by the handler. */
  returned?(value: unknown, life: Life): unknown;
  answer(value: unknown, life: Life): void;
  /** The handler threw, or `make` did. */
  threw(error: unknown): void;
  /** It did not run. `moving`: it is for the next owner. */
  refuse(reason: Failure | "moving"): void;
  /** It ran, and nobody knows what of it is kept. */
  lose(reason: Failure): void;
}

/** Whether a handler's result has to be waited for. */
export function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as PromiseLike<unknown> | undefined)?.then === "function";
}
