/**
 * Abort signals across threads. The calls that share a signal also share its listener and its copy.
 *
 * @module
 */
import { LazyAbort } from "../../../kit/lazy_abort.ts";

/** The signals that this side has passed to the other. */
export class SentSignals {
  readonly #sent = new Map<AbortSignal, { readonly id: number; uses: number }>();
  readonly #onAbort: (event: Event) => void;
  #lastId = 0;

  constructor(aborted: (id: number, reason: unknown) => void) {
    this.#onAbort = ({ target }) => {
      const signal = target as AbortSignal;
      const { id } = this.#sent.get(signal)!;
      this.#sent.delete(signal);
      aborted(id, signal.reason);
    };
  }

  /** Returns the id of a signal that has not aborted. */
  retain(signal: AbortSignal): number {
    let sent = this.#sent.get(signal);
    if (sent === undefined) {
      this.#sent.set(signal, sent = { id: ++this.#lastId, uses: 0 });
      signal.addEventListener("abort", this.#onAbort, { once: true });
    }
    sent.uses++;
    return sent.id;
  }

  release(signal: AbortSignal): void {
    const sent = this.#sent.get(signal);
    if (sent === undefined || --sent.uses > 0) return;
    this.#sent.delete(signal);
    signal.removeEventListener("abort", this.#onAbort);
  }
}

/** The copy of a signal. */
export class ReceivedSignal extends LazyAbort {
  id: number = 0;
  uses: number = 0;
  isLease: boolean = false;
}

/** The copies of the other side's signals that have not aborted. */
export class ReceivedSignals {
  readonly #copies = new Map<number, ReceivedSignal>();
  readonly #onError: (error: unknown) => void;

  /** @param onError Gets what a listener throws. */
  constructor(onError: (error: unknown) => void) {
    this.#onError = onError;
  }

  get all(): readonly ReceivedSignal[] {
    return [...this.#copies.values()];
  }

  retain(id: number): ReceivedSignal {
    const copy = this.#copies.get(id) ?? new ReceivedSignal(this.#onError);
    if (copy.uses++ === 0) this.#copies.set(copy.id = id, copy);
    return copy;
  }

  release(copy: ReceivedSignal): void {
    if (--copy.uses === 0 && copy.reason === undefined) this.#copies.delete(copy.id);
  }

  abort(id: number, reason: unknown): void {
    const copy = this.#copies.get(id);
    this.#copies.delete(id);
    copy?.abort(reason as Error);
  }
}
