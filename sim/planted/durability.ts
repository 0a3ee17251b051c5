import { bug, type ClusterBug, tripping } from "./cluster.ts";

/** Ways in which a member destroys the only copy of an acknowledged write. */
export const deletionBugs: readonly ClusterBug[] = tripping("no disk keeps", [
  bug("intact-member-deletes", "An intact member deletes its newer data beside restored ones.", [
    "cluster/store/server/replica_proofs.ts",
    "return hasCommit(fork, replica.lastWrite)",
    "return true",
  ]),
  bug("tail-dropped", "A member drops writes beyond a fork, whose commit it has not learned.", [
    "cluster/store/server/replicas.ts",
    "if (!changes.some(hasWrites)) return",
    "return",
  ]),
  bug("aside-copy-unfinished", "A replica is deleted before its copy is on the disk.", [
    "cluster/store/wal/journal.ts",
    "await batch.prepare();",
    "batch.prepare().catch(() => {});",
  ]),
]);

/** Ways in which a cluster with intact disks ends degraded. */
export const asideBugs: readonly ClusterBug[] = tripping("no disk was harmed", [
  bug("late-member-sets-aside", "A member that starts late sets aside what the cluster has.", [
    "cluster/store/server/replica_proofs.ts",
    "const { replica } = local;",
    "const { replica } = local, old = judgeWithoutTimelines(state, partition, local, start);" +
    'if ("doubt" in old) return old;',
  ]),
]);
