/**
 * A partition's data on its leader: the write path of objects, jobs and locks.
 *
 * @module
 */
import type { MemberContext } from "../coordination/member_context.ts";
import type { Write } from "./core/change.ts";
import type { State } from "../coordination/core/state.ts";

export { groupOf } from "./core/keys.ts";

/** Why a change was not appended. */
export type Refusal =
  /** This member no longer leads. */
  | "elsewhere"
  /** 32 MiB of the partition, or 128 MiB of the member, are uncommitted. */
  | "overloaded"
  /** No message can carry the change. */
  | "tooLarge"
  /** The change adds data while a replica's member is full, or the leader's disk accepts no writes. */
  | "full";

/** Entries of one group, by name. */
export type GroupEntries = readonly (readonly [name: string, text: string])[];

/** One leader epoch of one partition. A key is `groupOf(…) + name`. Reads show committed data only. */
export interface PartitionData {
  /** The leader epoch. */
  readonly epoch: number;
  /** Whether this member leads at this moment, by its clock. */
  readonly ready: boolean;
  /** Whether changes that add data to a group are refused. */
  isFull(group: string): boolean;
  /** The encoded value of a key. */
  get(key: string): string | undefined;
  /** The entries of one group by name, in no order. */
  entries(group: string): GroupEntries;
  /** The same in pages, each of which reads at most `maxKeys` keys. The visible entries must not change meanwhile. */
  pages(group: string, maxKeys: number): Iterator<GroupEntries, GroupEntries>;
  /**
   * Appends an atomic change.
   *
   * @returns A refusal, or a promise: `true` once it is committed, `false` if the leadership ends first and the outcome is unknown. The
   * promises resolve in log order, never reject, and have no timeout.
   */
  append(writes: readonly Write[]): Promise<boolean> | Refusal;
  /** Resolves as {@link append} does, for everything that was appended so far. */
  settled(): Promise<boolean>;
}

/** Whether a partition has ever been written to. True during a restore, so that objects and jobs wait for its end. */
export function isStored({ partitions, restore }: State, partition: number): boolean {
  return partitions[partition]?.storeGeneration !== undefined || restore !== undefined;
}

/** A member with access to the data of the partitions that it leads. */
export interface DataContext extends MemberContext {
  readonly options: { readonly jobConcurrency: number };
  /** Set if the member saves the cluster's data when no other stays. */
  readonly backupFile?: object | undefined;
  /** A name that nothing else in the cluster has. */
  uniqueName(): string;
  readonly data: {
    /** Waits until the partition can be read and written here. `undefined`: that leadership has ended. */
    lead(partition: number, epoch: number): Promise<PartitionData | undefined>;
  };
}
