import { nodeFileSystem as files } from "../../../../kit/files/node_file_system.ts";
import type { Change, Mark } from "../../../store/core/change.ts";
import type { Replica } from "../../../store/core/replica/replica.ts";
import { Replicas } from "../../../store/server/replicas.ts";
import { type Damage, replayReadOnly } from "../../../store/wal/read_only.ts";
import { TAIL_REPLICA } from "../../../store/wal/tails.ts";
import type { Source } from "./sources.ts";

/** A replica from a source, with its whole log applied. */
export interface StoredReplica {
  readonly partition: number;
  readonly replica: Replica;
  readonly source: Source;
  /** See `LocalReplica.storedSince`. */
  readonly storedSince: number;
  /** The end of its log. */
  readonly last: Mark;
  /** Whether its source is damaged. */
  readonly isDamaged: boolean;
  /** Whether it lacks entries, as the damage is in its part of a snapshot. */
  readonly isFragment: boolean;
  /** Whether it has only the writes at the end of a log. */
  readonly isTail: boolean;
  /** The changes of a tail. The keys that they have deleted have no entry. */
  readonly changes: readonly Change[];
}

/** The content of a source. */
export interface StoredReplicas {
  /** Empty if the files name no cluster. */
  readonly lineage: string;
  readonly replicas: readonly StoredReplica[];
  /** The highest version of the cluster state that the replicas name. */
  readonly version: number;
  readonly damage: Damage | undefined;
}

/** Loads the complete replicas of a source, up to its first damage. */
export async function loadReplicas(source: Source): Promise<StoredReplicas> {
  const content = new Replicas();
  let hasLeftCluster = false;
  let lastMade: number | undefined;
  let version = 0;
  const damage = await replayReadOnly({ ...source, files }, (record) => {
    // The files of a former cluster end with the record that dropped all of its replicas.
    hasLeftCluster ||= record[0] === "cluster" && content.lineage !== "" &&
      source.prefix === `former-${content.lineage.replace(/\W/g, "")}-`;
    if (hasLeftCluster) return;
    content.apply(record);
    if (record[0] === "make") lastMade = record[1];
  });
  const replicas: StoredReplica[] = [];
  for (const [partition, { id, replica, storedSince, recoveryVersion = 0 }] of content.all) {
    const last = replica.log.markAt(replica.log.lastIndex);
    version = Math.max(version, storedSince, recoveryVersion, replica.epoch, last.epoch);
    if (!replica.isComplete) continue;
    const isTail = id === TAIL_REPLICA;
    const changes = isTail ? replica.log.after(replica.log.commitIndex, Infinity) : [];
    // Followers learn of a commit after the client, so the tail may be acknowledged.
    replica.commit(last.position);
    const isFragment = damage?.isInSnapshot === true && partition === lastMade;
    const isDamaged = damage !== undefined;
    const stored = { partition, replica, source, storedSince, last };
    replicas.push({ ...stored, isDamaged, isFragment, isTail, changes });
  }
  return { lineage: content.lineage, replicas, version, damage };
}
