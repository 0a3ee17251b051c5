/**
 * Decides whether the cluster has proved that a replica's data is no longer needed.
 *
 * @module
 */
import type { Doubt, Proof } from "../../coordination/core/deletion.ts";
import {
  type Departed,
  departureOf,
  incarnationOf,
  nameOf,
  type State,
} from "../../coordination/core/state.ts";
import type { SnapshotStart } from "../core/replication/messages.ts";
import { findFork, hasCommit, type LeaderHistory } from "../core/replication/timelines.ts";
import { parseReplicaId, replicaId } from "./assignments.ts";
import type { LocalReplica, Placed } from "./replicas.ts";

/**
 * Judges a complete replica that is no longer assigned, or that a snapshot is about to replace.
 *
 * @param start The request that starts the snapshot transfer, if there is one.
 * @param history That of the partition's leader.
 */
export function judgeReplica(
  state: State,
  partition: number,
  local: LocalReplica,
  start: SnapshotStart | undefined,
  history?: LeaderHistory,
): Proof | Doubt | Placed {
  const verdict = judgeByState(state, partition, local);
  if (verdict !== undefined) return verdict;
  const { replica } = local;
  if (history === undefined) {
    return replica.timelines.length === 0
      ? judgeWithoutTimelines(state, partition, local, start)
      : doubtOf(partition, "has continued from a disk of an earlier release");
  }
  const fork = findFork(replica, history);
  return hasCommit(fork, replica.lastWrite)
    ? { fork }
    : doubtOf(partition, "has continued from a history that lacks commits of this replica");
}

/** The verdict on a replica that no leader's history can change, if there is one. */
export function judgeByState(
  state: State,
  partition: number,
  local: LocalReplica,
): Proof | Doubt | undefined {
  const { storeGeneration = 0, persistedGeneration = Infinity } = state.partitions[partition]!;
  const { storedSince } = local;
  if (storedSince === storeGeneration) return undefined;
  return persistedGeneration <= storedSince && storedSince < storeGeneration
    ? { reason: "persisted", sinceVersion: persistedGeneration }
    : doubtOf(partition, "has started again without this replica");
}

function ownDeparture(state: State, { id }: LocalReplica): Departed | undefined {
  const { member } = parseReplicaId(id);
  const last = departureOf(state, nameOf(member));
  return last?.incarnation === incarnationOf(member) ? last : undefined;
}

function doubtOf(partition: number, cause: string): Doubt {
  return { doubt: `partition ${partition} ${cause}` };
}

/** The rules for a replica that was stored without timelines. They infer from the cluster state what the in-sync set descends from. */
function judgeWithoutTimelines(
  state: State,
  partition: number,
  local: LocalReplica,
  start: SnapshotStart | undefined,
): Proof | Doubt {
  const { inSync, lossVersion = 0 } = state.partitions[partition]!;
  const { log } = local.replica;
  const { addedVersion } = parseReplicaId(local.id);
  const doubt = (cause: string) => doubtOf(partition, cause);
  if (ownDeparture(state, local)?.uncompared) {
    return doubt("has continued from a disk that was not compared with this one");
  }
  const isBeforeLoss = Math.max(addedVersion, log.markAt(log.lastIndex).epoch) < lossVersion;
  if (isBeforeLoss && local.reportedIndex !== log.lastIndex) {
    return doubt("was lost, and has continued without this replica");
  }
  // A leader has all commits of earlier epochs, unless its disk has gone back in time.
  const isAhead = start !== undefined && start.from.position < log.commitIndex &&
    log.markAt(log.commitIndex).epoch < start.epoch;
  if (isAhead || local.hasDiverged) return doubt("has a leader that lacks commits of this replica");
  const holders = inSync.map(replicaId).filter((id) => id !== local.id);
  return holders.length > 0 ? { reason: "replicated", holders } : doubt("has no other replica");
}
