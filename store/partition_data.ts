/**
 * The data of a partition as its leader has it: what objects, jobs and locks stand on.
 *
 * @module
 */
import type { MemberContext } from "../coordination/member_context.ts";
import type { Change } from "./core/change.ts";

export { groupOf } from "./core/entries.ts";

/** Why a change was given no position. Nothing of it happens. */
export type Refusal =
  /** This member leads no more. */
  | "elsewhere"
  /** 32 MiB of the partition wait to be confirmed. */
  | "overloaded"
  /** The change has more than 24 MiB as text. */
  | "tooLarge"
  /** A holder has 1 GiB, and the change would add to that; or the own disk takes no writes. */
  | "full";

/** One reign over one partition, from `runtime.data.lead()`. A key is `groupOf(…) + name`. Reads show only what is confirmed. */
export interface PartitionData {
  readonly token: number;
  /** Whether it leads at this moment. Looks at the clock. */
  readonly ready: boolean;
  /** Whether a holder has 1 GiB: changes that add to it are refused. */
  readonly isFull: boolean;
  /** The text under a key. */
  get(key: string): string | undefined;
  /** The entries of one group, without the group in their names, in no order. */
  entries(group: string): readonly (readonly [name: string, text: string])[];
  /**
   * Adds a change behind all before, at once: all of it happens, or nothing. `null` deletes.
   *
   * @returns Why it is refused; else `true` once all holders have it, or `false` when the reign is over before and nobody knows yet. These
   * resolve in the order of the changes, never reject, and have no time limit.
   */
  append(sets: Change["sets"]): Promise<boolean> | Refusal;
  /** As {@link append} resolves, for all that was appended so far. */
  settled(): Promise<boolean>;
}

/** A member with access to the data of the partitions that it leads. */
export interface DataContext extends MemberContext {
  readonly data: {
    /** Whether the partition has ever been written to. */
    isStored(partition: number): boolean;
    /** Waits until the partition can be read and written here. `undefined`: that leadership has ended. */
    lead(partition: number, token: number): Promise<PartitionData | undefined>;
  };
}
