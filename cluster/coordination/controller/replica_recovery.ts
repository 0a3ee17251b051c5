/**
 * Recovers partitions whose in-sync set is unknown by comparing the surviving replicas.
 *
 * @module
 */
import type { PartitionChange } from "../core/commands.ts";
import { generationTag } from "../core/generation.ts";
import { absentDisks, awaitedMembers, partitionsInRecovery } from "../core/replicas/recovery.ts";
import type { MemberId, PartitionRecord, Replica, State } from "../core/state.ts";
import type { ReplicaQuery, ReplicaReport } from "./replica_query.ts";

/** Queries any member, including this one. */
export type QueryReplicas = (addr: string, request: ReplicaQuery) => Promise<unknown>;

/**
 * Queries all members for their replicas of the partitions in recovery.
 *
 * @returns The changes to commit. Empty while a member is down and not known to be gone, since it
 * may have the newest replica: recovery continues when it returns or is evicted.
 */
export async function recoverReplicas(
  state: State,
  ask: QueryReplicas,
): Promise<readonly PartitionChange[]> {
  const partitions = partitionsInRecovery(state);
  const { cluster, version, rebootstrapped } = state;
  if (partitions.length === 0 || rebootstrapped === true) return [];
  if (awaitedMembers(state).length > 0) return [];
  const members = state.members.filter(({ session }) => session !== undefined);
  const request: ReplicaQuery = {
    type: "replicas",
    partitions,
    epoch: version,
    generation: generationTag(cluster),
  };
  const responses = await Promise.all(
    members.map(async ({ id, addr }) => ({ id, held: await ask(addr, request) })),
  ) as readonly { readonly id: MemberId; readonly held: readonly ReplicaReport[] }[];
  return partitions.flatMap((partition): PartitionChange | [] => {
    const record = state.partitions[partition]!;
    const { version: expectedVersion, inSync, lagging, persistedGeneration } = record;
    const { displaced = [] } = record;
    const isKnown = (report: ReplicaReport) => isAmong([...inSync, ...displaced], report);
    const reports = responses.flatMap(({ id, held }) =>
      held.flatMap((one) => one.partition === partition ? { id, ...one } : [])
    ).sort((a, b) => b.last[0] - a.last[0] || b.last[1] - a.last[1] || +isKnown(b) - +isKnown(a));
    const copies = reports.some(isKnown)
      ? reports.filter((one) => !mayHaveForked(record, one))
      : reports;
    const [newest, ...others] = copies;
    // An outdated replica never continues a partition that can be loaded.
    if (persistedGeneration !== undefined && !copies.some(isKnown)) {
      return { partition, expectedVersion, recovered: true, inSync: [], lagging: [] };
    }
    if (displaced.length > 0 && !copies.some(isKnown)) return [];
    const absent = absentDisks(state, partition);
    if (absent.length > 0 && !copies.some(isKnown)) {
      // The partition waits, and its record shows for whom.
      return absent.length === inSync.length
        ? []
        : { partition, expectedVersion, inSync: absent, replicaLost: true };
    }
    if (newest === undefined) {
      return { partition, expectedVersion, recovered: true, empty: true, lost: true };
    }
    if (!newest.hasAppData) { // transfer the application-managed data first
      const placed = lagging.map(({ member }) => member);
      return placed.includes(newest.id)
        ? []
        : { partition, expectedVersion, lagging: [...placed, newest.id] };
    }
    // Until the database is repaired, the crash of one member must not cause a load.
    const equal = others.filter((one) =>
      persistedGeneration !== undefined && isKnown(one) && one.last.join() === newest.last.join()
    );
    return {
      partition,
      expectedVersion,
      recovered: true,
      inSync: [newest, ...equal].map(({ id }) => id),
      lagging: others.filter((one) => !equal.includes(one)).map(({ id }) => id),
      ...(!isKnown(newest) && { lost: true }),
    };
  });
}

function isAmong(replicas: readonly Replica[], { replicaId }: ReplicaReport): boolean {
  return replicas.some(({ member, addedVersion }) => replicaId === `${member}#${addedVersion}`);
}

/**
 * Whether a replica's epoch may be from a generation that `recover()` gave up, and so proves nothing.
 * An unlisted replica can be ahead of the in-sync ones only if it was assigned after this record,
 * and then it knows of the record's latest recovery.
 */
function mayHaveForked(
  { inSync, lagging, recoveryVersion = 0 }: PartitionRecord,
  report: ReplicaReport,
): boolean {
  const addedVersion = Number(report.replicaId.split("#").at(-1));
  return (report.recoveryVersion ?? addedVersion) < recoveryVersion &&
    report.last[0] > recoveryVersion && !isAmong([...inSync, ...lagging], report);
}
