/**
 * The holder of this key is the controller. Every write compares and replaces its value, which
 * serves as both fence and heartbeat. Revisions are not compared, since a restored etcd reuses
 * them.
 *
 * @module
 */
import {
  type Change,
  type KeyValue,
  type KeyValueError,
  MAX_CHANGES,
  MAX_SWAP_BYTES,
  sameValue,
} from "./key_value.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { Clock } from "../../../kit/clock.ts";
import type { Heartbeat } from "./core/admission.ts";
import type { Timing } from "../core/timing.ts";

/** The value of the key. */
export interface Holder extends Heartbeat {
  readonly name: string;
  readonly addr: string;
  /** Counts acquisitions. */
  readonly term: number;
  /** The holder has released the key. */
  readonly resigned?: true;
}

/** Parses the key's value. Returns `undefined` if it is absent or malformed. */
export function holderOf(value: Uint8Array | undefined): Holder | undefined {
  try {
    const holder: Holder = JSON.parse(new TextDecoder().decode(value));
    const { name, addr, id, term, beat, verifier = "" } = holder;
    const fits = [name, addr, id, verifier].every((text) => typeof text === "string");
    return fits && [term, beat].every(Number.isSafeInteger) ? holder : undefined;
  } catch {
    return undefined;
  }
}

/** Options of {@link ControllerKey}. */
export interface ControllerKeyOptions {
  readonly keyValue: KeyValue;
  readonly clock: Clock;
  readonly timing: Timing;
  readonly key: string;
  /** The value that the first write replaces. */
  readonly before: Uint8Array | undefined;
  readonly holder: Pick<Holder, "name" | "addr" | "id" | "verifier" | "pinned">;
}

/** The key during one term. Writes are sequential, and the first acquires it. */
export class ControllerKey {
  readonly #options: ControllerKeyOptions;
  readonly #over = new AbortController();
  #holder: Holder;
  #value: Uint8Array | undefined;
  #writtenMs: number;
  #stalledMs = 0;
  #problem: KeyValueError | undefined;

  constructor(options: ControllerKeyOptions) {
    this.#options = options;
    this.#value = options.before;
    this.#holder = { ...options.holder, term: (holderOf(options.before)?.term ?? 0) + 1, beat: 0 };
    this.#writtenMs = options.clock.now();
  }

  /** The value last written. */
  get holder(): Holder {
    return this.#holder;
  }

  /** Aborts when the term is over. */
  get signal(): AbortSignal {
    return this.#over.signal;
  }

  /** Why the pending write has not succeeded yet. */
  get problem(): KeyValueError | undefined {
    return this.#problem;
  }

  /** A clock that stops while the service accepts no writes, so that an outage expires no sessions. */
  get answeredMs(): number {
    return this.#options.clock.now() - this.#stalledMs - this.#overdueMs;
  }

  get #overdueMs(): number {
    const { clock, timing } = this.#options;
    return Math.max(0, clock.now() - this.#writtenMs - timing.responseMs);
  }

  /** Whether a value is the one that was written last. */
  has(value: Uint8Array | undefined): boolean {
    return sameValue(value, this.#value);
  }

  /** Writes in order, in as few transactions as the limits allow, and tries until the service answers. @throws {Error} When the term is over. */
  async write(changes: readonly Change[]): Promise<void> {
    let part: Change[] = [];
    let bytes = 0;
    for (const change of changes) {
      const size = change[0].length + (change[1]?.length ?? 0);
      if (part.length === MAX_CHANGES || bytes + size > MAX_SWAP_BYTES) {
        await this.#swap(part, {});
        [part, bytes] = [[], 0];
      }
      part.push(change);
      bytes += size;
    }
    await this.#swap(part, {});
  }

  /**
   * Lets a successor acquire the key at once. A deleted key would look unchanged to a member that
   * missed the whole term.
   */
  async resign(): Promise<void> {
    await this.#swap([], { resigned: true });
  }

  /** Verifies ownership with a read, which also works while the service is full. */
  async verify(): Promise<boolean> {
    const { keyValue, key } = this.#options;
    const { id, beat } = this.#holder;
    const found = holderOf(await keyValue.get(key, this.signal));
    if (found?.id !== id || found.beat < beat) this.end();
    return !this.signal.aborted;
  }

  /** Ends the term and stops writing. */
  end(): void {
    this.#over.abort(new Error("this member is not the controller"));
  }

  async #swap(changes: readonly Change[], more: Pick<Holder, "resigned">): Promise<void> {
    const { keyValue, clock, timing, key } = this.#options;
    const { signal } = this;
    const holder = { ...this.#holder, beat: this.#holder.beat + 1, ...more };
    const value = new TextEncoder().encode(JSON.stringify(holder));
    for (;;) {
      try {
        const swap = { key, expected: this.#value, value, changes };
        if (!await keyValue.swap(swap, signal)) this.end();
        break;
      } catch (error) {
        signal.throwIfAborted();
        this.#problem = error as KeyValueError;
        await pause(
          clock,
          timing[this.#problem.reason === "away" ? "retryMs" : "renewalMs"],
          signal,
        );
      }
    }
    this.#problem = undefined;
    signal.throwIfAborted();
    this.#holder = holder;
    this.#value = value;
    this.#stalledMs += this.#overdueMs;
    this.#writtenMs = clock.now();
  }
}
