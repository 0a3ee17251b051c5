/**
 * Local reads without a message. A cached value is current while three things hold: no change of its
 * key has reached this member's replica, the member has applied no other state, and the read lease lasts.
 *
 * The counters are sampled before the request leaves, so any later change shows.
 *
 * @module
 */
import type { Endpoint, Engine, Returned } from "../coordination/engine.ts";
import type { Stores } from "../store/caller/endpoint.ts";
import { StoreEndpoint } from "../store/caller/local_endpoint.ts";
import type { ReadResult, ReadSettings } from "../store/caller/operations.ts";
import type { StoreContext } from "../store/caller/member.ts";
import { ReadPacer } from "../store/caller/read_pacer.ts";
import { LOCAL_READ_MARGIN_MS } from "../store/core/clock_vote.ts";
import { COUNTER, type SharedMemory, stripeOf, STRIPES, TIME } from "./shared_memory.ts";

const MAX_BYTES = 8 * 1024 * 1024;
const MAX_ENTRY_BYTES = MAX_BYTES / 16;
const ENTRY_OVERHEAD_BYTES = 160;

/** The engine's side of the cache. */
export interface CacheSource {
  /** As `Stores.read`. The result is a pair if `LocalReads` gave it. */
  read(
    store: string,
    partition: number,
    key: string,
    settings?: ReadSettings,
  ): Returned<ReadResult | readonly [text: string | null, expiresAtMs: number]>;
  /** Adds cached reads to the metrics, and to the order of eviction. */
  count(
    store: string,
    reads: number,
    hits: number,
    keys: readonly (readonly [partition: number, key: string])[],
  ): void;
}

export const CACHE_SOURCE: Endpoint<CacheSource> = {
  name: "cache source",
  methods: { read: "request", count: "notification" },
};

export function cacheSourceOf(context: StoreContext): CacheSource {
  const { data, clock } = context;
  const stores = new StoreEndpoint(context);
  return {
    read(store, partition, key, settings) {
      const value = stores.readLocally(store, partition, key, {
        awaitsPendingWrites: settings?.awaitsPendingWrites,
      }, clock.now());
      return value ? [value.text, value.expiresAtMs] : stores.read(store, partition, key, settings);
    },
    count(store, reads, hits, keys) {
      const counters = data.stats.of(store);
      counters.reads.count += reads;
      counters.localReads += reads;
      counters.hits += hits;
      for (const [partition, key] of keys) {
        data.replica(partition)?.entries.get(key);
        data.evictor.noteRead(partition, key);
      }
    },
  };
}

interface Cached extends ReadResult {
  readonly stripe: number;
  readonly changes: number;
  readonly generation: number;
  /** When it comes near its expiry, on the monotonic clock. */
  readonly untilMs: number;
  /** The report that has its key. */
  report: Reads | undefined;
}

/** The cached reads of one store since the last report. */
interface Reads {
  reads: number;
  hits: number;
  readonly keys: [partition: number, key: string][] | undefined;
}

/** Caches store values on the application's thread for as long as they are current. */
export class ReadCache {
  /** The endpoint, with the cache in front of it. */
  readonly stores: Stores;
  readonly #engine: Engine;
  readonly #shared: SharedMemory;
  readonly #source: CacheSource;
  readonly #pacer: ReadPacer;
  readonly #reads = new Map<string, Reads>();
  /** This side's unfinished writes, by stripe. */
  readonly #writes = new Int32Array(STRIPES);
  /** When the newer half is full, the older is dropped. */
  #newer = new Map<string, Cached>();
  #older = new Map<string, Cached>();
  #newerBytes = 0;
  #clearings = 0;

  constructor(engine: Engine, shared: SharedMemory, stores: Stores) {
    this.#engine = engine;
    this.#shared = shared;
    this.#source = engine.connect(CACHE_SOURCE);
    this.#pacer = new ReadPacer(engine);
    this.stores = {
      ...stores,
      read: (store, partition, key, settings) =>
        settings?.from === "leader"
          ? stores.read(store, partition, key, settings)
          : this.#read(store, partition, key, settings),
      write: (...args) => this.#writing(args[2], stores.write(...args)),
      update: (...args) => this.#writing(args[2], stores.update(...args)),
      clear: (...args) => {
        this.#clearings++;
        return stores.clear(...args).finally(() => this.#clearings--);
      },
    };
  }

  /** Tells the engine of the reads that it has not seen. */
  report(): void {
    for (const [store, { reads, hits, keys }] of this.#reads) {
      this.#source.count(store, reads, hits, keys?.splice(0) ?? []);
    }
    this.#reads.clear();
  }

  #read(
    store: string,
    partition: number,
    key: string,
    settings: ReadSettings | undefined,
  ): Returned<ReadResult> {
    const cached = this.#newer.get(key) ?? this.#older.get(key);
    const nowMs = this.#engine.clock.now();
    if (
      cached === undefined || !this.#isCurrent(cached, nowMs) ||
      (cached.text === null && settings?.awaitsPendingWrites)
    ) {
      return this.#fill(store, partition, key, settings);
    }
    const report = this.#reads.get(store) ?? this.#beginReport(store);
    report.reads++;
    if (cached.text !== null) {
      report.hits++;
      if (cached.report !== report) report.keys?.push([partition, key]);
      cached.report = report;
    }
    return this.#pacer.admit(nowMs)?.then(() => cached) ?? cached;
  }

  #isCurrent(
    { stripe, changes, generation, untilMs, expiresAtMs }: Cached,
    nowMs: number,
  ): boolean {
    const shared = this.#shared;
    const wallMs = this.#engine.wallMs();
    // The lease is read first, as a later one may rest on a state that has ended this generation.
    if (shared.remainingMs(TIME.readLease, nowMs, wallMs) <= 0) return false;
    if (this.#writes[stripe]! > 0 || this.#clearings > 0) return false;
    if (
      Atomics.load(shared.stripes, stripe) !== changes || shared.count(COUNTER.reads) !== generation
    ) return false;
    return expiresAtMs === Infinity ||
      (nowMs < untilMs && wallMs + LOCAL_READ_MARGIN_MS < expiresAtMs &&
        shared.count(COUNTER.clockAgrees) === 1);
  }

  async #fill(
    store: string,
    partition: number,
    key: string,
    settings: ReadSettings | undefined,
  ): Promise<ReadResult> {
    const { clock, wallMs } = this.#engine;
    const stripe = stripeOf(key);
    const changes = Atomics.load(this.#shared.stripes, stripe);
    const generation = this.#shared.count(COUNTER.reads);
    const offsetMs = clock.now() - wallMs();
    const result = await this.#source.read(store, partition, key, settings);
    if ("text" in result) return result;
    const [text, expiresAtMs] = result;
    const cached = {
      text,
      expiresAtMs,
      stripe,
      changes,
      generation,
      untilMs: expiresAtMs - LOCAL_READ_MARGIN_MS + offsetMs,
      report: undefined,
    };
    const bytes = ENTRY_OVERHEAD_BYTES + key.length + (text?.length ?? 0);
    if (bytes > MAX_ENTRY_BYTES) return cached;
    this.#newerBytes += bytes;
    if (this.#newerBytes > MAX_BYTES / 2) {
      this.#older = this.#newer;
      this.#newer = new Map();
      this.#newerBytes = bytes;
    }
    this.#newer.set(key, cached);
    return cached;
  }

  /** A write that only its leader has confirmed may not have reached the local replica when it ends. */
  #writing<T>(key: string, written: Promise<T>): Promise<T> {
    const stripe = stripeOf(key);
    const end = (): void => {
      Atomics.add(this.#shared.stripes, stripe, 1);
      this.#writes[stripe]!--;
    };
    this.#writes[stripe]!++;
    return written.then((result) => {
      end();
      return result;
    }, (error) => {
      end();
      throw error;
    });
  }

  #beginReport(store: string): Reads {
    const isEvictable = this.#engine.state.stores?.some(({ name, evict }) =>
      name === store && evict
    );
    const report = { reads: 0, hits: 0, keys: isEvictable ? [] : undefined };
    this.#reads.set(store, report);
    return report;
  }
}
