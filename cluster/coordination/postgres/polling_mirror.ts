/**
 * A local cache of a prefix, updated by polling, since `LISTEN` does not work through a pooler in
 * transaction mode.
 *
 * @module
 */
import type { KeyValueError, Mirror, MirrorOptions } from "../external/key_value.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";

/** The result of a poll, whose size does not depend on the cluster's state. */
export interface Summary {
  readonly heartbeat: Uint8Array | undefined;
  /** The sum of the stamps of all other keys. */
  readonly sum: bigint;
}

/** A stored key. */
export interface Row {
  readonly key: string;
  readonly stamp: bigint;
  /** `undefined` if the caller knows the stamp. */
  readonly value: Uint8Array | undefined;
}

/** Options of {@link PollingMirror}. Each call reads one snapshot. */
export interface PollingMirrorOptions extends MirrorOptions {
  readonly poll: (signal: AbortSignal) => Promise<Summary>;
  readonly load: (known: Iterable<bigint>, signal: AbortSignal) => Promise<readonly Row[]>;
}

const MAX_INTERVAL_MS = 250;
/** Changes come in bursts, so polls are this frequent for {@link BURST_MS} after one. */
const BURST_INTERVAL_MS = 40;
const BURST_MS = 1_000;
/** The writer only looks for changes by hand. It learns of a successor from its next write. */
const MAX_WRITER_INTERVAL_MS = 1_000;

/** Transfers only the values that changed. */
export class PollingMirror implements Mirror {
  readonly #options: PollingMirrorOptions;
  #entries = new Map<string, Uint8Array>();
  #byStamp = new Map<bigint, Uint8Array>();
  #sum = 0n;
  #lastContactMs = -Infinity;
  #changedMs = -Infinity;
  #problem: KeyValueError | undefined;
  #round = new AbortController();
  #isWaiting = false;
  #closed = false;

  constructor(options: PollingMirrorOptions) {
    this.#options = options;
  }

  get entries(): ReadonlyMap<string, Uint8Array> {
    return this.#entries;
  }

  get lastContactMs(): number {
    return this.#lastContactMs;
  }

  get problem(): KeyValueError | undefined {
    return this.#problem;
  }

  async run(): Promise<void> {
    const { clock, onUpdate, failed } = this.#options;
    while (!this.#closed) {
      const { signal } = this.#round = new AbortController();
      try {
        await this.#update(signal);
        signal.throwIfAborted();
        this.#lastContactMs = clock.now();
        this.#problem = undefined;
        onUpdate();
      } catch (error) {
        if (signal.aborted) continue;
        failed(this.#problem = error as KeyValueError);
      }
      this.#isWaiting = true;
      await pause(clock, this.#intervalMs(), signal).catch(() => {});
      this.#isWaiting = false;
    }
  }

  reload(): void {
    this.#round.abort();
  }

  expectChange(): void {
    this.#changedMs = this.#options.clock.now();
    if (this.#isWaiting && this.#problem === undefined) this.#round.abort();
  }

  close(): void {
    this.#closed = true;
    this.#round.abort();
  }

  #intervalMs(): number {
    const { clock, quietMs, isWriter } = this.#options;
    if (this.#problem !== undefined) return quietMs / (this.#problem.reason === "away" ? 4 : 1);
    if (isWriter?.()) return Math.min(quietMs, MAX_WRITER_INTERVAL_MS);
    const isBurst = clock.now() - this.#changedMs < BURST_MS;
    return Math.min(0.4 * quietMs, isBurst ? BURST_INTERVAL_MS : MAX_INTERVAL_MS);
  }

  async #update(signal: AbortSignal): Promise<void> {
    const { poll, load, heartbeatKey, clock } = this.#options;
    const { heartbeat, sum } = await poll(signal);
    if (sum === this.#sum) {
      if (heartbeat === undefined) this.#entries.delete(heartbeatKey);
      else this.#entries.set(heartbeatKey, heartbeat);
      return;
    }
    const known = this.#byStamp;
    const rows = (await load(known.keys(), signal))
      .map((row) => ({ ...row, value: row.value ?? known.get(row.stamp)! }));
    this.#entries = new Map(rows.map(({ key, value }) => [key, value]));
    this.#byStamp = new Map(rows.map(({ stamp, value }) => [stamp, value]));
    this.#sum = rows.reduce((all, { key, stamp }) => key === heartbeatKey ? all : all + stamp, 0n);
    this.#changedMs = clock.now();
  }
}
