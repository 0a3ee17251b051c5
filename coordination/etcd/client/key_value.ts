/**
 * What a cluster needs of etcd: to read, to compare and set, and to watch.
 *
 * @module
 */
import type { Durations } from "../../../kit/pure/durations.ts";

/** A key and its new value; `undefined` deletes it. */
export type Change = readonly [key: string, value: Uint8Array | undefined];

/** What to read. */
export interface Range {
  /** One key; if it ends with `/`, all that begin with it. */
  readonly key: string;
  /** As it was then. Default: as it is now, with everything that was written before the call. */
  readonly revision?: number;
}

/** What was read. */
export interface Found {
  /** The latest revision of the whole etcd. */
  readonly revision: number;
  readonly entries: ReadonlyMap<string, Uint8Array>;
}

/** Changes that are made together, if one key has the value that is expected. */
export interface Swap {
  readonly key: string;
  /** `undefined`: there is no such key. */
  readonly expected: Uint8Array | undefined;
  /** One that the key never had: so the call is safe to repeat. */
  readonly value: Uint8Array;
  readonly changes: readonly Change[];
}

/** What to watch. */
export interface Watch {
  /** As in {@link Range}. */
  readonly key: string;
  readonly fromRevision: number;
  /** Told of each revision, in order. */
  readonly changed: (revision: number, changes: readonly Change[]) => void;
}

/** An etcd. Calls reject with an {@link EtcdError}, or with the reason of their signal. */
export interface KeyValue {
  range(range: Range, signal: AbortSignal): Promise<Found>;
  /** @returns Whether it was done, by this call or an equal one before. After a rejection that is not known. */
  swap(swap: Swap, signal: AbortSignal): Promise<boolean>;
  /** Never resolves. It may fall silent without a sign. */
  watch(watch: Watch, signal: AbortSignal): Promise<never>;
  /** How long calls took, by their kind. */
  readonly operations: ReadonlyMap<string, Durations>;
}

/** Of one swap, by etcd's defaults (128 operations, 1.5 MiB), less what the compared key needs. */
export const MOST_CHANGES = 120;
export const MOST_SWAP_BYTES: number = 1_500 * 1024;

/**
 * - `away`: no answer, or no majority. It may pass by itself.
 * - `refused`: settings are wrong, here or there.
 * - `login`: the token is missing, or too old.
 * - `compacted`, `future`: etcd has no such revision.
 */
export type EtcdFailure = "away" | "refused" | "login" | "full" | "compacted" | "future";

/** A call did not succeed. The message says why and what helps, and holds no secret. */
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
