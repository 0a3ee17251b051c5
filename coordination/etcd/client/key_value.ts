/**
 * The etcd operations that a cluster needs: range, compare-and-swap and watch.
 *
 * @module
 */
import type { Durations } from "../../../kit/pure/durations.ts";

/** A key and its new value; `undefined` deletes it. */
export type Change = readonly [key: string, value: Uint8Array | undefined];

/** What to read. */
export interface Range {
  /** A key, or a prefix if it ends with `/`. */
  readonly key: string;
  /** Reads at this revision. The default is a linearizable read of the latest. */
  readonly revision?: number;
}

/** What was read. */
export interface RangeResult {
  /** The latest revision of the whole etcd. */
  readonly revision: number;
  readonly entries: ReadonlyMap<string, Uint8Array>;
}

/** A transaction that applies if one key has the expected value. */
export interface Swap {
  readonly key: string;
  /** `undefined`: there is no such key. */
  readonly expected: Uint8Array | undefined;
  /** Must be a value that the key never had, which makes retries safe. */
  readonly value: Uint8Array;
  readonly changes: readonly Change[];
}

/** What to watch. */
export interface Watch {
  /** As in {@link Range}. */
  readonly key: string;
  readonly fromRevision: number;
  /** Called for each revision, in order. */
  readonly changed: (revision: number, changes: readonly Change[]) => void;
}

/** An etcd. Calls reject with an {@link EtcdError}, or with the reason of their signal. */
export interface KeyValue {
  range(range: Range, signal: AbortSignal): Promise<RangeResult>;
  /**
   * @returns Whether this call or an identical earlier one applied. After a rejection the outcome
   * is unknown.
   */
  swap(swap: Swap, signal: AbortSignal): Promise<boolean>;
  /** Never resolves. It may stall without an error. */
  watch(watch: Watch, signal: AbortSignal): Promise<never>;
  /** Call latencies, by operation. */
  readonly operations: ReadonlyMap<string, Durations>;
}

/**
 * etcd's default transaction limits (128 operations, 1.5 MiB), less a margin for the compared key.
 */
export const MAX_CHANGES = 120;
export const MAX_SWAP_BYTES: number = 1_500 * 1024;

/**
 * - `away`: no response or no quorum; may be transient.
 * - `refused`: the client or etcd is misconfigured.
 * - `login`: the token is missing or expired.
 * - `compacted`, `future`: etcd has no such revision.
 */
export type EtcdFailure = "away" | "refused" | "login" | "full" | "compacted" | "future";

/** A failed call. The message gives cause and remedy, and contains no secret. */
export class EtcdError extends Error {
  override readonly name = "EtcdError";
  readonly reason: EtcdFailure;

  constructor(reason: EtcdFailure, message: string) {
    super(message);
    this.reason = reason;
  }
}

/** Whether two values are equal, or both are missing. */
export function sameValue(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === b || (a?.length === b?.length && a!.every((byte, at) => byte === b![at]));
}
