/**
 * Who holds this key is the controller. Every write compares its value and sets another one: that is the fence, and the sign of life. Values are
 * compared and not revisions, which a restored etcd uses twice.
 *
 * @module
 */
import {
  type Change,
  type EtcdError,
  type KeyValue,
  MOST_CHANGES,
  MOST_SWAP_BYTES,
  sameValue,
} from "./client/key_value.ts";
import { pause } from "./client/pause.ts";
import type { Clock } from "../../kit/clock.ts";

/** The value of the key. */
export interface Holder {
  readonly name: string;
  readonly addr: string;
  /** Drawn each time that the key is taken. */
  readonly id: string;
  /** How often it was taken. */
  readonly term: number;
  /** Counts the writes of a term. */
  readonly beat: number;
  /** It has given the key back. */
  readonly resigned?: true;
}

/** `undefined`: there is no key, or nothing that a controller wrote. */
export function holderOf(value: Uint8Array | undefined): Holder | undefined {
  try {
    const holder: Holder = JSON.parse(new TextDecoder().decode(value));
    const { name, addr, id, term, beat } = holder;
    const fits = [name, addr, id].every((text) => typeof text === "string");
    return fits && [term, beat].every(Number.isSafeInteger) ? holder : undefined;
  } catch {
    return undefined;
  }
}

/** Options of {@link ControllerKey}. */
export interface ControllerKeyOptions {
  readonly etcd: KeyValue;
  readonly clock: Clock;
  readonly leaseMs: number;
  readonly key: string;
  /** The value that the first write replaces. */
  readonly before: Uint8Array | undefined;
  readonly holder: Pick<Holder, "name" | "addr" | "id">;
}

/** The key, for one term. One write at a time; the first one takes it. */
export class ControllerKey {
  readonly #options: ControllerKeyOptions;
  readonly #over = new AbortController();
  #holder: Holder;
  #value: Uint8Array | undefined;
  #writtenMs: number;
  #stoodMs = 0;
  #problem: EtcdError | undefined;

  constructor(options: ControllerKeyOptions) {
    this.#options = options;
    this.#value = options.before;
    this.#holder = { ...options.holder, term: (holderOf(options.before)?.term ?? 0) + 1, beat: 0 };
    this.#writtenMs = options.clock.now();
  }

  /** As it was written last. */
  get holder(): Holder {
    return this.#holder;
  }

  /** Aborts when the term is over. */
  get signal(): AbortSignal {
    return this.#over.signal;
  }

  /** Why the write under way has not succeeded yet. */
  get problem(): EtcdError | undefined {
    return this.#problem;
  }

  /** Time that stands still while etcd takes no writes: members cannot renew then, and that is not their silence. */
  get answeredMs(): number {
    return this.#options.clock.now() - this.#stoodMs - this.#overdueMs;
  }

  get #overdueMs(): number {
    const { clock, leaseMs } = this.#options;
    return Math.max(0, clock.now() - this.#writtenMs - leaseMs / 4);
  }

  /** Whether a value is the one that was written last. */
  has(value: Uint8Array | undefined): boolean {
    return sameValue(value, this.#value);
  }

  /** Writes in order, in as few transactions as etcd allows, and tries until etcd answers. @throws {Error} When the term is over. */
  async write(changes: readonly Change[]): Promise<void> {
    let part: Change[] = [];
    let bytes = 0;
    for (const change of changes) {
      const size = change[0].length + (change[1]?.length ?? 0);
      if (part.length === MOST_CHANGES || bytes + size > MOST_SWAP_BYTES) {
        await this.#swap(part, {});
        [part, bytes] = [[], 0];
      }
      part.push(change);
      bytes += size;
    }
    await this.#swap(part, {});
  }

  /** Lets the next one take the key at once. It is not deleted: who has missed a whole term would take it for unchanged. */
  async resign(): Promise<void> {
    await this.#swap([], { resigned: true });
  }

  /** Whether the key is still this one's, by a read: that stores nothing, and works while etcd is full. */
  async verify(): Promise<boolean> {
    const { etcd, key } = this.#options;
    const { id, beat } = this.#holder;
    const found = holderOf((await etcd.range({ key }, this.signal)).entries.get(key));
    if (found?.id !== id || found.beat < beat) this.end();
    return !this.signal.aborted;
  }

  /** Writes no more. */
  end(): void {
    this.#over.abort(new Error("this member is not the controller"));
  }

  async #swap(changes: readonly Change[], more: Pick<Holder, "resigned">): Promise<void> {
    const { etcd, clock, leaseMs, key } = this.#options;
    const { signal } = this;
    const holder = { ...this.#holder, beat: this.#holder.beat + 1, ...more };
    const value = new TextEncoder().encode(JSON.stringify(holder));
    for (;;) {
      try {
        if (!await etcd.swap({ key, expected: this.#value, value, changes }, signal)) this.end();
        break;
      } catch (error) {
        signal.throwIfAborted();
        this.#problem = error as EtcdError;
        await pause(clock, leaseMs / (this.#problem.reason === "away" ? 20 : 4), signal);
      }
    }
    this.#problem = undefined;
    signal.throwIfAborted();
    this.#holder = holder;
    this.#value = value;
    this.#stoodMs += this.#overdueMs;
    this.#writtenMs = clock.now();
  }
}
