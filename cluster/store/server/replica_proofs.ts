/**
 * Decides whether the cluster has proved that a replica's data is no longer needed.
 *
 * @module
 */
import type { Doubt, Proof } from "../../coordination/core/deletion.ts";
import { departureOf, incarnationOf, nameOf, type State } from "../../coordination/core/state.ts";
import type { SnapshotStart } from "../core/messages.ts";
import { parseReplicaId, replicaId } from "./assignments.ts";
import type { LocalReplica } from "./replicas.ts";

/**
 * Judges a complete replica that is no longer assigned, or that a snapshot is about to replace.
 *
 * @param start The request that starts the snapshot transfer, if there is one.
 */
export function judgeReplica(
  state: State,
  partition: number,
  local: LocalReplica,
  start: SnapshotStart | undefined,
): Proof | Doubt {
  const { storeGeneration = 0, persistedGeneration = Infinity, inSync, lossVersion = 0 } = state
    .partitions[partition]!;
  const { storedSince, replica: { log } } = local;
  const { member, addedVersion } = parseReplicaId(local.id);
  const last = departureOf(state, nameOf(member));
  const departure = last?.incarnation === incarnationOf(member) ? last : undefined;
  const doubt = (cause: string): Doubt => ({ doubt: `partition ${partition} ${cause}` });

  if (departure?.reason === "removed") {
    return { reason: "operator", command: "remove" };
  }
  if (storedSince !== storeGeneration) {
    return persistedGeneration <= storedSince && storedSince < storeGeneration
      ? { reason: "persisted", sinceVersion: persistedGeneration }
      : doubt("has started again without this replica");
  }
  if (departure?.uncompared) {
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
