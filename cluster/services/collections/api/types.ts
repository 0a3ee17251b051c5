/**
 * The public types of lists and sets.
 *
 * @module
 */
import type { CallOptions } from "../../../../kit/calls.ts";

/** Options of `lists()` and `sets()`. */
export interface CollectionOptions {
  /** For this handle's `push`, `add` and `touch`, unless the call has its own. @default {the deadline stays} */
  readonly ttlMs?: number | undefined;
  /** How long each of this handle's calls may wait, in ms, as for a store. It does not limit `clear` and `removeRange`. @default {30_000} */
  readonly timeoutMs?: number | undefined;
  /** The memory that all collections of this name may take on one member. It applies in the whole cluster. @default {Infinity} */
  readonly maxBytes?: number | undefined;
  /** With `postgres({ persist: true })`: whether the database keeps them. It applies in the whole cluster. @default {true} */
  readonly persist?: boolean | undefined;
}

/** Options of a call that must not take effect twice. */
export interface IdOptions extends CallOptions {
  /** For five minutes, another call of the same method, key and id changes nothing and gets the first result. 1 to 200 characters. */
  readonly id?: string | undefined;
}

/** Options of `touch`. */
export interface TouchOptions extends CallOptions {
  /** The whole collection expires after this many milliseconds. `Infinity` removes its deadline. @default {the handle's} */
  readonly ttlMs?: number | undefined;
}

/** Options of `list` and `clear`. */
export interface PrefixOptions extends CallOptions {
  /** Only keys that begin with this. Omit it to select all: `undefined` causes a `TypeError`, and in `clear` so do `""` and a final `*`. */
  readonly prefix?: string;
}

/**
 * The methods of both lists and sets. A key has at most 1,024 characters, and an empty collection does
 * not exist. Calls reject as those of a store do.
 */
export interface Collections {
  /** Resolves to the number of items. */
  size(key: string, options?: CallOptions): Promise<number>;
  /** Resolves to the deadline, or to `undefined` if the collection has none or does not exist. */
  expiresAt(key: string, options?: CallOptions): Promise<Date | undefined>;
  /** Replaces the deadline, and resolves to whether the collection exists. */
  touch(key: string, options?: TouchOptions): Promise<boolean>;
  /** Resolves to whether the collection existed. */
  delete(key: string, options?: CallOptions): Promise<boolean>;
  /** Deletes collections, each atomically, and resolves to their number. */
  clear(options?: PrefixOptions): Promise<number>;
  /** Yields the keys, in no particular order. One that is created or deleted meanwhile may be left out. */
  list(options?: PrefixOptions): AsyncGenerator<string>;
}

/** Options of {@link Lists.push}. */
export interface PushOptions extends IdOptions, TouchOptions {
  /** Drops the oldest items beyond this many. 1 or more. @default {Infinity} */
  readonly maxLength?: number | undefined;
}

/** Options of {@link Lists.range}. */
export interface ListRangeOptions extends CallOptions {
  /** Skips this many items, from the end at which the range begins. @default {0} */
  readonly start?: number | undefined;
  /** The most items to return. @default {Infinity} */
  readonly limit?: number | undefined;
  /** Begins with the newest item. @default {false} */
  readonly reverse?: boolean | undefined;
}

/** Options of {@link Lists.peek}. */
export interface PeekOptions extends CallOptions {
  /** The most items to return. 1 or more. @default {Infinity} */
  readonly limit?: number | undefined;
}

/** The result of {@link Lists.peek}. */
export interface Peeked<T> {
  /** The oldest items, oldest first. There are none only if the list is empty. */
  readonly items: T[];
  /** An opaque name of the last of them, for {@link Lists.drop}. */
  readonly through: string;
}

/** What {@link Lists.drop} takes in place of a count. */
export interface ThroughOptions extends IdOptions {
  /** From the result of {@link Lists.peek}. `undefined` causes a `TypeError`. */
  readonly through: string;
}

/** The lists of one name. An item is any value that a store takes. Frozen. */
export interface Lists<T> extends Collections {
  /** Appends up to 10,000 items of 4 MiB in all, or one of 8 MiB, and resolves to the length. */
  push(key: string, items: readonly T[], options?: PushOptions): Promise<number>;
  /**
   * Removes up to `count` of the oldest items, and resolves to them. It stops at 1 MiB, but not before
   * the first item. They are lost if the caller is.
   */
  shift(key: string, count: number, options?: IdOptions): Promise<T[]>;
  /** Resolves to items, oldest first. @throws {ClusterError} `tooLarge` if several exceed 4 MiB. */
  range(key: string, options?: ListRangeOptions): Promise<T[]>;
  /**
   * Resolves to the oldest items that fit 4 MiB, and at least one, without removing them.
   *
   * @throws {ClusterError} `upgradePending` while the cluster is at protocol level 9.
   */
  peek(key: string, options?: PeekOptions): Promise<Peeked<T>>;
  /**
   * Removes those items of a `peek` that are still there, and no later one. It resolves to their number.
   * A `through` of another list or cluster, or from before a deletion or restore, removes nothing.
   *
   * @throws {ClusterError} `upgradePending` while the cluster is at protocol level 9.
   */
  drop(key: string, options: ThroughOptions): Promise<number>;
  /** Removes up to `count` of the oldest items, and resolves to their number. */
  drop(key: string, count: number, options?: IdOptions): Promise<number>;
}

/** An item of a set. */
export interface ScoredItem {
  /** It is unique in its set. */
  readonly item: string;
  /** Its place in the set's order. */
  readonly score: number;
}

/** Options of {@link Sets.add}. */
export interface AddOptions extends IdOptions, TouchOptions {
  /** A finite number. @default {0} */
  readonly score?: number | undefined;
}

/** Inclusive bounds of scores. In `removeRange` and `take`, a bound that is present but `undefined` causes a `TypeError`. */
export interface ScoreBounds extends CallOptions {
  /** The lowest score. @default {-Infinity} */
  readonly min?: number | undefined;
  /** The highest score. @default {Infinity} */
  readonly max?: number | undefined;
}

/** Options of {@link Sets.range}. */
export interface SetRangeOptions extends ScoreBounds {
  /** Continues behind this row, which need not exist any more. */
  readonly after?: ScoredItem | undefined;
  /** The most items to return. @default {Infinity} */
  readonly limit?: number | undefined;
  /** Begins with the highest score. @default {false} */
  readonly reverse?: boolean | undefined;
}

/** Options of {@link Sets.take}. */
export interface TakeOptions extends IdOptions, Pick<ScoreBounds, "max"> {}

/**
 * The sets of one name. An item is a string of at most 1,024 characters. Items are ordered by score,
 * and then as `<` orders strings. Frozen.
 */
export interface Sets extends Collections {
  /** Resolves to the number of items, or of those with a score within the bounds. */
  size(key: string, options?: ScoreBounds): Promise<number>;
  /** Adds up to 10,000 items or changes their scores, and resolves to how many were new. */
  add(key: string, items: readonly string[], options?: AddOptions): Promise<number>;
  /** Resolves to how many of up to 10,000 items were removed. */
  remove(key: string, items: readonly string[], options?: CallOptions): Promise<number>;
  /** Resolves to how many items were removed. Each page of 4,096 is atomic, so one that fails may have removed some. */
  removeRange(key: string, bounds: ScoreBounds): Promise<number>;
  /** Resolves to whether the set has an item. */
  has(key: string, item: string, options?: CallOptions): Promise<boolean>;
  /** Resolves to `undefined` for an absent item. */
  score(key: string, item: string, options?: CallOptions): Promise<number | undefined>;
  /** Resolves to items, lowest first. @throws {ClusterError} `tooLarge` if they exceed 4 MiB. */
  range(key: string, options?: SetRangeOptions): Promise<ScoredItem[]>;
  /** Removes up to `count` of the lowest items, and resolves to them. It stops at 1 MiB. They are lost if the caller is. */
  take(key: string, count: number, options?: TakeOptions): Promise<ScoredItem[]>;
}
