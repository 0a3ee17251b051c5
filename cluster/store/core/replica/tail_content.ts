import type { Write } from "../change.ts";

/** What a salvage of tails takes in place of the entries that they wrote. */
export interface TailContent {
  readonly writes: readonly Write[];
  readonly deleted: readonly Deletion[];
}

/** A deletion of a key, or with `item` or `isTrimmed` of a part of its collection. */
export interface Deletion {
  /** The name of the store, the lists or the sets. */
  readonly store: string;
  readonly key: string;
  readonly collection?: "lists" | "sets";
  /** An item that was removed from a set. */
  readonly item?: string;
  /** Some of a list's oldest items were removed. */
  readonly isTrimmed?: true;
}
