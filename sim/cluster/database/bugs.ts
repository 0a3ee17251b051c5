import { bug, type ClusterBug } from "../../planted/cluster.ts";

const CORE = "cluster/store/core/database/database_replica.ts";
const LOAD = "cluster/store/core/database/load.ts";
const WRITER = "cluster/store/database/writer.ts";

/** Each breaks one rule of persistence in a database. */
export const databaseBugs: readonly ClusterBug[] = [
  // Commit
  bug("commit-before-database", "A write commits without waiting for its transaction.", [
    CORE,
    "return Math.min(replicatedIndex, this.#storedIndex);",
    "return this.#inherited ? 0 : replicatedIndex;",
  ]),
  bug(
    "close-without-flush",
    "A shutdown does not wait for writes that only the leader acknowledged.",
    ["cluster/store/server/write_batches.ts", "local.timing.recoveryMs", "0"],
  ),
  // After replication
  bug("database-before-replicas", "The database gets changes that an in-sync replica lacks.", [
    WRITER,
    "leader.core.replicator.replicatedIndex",
    "one.replica.log.lastIndex",
  ]),
  // Group commit
  bug("unbounded-transaction", "A transaction takes all changes of a partition.", [
    CORE,
    "if (batch.bytes >= maxBytes) break;",
    "",
  ]),
  // Fencing
  bug("commit-before-fence", "A new leader commits before it has raised the epoch.", [
    CORE,
    "if (!this.isRequired) return replicatedIndex;",
    "if (!this.isRequired || this.#inherited) return replicatedIndex;",
  ]),
  bug("unknown-outcome-committed", "A transaction that failed or was fenced counts as committed.", [
    WRITER,
    "if (applied.includes(one.partition)) {",
    "if (applied) {",
  ]),
  // No live replica
  bug("positions-reused", "A load continues at the stored position.", [
    LOAD,
    "Math.max(this.#header.position + MAX_POSITION_LAG, Math.min(byClock, 2 ** 52))",
    "this.#header.position",
  ]),
  bug("first-page-only", "A load ends after one page.", [
    "cluster/store/database/loader.ts",
    "cursor = page.cursor;",
    "cursor = undefined;",
  ]),
  bug("old-replica-continues", "A replica from before a load is kept.", [
    "cluster/coordination/core/reducer/persistence.ts",
    "storeGeneration: draft.version,",
    "",
  ]),
  bug("entries-skip-load", "`entries()` skips a partition that is being loaded.", [
    "cluster/store/caller/scans.ts",
    " || isLoading())",
    ")",
  ]),
  {
    ...bug(
      "jobs-not-loaded",
      "A load skips the state of jobs and locks, which the database still has.",
      [
        LOAD,
        "entries.apply(key, text, position, expiresAtMs);",
        `if (!key.startsWith('["jobs"]', 1)) entries.apply(key, text, position, expiresAtMs);`,
      ],
    ),
    trips: "twice: ",
  },
  // Deduplication records
  bug("ids-not-loaded", "A load forgets the calls with an id.", [
    LOAD,
    "deduplication.restore(key, record);",
    "continue;",
  ]),
  bug("retries-not-loaded", "A load forgets the requests that running members may retry.", [
    LOAD,
    "of clients) replica",
    "of [] as never[]) replica",
  ]),
  // The database goes back in time
  bug("idle-not-verified", "Only a write notices that the database went back in time.", [
    WRITER,
    "await this.#verify();",
    "",
  ]),
  bug("rewind-not-repaired", "A leader continues from a head that lacks committed writes.", [
    CORE,
    ": 0) < persistedIndex;",
    ": 0) < 0;",
  ]),
  {
    ...bug("old-copy-kept", "The rows of a replaced copy are never deleted.", [
      CORE,
      "hasGarbage: this.#header !== NO_HEADER",
      "hasGarbage: false",
    ]),
    trips: "were not purged",
  },
  {
    ...bug(
      "unwritten-called-lost",
      "A load reports the loss of a partition that was never written.",
      [
        "cluster/store/database/loader.ts",
        " && !unwritten",
        "",
      ],
    ),
    trips: "declared lost",
  },
  bug("close-without-repair", "A shutdown does not write back what the database has just lost.", [
    "cluster/member/shutdown/write_back.ts",
    "while (!signal.aborted &&",
    "while (signal.aborted &&",
  ]),
  // Switching on, and policies
  bug("copy-without-entries", "A full copy omits what was committed before it.", [
    "cluster/store/core/database/staged_copy.ts",
    "batch.addChunk(chunk);",
    "",
  ]),
  bug("safe-before-copy", "A partition counts as persisted before its copy is complete.", [
    "cluster/store/database/database.ts",
    "return isRequired && leader",
    "return leader",
  ]),
  bug("optionless-member-admitted", "A member without the option joins.", [
    "cluster/coordination/core/levels.ts",
    "|| member.persists",
    "|| true",
  ]),
  bug("policy-without-copy", "A change of a store's policy neither writes nor deletes its rows.", [
    CORE,
    "entries.tables.has(namespace)",
    "false",
  ]),
  {
    name: "write-before-policy",
    what: "A handle writes before its policy is committed.",
    patches: [{
      file: "cluster/store/caller/declarations.ts",
      search: "if (this.isInForce) return false;",
      replace: "if (this.isInForce || this.#host.merge) return false;",
    }],
  },
  // Locks and singletons
  bug("ticket-trusted-after-load", "A caller waits on a ticket that the database has lost.", [
    "cluster/services/jobs/engine/lock_client.ts",
    "load = latestLoadOf(context, partition)",
    "load = 0",
  ]),
  bug("singleton-survives-load", "A singleton runs on, although its grant may be lost.", [
    "cluster/services/jobs/engine/grants.ts",
    'hold.grant.kind === "duty"',
    "false",
  ]),
  bug("load-reuses-tokens", "The epoch of a load is below tokens that were issued.", [
    "cluster/coordination/core/versions.ts",
    "if (load === undefined) continue;",
    "continue;",
  ]),
  // Bounds
  bug("stall-not-reported", "Health does not name a database that holds writes back.", [
    "cluster/store/database/health.ts",
    "if (sinceMs > overdueMs) continue;",
    "continue;",
  ]),
];
