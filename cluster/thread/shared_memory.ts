/**
 * What one thread must see of the other without waiting for a message.
 *
 * @module
 */

const MAX_PARTITIONS = 4_096;
/** Keys share this many counters. */
export const STRIPES = 65_536;

/** The 32-bit counters. */
export const COUNTER = Object.freeze({
  /** The engine raises it after each change of a time. */
  times: 0,
  /** The engine raises it when its lease has lapsed, which ends all leases that it gave before. */
  lapses: 1,
  /** Either side raises it to end all cached reads. */
  reads: 2,
  /** The batches that the application has handled. */
  batches: 3,
  /** 1 while the member's wall clock agrees with its peers'. */
  clockAgrees: 4,
  /** 1 once the engine has announced the process's exit, and 2 while it saves the data before. */
  exited: 5,
  /** 1 once the engine's file has loaded. */
  loaded: 6,
  /** 1 if the engine saves its data when no other member stays. */
  savesData: 7,
  /** 1 if the engine's start loads the data of the last stop. */
  loadsData: 8,
});
const COUNTERS = 10;

/**
 * The times, in milliseconds. A deadline is given on the application's monotonic clock and on the wall
 * clock, since the first stops during a suspend, and the second can be set back.
 */
export const TIME = Object.freeze({
  lease: 0,
  leaseWall: 1,
  readLease: 2,
  readLeaseWall: 3,
  heartbeat: 4,
});
const TIMES = 5;

/** One thread's view. */
export class SharedMemory {
  readonly buffer: SharedArrayBuffer;
  readonly counters: Int32Array;
  /** Raised for each change of one of its keys. */
  readonly stripes: Int32Array;
  /** By partition: 1 while it refuses more data of objects. */
  readonly full: Int32Array;
  readonly times: SharedIntegers;
  /** By partition: the epoch in which the application leads, or 0. */
  readonly leading: SharedIntegers;
  /** By partition: the epoch in which the member may write, also during a handoff, or 0. */
  readonly writing: SharedIntegers;
  /** A copy of the deadlines, as reading 64 bits atomically allocates. */
  readonly #deadlinesMs = new Float64Array(TIME.heartbeat);
  #copied = 0;

  constructor(
    buffer: SharedArrayBuffer = new SharedArrayBuffer(
      8 * (TIMES + 2 * MAX_PARTITIONS) + 4 * (COUNTERS + STRIPES + MAX_PARTITIONS),
    ),
  ) {
    let offset = 0;
    const take = (bytes: number): number => (offset += bytes) - bytes;
    const wide = (length: number) =>
      new SharedIntegers(new BigInt64Array(buffer, take(8 * length), length));
    const narrow = (length: number) => new Int32Array(buffer, take(4 * length), length);
    this.buffer = buffer;
    this.times = wide(TIMES);
    this.leading = wide(MAX_PARTITIONS);
    this.writing = wide(MAX_PARTITIONS);
    this.counters = narrow(COUNTERS);
    this.stripes = narrow(STRIPES);
    this.full = narrow(MAX_PARTITIONS);
  }

  count(counter: number): number {
    return Atomics.load(this.counters, counter);
  }

  raise(counter: number): void {
    Atomics.add(this.counters, counter, 1);
  }

  /** Sets `TIME.lease` or `TIME.readLease`. */
  setDeadline(time: number, monotonicMs: number, wallMs: number): void {
    this.times.set(time, monotonicMs);
    this.times.set(time + 1, wallMs);
    this.raise(COUNTER.times);
  }

  /** The time until `TIME.lease` or `TIME.readLease`, by the clock that is further ahead. */
  remainingMs(time: number, monotonicMs: number, wallMs: number): number {
    const deadlinesMs = this.#deadlinesMs;
    const version = this.count(COUNTER.times);
    if (version !== this.#copied) {
      this.#copied = version;
      for (let i = 0; i < deadlinesMs.length; i++) deadlinesMs[i] = this.times.get(i);
    }
    return Math.min(deadlinesMs[time]! - monotonicMs, deadlinesMs[time + 1]! - wallMs);
  }

  invalidate(key: string): void {
    Atomics.add(this.stripes, stripeOf(key), 1);
  }

  invalidateAll(): void {
    this.raise(COUNTER.reads);
  }
}

/** Numbers, rounded down to safe integers. */
export class SharedIntegers {
  readonly #values: BigInt64Array;

  constructor(values: BigInt64Array) {
    this.#values = values;
  }

  get(index: number): number {
    return Number(Atomics.load(this.#values, index));
  }

  set(index: number, value: number): void {
    Atomics.store(
      this.#values,
      index,
      BigInt(Math.floor(Math.min(value, Number.MAX_SAFE_INTEGER))),
    );
  }
}

/** FNV-1a. Keys that collide only miss the cache more often. */
export function stripeOf(key: string): number {
  let hash = 0x811c9dc5 | 0;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  return (hash ^ hash >>> 16) & (STRIPES - 1);
}
