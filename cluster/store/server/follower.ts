import {
  LOWEST_EPOCH,
  type ReplicaQuery,
  type ReplicaReport,
} from "../../coordination/controller/replica_query.ts";
import {
  type MemberId,
  nameOf,
  type PartitionRecord,
  type Replica as ReplicaRecord,
} from "../../coordination/core/state.ts";
import {
  compareSnapshots,
  type ReplicaRequest,
  type ReplicaResponse,
  type SnapshotStart,
} from "../core/replication/messages.ts";
import type { LeaderHistory } from "../core/replication/timelines.ts";
import type { MemoryBudget } from "../memory/budget.ts";
import { type Assignments, parseReplicaId, replicaId } from "./assignments.ts";
import type { Proposals } from "./proposals.ts";
import { judgeByState, judgeReplica } from "./replica_proofs.ts";
import type { Judge, Replicas } from "./replicas.ts";

/** Options of {@link Follower}. */
export interface FollowerOptions {
  readonly replicas: Replicas;
  readonly assignments: Assignments;
  readonly proposals: Proposals;
  readonly budget: MemoryBudget;
  readonly member: () => MemberId;
  /** The number of this process's first session. */
  readonly firstSession: () => number;
  readonly abandonLeadership: (partition: number) => void;
  /** Has a partition's history passed to {@link Follower.dropUnassigned}, while {@link Follower.isUnassigned} holds. */
  readonly requestHistory: (partition: number) => void;
  /** Whether hooks or the provider have fetched the application's own data of a replica. */
  readonly isHandedOff: (partition: number, added: number) => boolean;
}

/** Maintains a member's replicas as the assignments, the leaders and the controller direct. */
export class Follower {
  readonly #options: FollowerOptions;

  constructor(options: FollowerOptions) {
    this.#options = options;
  }

  /** Keeps the replica that the assignment names, and drops any other. */
  reconcile(partition: number): void {
    const { replicas } = this.#options;
    const record = this.#record(partition);
    const { storeGeneration, inSync, lagging, recovering } = record;
    if (replicas.get(partition)?.storedSince !== storeGeneration) this.#drop(partition);
    const own = this.#own(inSync);
    if (storeGeneration !== undefined && recovering === undefined) {
      if (own !== undefined) this.#ensure(partition, own, record);
      else if (this.isUnassigned(partition)) {
        if (this.#needsHistory(partition)) this.#options.requestHistory(partition);
        else this.#drop(partition);
      }
    }
    const local = replicas.get(partition);
    if (local === undefined) return;
    local.isInSync = own !== undefined && replicaId(own) === local.id && local.replica.isComplete;
    local.hasLaggingPeer = lagging.length > 0;
  }

  /** Whether this member has a replica that the partition does not need. While it has no leader, an old replica may be the best that is left. */
  isUnassigned(partition: number): boolean {
    const { inSync, lagging, recovering, leader } = this.#record(partition);
    return this.#options.replicas.all.has(partition) && leader !== undefined &&
      recovering === undefined && !this.#own(inSync) && !this.#own(lagging);
  }

  /** Drops a replica for which {@link isUnassigned} holds, after a comparison with its leader's history. */
  dropUnassigned(partition: number, history: LeaderHistory): void {
    this.#options.replicas.drop(partition, this.#judge(partition, undefined, history));
  }

  /** Handles a leader's request. `undefined`: the snapshot does not fit into the memory budget, or lacks a history. */
  handle(partition: number, request: ReplicaRequest): ReplicaResponse | undefined {
    const { replicas } = this.#options;
    if (request.type === "snapshot") return this.#startSnapshot(partition, request);
    const local = replicas.get(partition);
    if (local?.id !== request.to) return this.#missing(partition);
    const { replica } = local;
    if (request.type === "chunk") return replica.step(request);
    if (request.inSync && !replica.isComplete) return this.#missing(partition);
    const lacksHistory = request.epoch !== replica.comparedEpoch &&
      request.epoch >= replica.epoch &&
      request.timelines === undefined;
    if (lacksHistory && replicas.journal !== undefined) return { type: "needsHistory" };
    const response = replica.step(request);
    if (response.type === "diverged") local.hasDiverged = true;
    replicas.trimLog(local);
    if (response.type !== "ack" || request.inSync) return response;
    return {
      ...response,
      handoffVersion: this.#isHandedOff(partition) ? this.#record(partition).version : 0,
    };
  }

  /** Reports complete replicas to the controller, and fences all earlier leaders. */
  report({ partitions, epoch }: ReplicaQuery): readonly ReplicaReport[] {
    return partitions.flatMap((partition) => {
      const local = this.#options.replicas.get(partition);
      local?.replica.fence(epoch);
      if (local?.replica.isComplete !== true) return [];
      if (epoch > LOWEST_EPOCH) local.reportedIndex = local.replica.log.lastIndex;
      const last = local.replica.log.markAt(local.replica.log.lastIndex);
      return {
        partition,
        replicaId: local.id,
        last: [last.epoch, last.position],
        ...(local.replica.isUncompared && { isUncompared: true as const }),
        hasAppData: this.#isHandedOff(partition),
        recoveryVersion: local.recoveryVersion,
      };
    });
  }

  #ensure(partition: number, own: ReplicaRecord, record: PartitionRecord): void {
    const { replicas, proposals } = this.#options;
    const { version, storeGeneration = 0, recoveryVersion = 0, inSync } = record;
    const id = replicaId(own);
    const local = replicas.get(partition);
    if (local?.id === id && local.replica.isComplete) return;
    if (record.loading) return;
    if (local?.replica.isComplete === true && isInherited(own, parseReplicaId(local.id))) {
      replicas.apply(["rename", partition, id, local.recoveryVersion ?? recoveryVersion]);
    } else if (local?.replica.isComplete === true && own.addedVersion <= recoveryVersion) {
      replicas.apply(["rename", partition, id, recoveryVersion]);
    } // A replica that was assigned before the first write is complete while it is empty.
    else if (local === undefined && own.addedVersion < storeGeneration) {
      replicas.apply(["make", partition, id, storeGeneration, true, recoveryVersion]);
      // An earlier process may have acknowledged writes, in a part of the log that is lost.
      if (replicas.journal !== undefined && storeGeneration < this.#options.firstSession()) {
        replicas.get(partition)!.replica.markLoaded();
      }
    } else {
      this.#options.abandonLeadership(partition);
      const assignment = { inSync: inSync.map(replicaId), lagging: [] };
      proposals.add(partition, { type: "lost", replica: id, version }, assignment);
    }
  }

  /** Once a partition has data, only a leader's snapshot creates a replica, never an assignment. */
  #startSnapshot(partition: number, start: SnapshotStart): ReplicaResponse | undefined {
    const { replicas, budget } = this.#options;
    const { storeGeneration, recoveryVersion = 0, lagging, leader } = this.#record(partition);
    const local = replicas.get(partition);
    const own = this.#own(lagging);
    const isAssigned = storeGeneration !== undefined && own !== undefined &&
      replicaId(own) === start.to;
    // A replica from an earlier generation can have a higher epoch than the present leader.
    const isReplaced = isAssigned && local?.id !== start.to && leader?.epoch === start.epoch;
    if (local !== undefined && local.replica.epoch > start.epoch && !isReplaced) {
      return local.replica.step(start);
    }
    if (local?.id !== start.to && !isAssigned) return this.#missing(partition);
    // The leader has yet to begin a timeline, since this member has just got its disk.
    if (!start.timelines?.length && this.#needsHistory(partition)) return undefined;
    if (!budget.admitSnapshot(partition, start.bytes, this.#isRepair(partition))) return undefined;
    if (local?.id !== start.to) {
      this.#drop(partition, start);
      replicas.apply(["make", partition, start.to, storeGeneration!, false, recoveryVersion]);
    }
    const target = replicas.get(partition)!;
    const step = () => target.replica.step(start);
    const empties = compareSnapshots(start.snapshot, target.replica.snapshot) > 0;
    const response = empties
      ? replicas.erase(partition, this.#judge(partition, start), step)
      : step();
    if (empties) Object.assign(target, { hasDiverged: false, asideIndex: undefined });
    // This member's state may lag, and still list the emptied replica as in sync.
    target.isInSync &&= target.replica.isComplete;
    return response;
  }

  /**
   * Whether the cluster needs this new replica enough to admit it beyond the usual share of the budget.
   * Any other replica could make writes fail that work without it.
   */
  #isRepair(partition: number): boolean {
    const { assignments, budget, member } = this.#options;
    const live = this.#record(partition).inSync.map(({ member }) => assignments.member(member)!)
      .filter((member) => member?.session !== undefined);
    const { awaitsShare = false, offlineMs } = assignments.member(member()) ?? {};
    const isMissing = live.some(({ replicas }) => live.length < replicas);

    // The partition accepts no writes until it has this replica.
    const restoresMinimum = live.some(({ minReplicas }) => live.length < minReplicas);
    // A member that leaves or drains waits for its replacement.
    const replacesLeaving = live.some(({ leaving, weight }) => leaving || weight === 0);
    // This member had room for the replica before its crash.
    const returnsAfterCrash = isMissing && offlineMs !== undefined;
    // While a peer is full, a deploy ends only if its new members take their share.
    const relievesFullPeer = (isMissing || awaitsShare) && budget.hasFullPeer;
    return restoresMinimum || replacesLeaving || returnsAfterCrash || relievesFullPeer;
  }

  #drop(partition: number, start?: SnapshotStart): void {
    this.#options.replicas.drop(partition, this.#judge(partition, start));
  }

  #judge(
    partition: number,
    start: SnapshotStart | undefined,
    history: LeaderHistory | undefined = start?.timelines?.length
      ? { epoch: start.epoch, timelines: start.timelines }
      : undefined,
  ): Judge {
    const { state } = this.#options.assignments;
    return (local) => judgeReplica(state, partition, local, start, history);
  }

  /** Whether only its leader's history can prove that a partition's replica may be deleted. */
  #needsHistory(partition: number): boolean {
    const { replicas, assignments: { state } } = this.#options;
    return replicas.needsProof(partition) &&
      judgeByState(state, partition, replicas.get(partition)!) === undefined;
  }

  #missing(partition: number): ReplicaResponse {
    return { type: "missing", version: this.#record(partition).version };
  }

  #isHandedOff(partition: number): boolean {
    const { inSync, lagging } = this.#record(partition);
    return this.#own(inSync) !== undefined ||
      this.#options.isHandedOff(partition, this.#own(lagging)?.addedVersion ?? 0);
  }

  #record(partition: number): PartitionRecord {
    return this.#options.assignments.state.partitions[partition]!;
  }

  #own(replicas: readonly ReplicaRecord[]): ReplicaRecord | undefined {
    const own = this.#options.member();
    return replicas.find(({ member }) => member === own);
  }
}

/** Whether a new incarnation of this member has taken the replica over with the directory. */
function isInherited(assigned: ReplicaRecord, stored: ReplicaRecord): boolean {
  return assigned.addedVersion === stored.addedVersion &&
    nameOf(assigned.member) === nameOf(stored.member);
}
