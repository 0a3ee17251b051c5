/**
 * The etcd operations that a cluster needs: range, compare-and-swap and watch.
 *
 * @module
 */
import type { Change, KeyValue } from "../../external/key_value.ts";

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

/** What to watch. */
export interface Watch {
  /** As in {@link Range}. */
  readonly key: string;
  readonly fromRevision: number;
  /** Called for each revision, in order. */
  readonly changed: (revision: number, changes: readonly Change[]) => void;
}

/** An etcd. Calls reject with a `KeyValueError`, or with the reason of their signal. */
export interface EtcdClient extends Pick<KeyValue, "swap" | "operations"> {
  range(range: Range, signal: AbortSignal): Promise<RangeResult>;
  /** Never resolves. It may stall without an error. */
  watch(watch: Watch, signal: AbortSignal): Promise<never>;
}
