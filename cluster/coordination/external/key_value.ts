/**
 * What a cluster needs from an external coordination service: linearizable reads, compare-and-swap,
 * and a cache that follows changes. etcd and PostgreSQL implement it.
 *
 * @module
 */
import type { Clock } from "../../../kit/clock.ts";
import type { Durations } from "../../../kit/pure/durations.ts";

/** A key and its new value; `undefined` deletes it. */
export type Change = readonly [key: string, value: Uint8Array | undefined];

/** A transaction that applies if one key has the expected value. */
export interface Swap {
  readonly key: string;
  /** `undefined`: there is no such key. */
  readonly expected: Uint8Array | undefined;
  /** Must be a value that the key never had, which makes retries safe. */
  readonly value: Uint8Array;
  readonly changes: readonly Change[];
}

/** Options of {@link KeyValue.mirror}. */
export interface MirrorOptions {
  readonly clock: Clock;
  /** The key prefix, ending with `/`. */
  readonly prefix: string;
  /** A key that changes with every write, so that reading it verifies the cache. */
  readonly heartbeatKey: string;
  /** The longest time for which the cache goes unverified. */
  readonly quietMs: number;
  /** Whether this process makes all changes now, so that a mirror that polls may do so less often. */
  readonly isWriter?: () => boolean;
  /** Called when the cache was updated or verified. */
  readonly onUpdate: () => void;
  /** Called when an attempt fails, before the retry. */
  readonly failed: (error: KeyValueError) => void;
  /** Called for events that need no action. */
  readonly notice?: (message: string) => void;
}

/** A local cache of a prefix, from `run()` to `close()`, across outages and restores. */
export interface Mirror {
  /** A consistent snapshot. A value keeps its identity until it is written or reloaded. */
  readonly entries: ReadonlyMap<string, Uint8Array>;
  /** When the cache was last updated or verified. */
  readonly lastContactMs: number;
  /** The latest error since then. */
  readonly problem: KeyValueError | undefined;
  /** Resolves after `close()`. */
  run(): Promise<void>;
  /** Ensures that the next update is no older than this call. */
  reload(): void;
  /** Tells a mirror that polls that a change was just committed. */
  expectChange?(): void;
  close(): void;
}

/** How messages refer to a service. */
export interface Service {
  /** Such as `PostgreSQL`. */
  readonly name: string;
  /** The function that creates the strategy, such as `postgres`. */
  readonly strategy: string;
  /** The options that say where the keys are, quoted. */
  readonly locatedBy: string;
}

/** A client. Calls reject with a {@link KeyValueError}, or with the reason of their signal. */
export interface KeyValue {
  readonly service: Service;
  /** A linearizable read. */
  get(key: string, signal: AbortSignal): Promise<Uint8Array | undefined>;
  /**
   * @returns Whether this call or an identical earlier one applied. After a rejection the outcome
   * is unknown.
   */
  swap(swap: Swap, signal: AbortSignal): Promise<boolean>;
  mirror(options: MirrorOptions): Mirror;
  /** The names of up to `limit` other clusters that are stored in the same place. */
  otherClusters?(limit: number): Promise<readonly string[]>;
  /** The ways in which public roles can access the cluster's keys or data, each with its remedy. */
  exposures?(): Promise<readonly string[]>;
  /** Ends those exposures that the member safely can, and describes each change in one line. */
  revokeExposures?(): Promise<readonly string[]>;
  /** Call latencies, by operation. */
  readonly operations: ReadonlyMap<string, Durations>;
  /** Releases its connections. */
  close?(): void;
}

/**
 * The limits of one swap: etcd's defaults (128 operations, 1.5 MiB), less a margin for the compared
 * key.
 */
export const MAX_CHANGES = 120;
export const MAX_SWAP_BYTES: number = 1_500 * 1024;

/**
 * - `away`: no response or no quorum; may be transient.
 * - `refused`: the client or the service is misconfigured.
 * - `full`: the service accepts no writes until an operator frees space.
 * - `login`: etcd's token is missing or expired.
 * - `compacted`, `future`: etcd has no such revision.
 */
export type KeyValueFailure = "away" | "refused" | "login" | "full" | "compacted" | "future";

/** A failed call. The message gives cause and remedy, and contains no secret. */
export class KeyValueError extends Error {
  override readonly name = "KeyValueError";
  readonly reason: KeyValueFailure;

  constructor(reason: KeyValueFailure, message: string) {
    super(message);
    this.reason = reason;
  }
}

/** Whether two values are equal, or both are missing. */
export function sameValue(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === b || (a?.length === b?.length && a!.every((byte, at) => byte === b![at]));
}
