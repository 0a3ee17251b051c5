import type { PartitionStorage } from "../../coordination/core/persistence/partition_storage.ts";
import type { PersistencePolicy } from "../core/database/policy.ts";
import type { LeaderHost, PartitionLeader } from "../server/partition_leader.ts";

/** What persistence in a database needs of the data plane. */
export interface DatabaseHost extends
  Pick<
    LeaderHost,
    "context" | "replicas" | "assignments" | "budget" | "expiryClock" | "epochOf"
  > {
  leaderOf(partition: number): PartitionLeader | undefined;
  /** A replica has become complete, and may lead. */
  loaded(partition: number): void;
}

/** What a member's writer and loader share. */
export interface DatabaseAccess {
  readonly host: DatabaseHost;
  readonly storage: PartitionStorage;
  readonly policy: PersistencePolicy;
  readonly lineage: string;
  /** Aborts when the member closes. */
  readonly signal: AbortSignal;
  /** A revision above all that this process has used. */
  nextRevision(): number;
  /** Gives up all replicas of a partition that this member leads, so that the controller has it loaded. */
  reload(partition: number): void;
  /** Gives up a leadership whose head has a later epoch. */
  resign(partition: number, storedEpoch: number): void;
  /** Tells the control plane about partitions that have been copied or loaded. */
  announce(): void;
}
