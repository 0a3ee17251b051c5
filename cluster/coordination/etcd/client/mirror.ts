/**
 * A local cache of an etcd prefix, updated by a watch.
 *
 * @module
 */
import {
  type Change,
  KeyValueError,
  type Mirror,
  type MirrorOptions,
  sameValue,
} from "../../external/key_value.ts";
import { pause } from "../../../../kit/scheduling/clock_waits.ts";
import type { EtcdClient } from "./etcd_client.ts";

type WatchMirrorOptions = MirrorOptions & { readonly etcd: EtcdClient };

/** After a longer outage, reloading is cheaper than replaying the missed events. */
const RESUME_WITHIN_MS = 60_000;

/** Verifies a watch that has been idle for `quietMs`. */
export class WatchMirror implements Mirror {
  readonly #options: WatchMirrorOptions;
  #entries = new Map<string, Uint8Array>();
  #revision = 0;
  #lastContactMs = -Infinity;
  #mayResume = false;
  #problem: KeyValueError | undefined;
  #round = new AbortController();
  #closed = false;

  constructor(options: WatchMirrorOptions) {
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
    const { clock, quietMs, failed } = this.#options;
    while (!this.#closed) {
      const { signal } = this.#round = new AbortController();
      let waitMs = quietMs / 25;
      try {
        if (!await this.#resumes(signal)) await this.#load(signal);
        await Promise.race([this.#watch(signal), this.#untilBehind(signal)]);
      } catch (error) {
        if (signal.aborted) continue;
        this.#problem = error instanceof KeyValueError
          ? error
          : new KeyValueError("away", `what etcd answered cannot be used (${error})`);
        waitMs = this.#problem.reason === "away" ? quietMs / 4 : quietMs;
        failed(this.#problem);
      }
      this.#round.abort();
      this.#round = new AbortController();
      if (!this.#closed) await pause(clock, waitMs, this.#round.signal).catch(() => {});
    }
  }

  reload(): void {
    this.#mayResume = false;
    this.#round.abort();
  }

  close(): void {
    this.#closed = true;
    this.#round.abort();
  }

  /**
   * Whether etcd still has the mirrored history. A watch cannot tell: after a restore it waits for
   * its revision to recur.
   */
  async #resumes(signal: AbortSignal): Promise<boolean> {
    const { clock, notice } = this.#options;
    if (!this.#mayResume || clock.now() - this.#lastContactMs > RESUME_WITHIN_MS) return false;
    try {
      const isSame = await this.#isCurrent({ revision: this.#revision }, signal);
      this.#mayResume = false; // until the new watch has shown that it works
      return isSame;
    } catch (error) {
      const { reason, message } = error as KeyValueError;
      if (reason !== "compacted" && reason !== "future") throw error;
      this.#mayResume = false;
      notice?.(`reads everything again, as ${message}`);
      return false;
    }
  }

  async #isCurrent(at: { readonly revision?: number }, signal: AbortSignal): Promise<boolean> {
    const { etcd, heartbeatKey: key } = this.#options;
    const { entries } = await etcd.range({ key, ...at }, signal);
    signal.throwIfAborted();
    return sameValue(entries.get(key), this.#entries.get(key));
  }

  async #load(signal: AbortSignal): Promise<void> {
    const { revision, entries } = await this.#options.etcd.range(
      { key: this.#options.prefix },
      signal,
    );
    signal.throwIfAborted();
    this.#entries = new Map(entries);
    this.#onUpdate(revision, []);
  }

  /** A broken watch is not an error yet, since another endpoint may respond. */
  async #watch(signal: AbortSignal): Promise<void> {
    await this.#options.etcd.watch({
      key: this.#options.prefix,
      fromRevision: this.#revision + 1,
      changed: (revision, changes) => this.#onUpdate(revision, changes),
    }, signal).catch((error) => {
      if (error?.reason !== "away" && error?.reason !== "compacted") throw error;
    });
  }

  /** Resolves when the watch has missed a change, as happens with a frozen endpoint. */
  async #untilBehind(signal: AbortSignal): Promise<void> {
    const { clock, quietMs } = this.#options;
    const beganMs = clock.now();
    for (;;) {
      const revision = this.#revision;
      await pause(clock, Math.max(beganMs, this.#lastContactMs) + quietMs - clock.now(), signal);
      if (revision !== this.#revision) continue;
      if (await this.#isCurrent({}, signal)) this.#onUpdate(this.#revision, []);
      else if (revision === this.#revision) return;
    }
  }

  #onUpdate(revision: number, changes: readonly Change[]): void {
    for (const [key, value] of changes) {
      if (value === undefined) this.#entries.delete(key);
      else this.#entries.set(key, value);
    }
    this.#revision = revision;
    this.#lastContactMs = this.#options.clock.now();
    this.#mayResume = true;
    this.#problem = undefined;
    this.#options.onUpdate();
  }
}
