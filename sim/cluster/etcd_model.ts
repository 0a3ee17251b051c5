/**
 * Models etcd in virtual time: a revisioned store behind a network that loses requests, responses
 * and watches.
 *
 * @module
 */
import type { SimProcess } from "../../cluster/coordination/memory/process.ts";
import type { VirtualTime } from "../../cluster/coordination/memory/virtual_time.ts";
import {
  type Change,
  KeyValueError,
  sameValue,
  type Swap,
} from "../../cluster/coordination/external/key_value.ts";
import type {
  EtcdClient,
  Range,
  RangeResult,
  Watch,
} from "../../cluster/coordination/etcd/client/etcd_client.ts";
import { abortable } from "@std/async";
import type { Prng } from "../../kit/pure/prng.ts";

interface Revision {
  readonly entries: ReadonlyMap<string, Uint8Array>;
  readonly changes: readonly Change[];
}

interface Watcher {
  readonly notify: (revision: number) => void;
  readonly end: () => void;
}

/** The client's request timeout. */
const TIMEOUT_MS = 140;

/** Models an etcd cluster as one node. */
export class EtcdModel {
  readonly #time: VirtualTime;
  readonly #random: Prng;
  /** The index is the revision. */
  readonly #history: Revision[] = [{ entries: new Map(), changes: [] }];
  readonly #watchers = new Set<Watcher>();
  #compacted = 0;
  /** One-way latency. */
  latencyMs: number = 0.25;
  /**
   * Virtual end times of each fault: not responding, rejecting writes, and dropping or delaying a
   * third of the calls.
   */
  readonly untilMs: Record<"away" | "full" | "flaky", number> = { away: 0, full: 0, flaky: 0 };
  /** The end of each client address's network partition. */
  readonly cutUntilMs: Map<string, number> = new Map();

  constructor(time: VirtualTime, random: Prng) {
    this.#time = time;
    this.#random = random;
  }

  get revision(): number {
    return this.#history.length - 1;
  }

  /** Commits changes directly, as another etcd client would. */
  write(changes: readonly Change[]): void {
    const entries = new Map(this.#history.at(-1)!.entries);
    for (const [key, value] of changes) {
      if (value === undefined) entries.delete(key);
      else entries.set(key, value);
    }
    this.#history.push({ entries, changes });
    for (const { notify } of this.#watchers) notify(this.revision);
  }

  compact(): void {
    this.#compacted = this.revision;
  }

  /** Restores an earlier revision. Revision 0 is the empty store. */
  restore(revision: number): void {
    this.#history.length = revision + 1;
    this.#compacted = 0;
    this.dropWatches(false);
  }

  dropWatches(silently: boolean): void {
    if (!silently) { for (const { end } of this.#watchers) end(); }
    this.#watchers.clear();
  }

  /** Creates the client of one process. */
  client(addr: string, sim: SimProcess): EtcdClient {
    const call = <T>(act: () => T, signal: AbortSignal) =>
      signal.aborted
        ? Promise.reject(signal.reason)
        : abortable(this.#call(addr, sim, act), signal);
    return {
      operations: new Map(),
      range: (range, signal) => call(() => this.#range(range), signal),
      swap: (swap, signal) => call(() => this.#swap(swap), signal),
      watch: async (watch, signal) => {
        await call(() => {}, signal);
        return await abortable(this.#watch(addr, sim, watch, signal), signal);
      },
    };
  }

  #isReachable(addr: string): boolean {
    return this.#time.nowMs >= Math.max(this.untilMs.away, this.cutUntilMs.get(addr) ?? 0);
  }

  /** A request that timed out may still execute, even much later. */
  #call<T>(addr: string, sim: SimProcess, act: () => T): Promise<T> {
    const time = this.#time;
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const arrivalMs = () => {
      const isLate = time.nowMs < this.untilMs.flaky && this.#random() < 0.2;
      return time.nowMs + this.latencyMs + (isLate ? this.#random() ** 2 * 2_000 : 0);
    };
    const cancel = sim.runAt(
      time.nowMs + TIMEOUT_MS,
      () => reject(new KeyValueError("away", "etcd does not respond")),
    );
    time.at(arrivalMs(), () => {
      if (!this.#isReachable(addr)) return;
      const result = new Promise<T>((resolve) => resolve(act()));
      result.catch(() => {});
      sim.runAt(arrivalMs(), () => this.#isReachable(addr) && resolve(result));
    });
    return promise.finally(cancel);
  }

  #range({ key, revision = this.revision }: Range): RangeResult {
    if (revision < this.#compacted) throw new KeyValueError("compacted", "etcd has compacted");
    if (revision > this.revision) {
      throw new KeyValueError("future", "the revision is in the future");
    }
    const entries = [...this.#history[revision]!.entries].filter(([one]) => isIn(key, one));
    return { revision: this.revision, entries: new Map(entries) };
  }

  #swap({ key, expected, value, changes }: Swap): boolean {
    if (this.#time.nowMs < this.untilMs.full) throw new KeyValueError("full", "etcd is full");
    const found = this.#history.at(-1)!.entries.get(key);
    if (!sameValue(found, expected)) return sameValue(found, value);
    this.write([[key, value], ...changes]);
    return true;
  }

  #watch(addr: string, sim: SimProcess, watch: Watch, signal: AbortSignal): Promise<never> {
    const { key, fromRevision, changed } = watch;
    const { promise, reject } = Promise.withResolvers<never>();
    const inOrder: (() => void)[] = [];
    const watcher: Watcher = {
      end: () => sim.run(() => reject(new KeyValueError("away", "etcd ended the watch"))),
      notify: (revision) => {
        if (signal.aborted || sim.dead || !this.#isReachable(addr)) this.#watchers.delete(watcher);
        const changes = this.#history[revision]!.changes.filter(([one]) => isIn(key, one));
        if (!this.#watchers.has(watcher) || revision < fromRevision || changes.length === 0) return;
        inOrder.push(() => signal.aborted || changed(revision, changes));
        sim.runAt(this.#time.nowMs + this.latencyMs, () => inOrder.shift()!());
      },
    };
    if (fromRevision < this.#compacted) throw new KeyValueError("compacted", "etcd has compacted");
    this.#watchers.add(watcher);
    for (let revision = fromRevision; revision <= this.revision; revision++) {
      watcher.notify(revision);
    }
    return promise;
  }
}

function isIn(range: string, key: string): boolean {
  return range.endsWith("/") ? key.startsWith(range) : key === range;
}
