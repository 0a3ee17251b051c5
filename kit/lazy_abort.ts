import { blankOf } from "./pure/blank.ts";
import { detached } from "./context.ts";
import { guardedAbortController } from "./guard.ts";

/** A guarded signal that is created on first use: most short work never reads it, and it is costly. */
export class LazyAbort {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  /** Set once it is aborted. */
  reason: Error | undefined;
  readonly #onError: (error: unknown) => void;
  #controller: AbortController | undefined;

  constructor(onError: (error: unknown) => void) {
    this.#onError = onError;
  }

  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = guardedAbortController(this.#onError);
      if (this.reason !== undefined) this.#controller.abort(this.reason);
    }
    return this.#controller.signal;
  }

  /** Listeners run outside any request's context. */
  abort(reason: Error): void {
    this.reason ??= reason;
    if (this.#controller !== undefined) detached(() => this.#controller!.abort(reason));
  }
}
