import type { ClusterBug } from "../../planted/cluster.ts";
import { LastingFaults } from "../lasting_faults.ts";
import type { Scenario } from "../scenario.ts";
import { StoreCallers } from "../store/clients.ts";

const QUARANTINES = "cluster/coordination/core/health/quarantines.ts";

function bug(
  name: string,
  what: string,
  trips: string,
  [file, search, replace]: readonly [string, string, string],
): ClusterBug {
  return { name, what, trips, patches: [{ file, search, replace }] };
}

const bugs: readonly ClusterBug[] = [
  bug("link-not-reported", "Members do not report unreachable peers.", "no progress", [
    "cluster/coordination/controller/renewal.ts",
    "unreachable.length > 0 &&",
    "false &&",
  ]),
  bug("both-ends-quarantined", "Both ends of a broken link are quarantined.", "unready", [
    QUARANTINES,
    "if (!isConfirmed || from.quarantine !== undefined || to.quarantine !== undefined) continue;",
    "if (!isConfirmed || to.quarantine !== undefined) continue;",
  ]),
  bug("quarantined-stays-ready", "A quarantined member stays ready.", "no progress", [
    "cluster/member/monitoring/health.ts",
    '["is quarantined"]',
    "[]",
  ]),
  bug("quarantine-never-ends", "A quarantine outlasts its cause.", "quarantined", [
    QUARANTINES,
    "else if (isOutdated || nowMs >= untilMs)",
    "else if (isOutdated)",
  ]),
  bug("no-detour", "A sole replica can only move over the broken link.", "no progress", [
    "cluster/coordination/core/replicas/detours.ts",
    "reachable.length === 0 ||",
    "true ||",
  ]),
  bug("no-backoff", "A member in a crash loop gets partitions at once.", "no progress", [
    QUARANTINES,
    "const CRASH_LOOP_FAILURES = 3;",
    "const CRASH_LOOP_FAILURES = 300;",
  ]),
  bug("stalls-not-shared", "Only the blocked member itself reports its stalls.", "lacks", [
    "cluster/coordination/peer_monitor.ts",
    "version: this.#own.version + 1",
    "version: this.#own.version",
  ]),
  bug("reads-wait-for-commit", "A new leader serves no read before it commits.", "no progress", [
    "cluster/store/core/leader/executor.ts",
    "if (isCertain && committed.expiresAtMs > now.expiryMs) this.#respond(caller, committed, 0);",
    "if (isCertain && committed.expiresAtMs > now.expiryMs) this.#respond(caller, committed, this.#readyIndex);",
  ]),
  bug("reads-uncommitted", "A read shows a change that is not committed.", "takes effect", [
    "cluster/store/core/leader/executor.ts",
    "this.#respondToRead(caller, value, this.#tail.pendingIndex(key));",
    "this.#respondToRead(caller, value, 0);",
  ]),
  bug("load-waits-for-commit", "A new leader loads no list before it commits.", "no progress", [
    "cluster/services/collections/engine/serve.ts",
    "loadsUncommitted: true,",
    "",
  ]),
  bug("lists-wait-for-others", "A list's read waits for the calls of all keys.", "no progress", [
    "cluster/services/collections/engine/serve.ts",
    "dependencies: core,",
    "",
  ]),
  bug("items-read-uncommitted", "A large list's read shows uncommitted items.", "takes effect", [
    "cluster/services/collections/core/partition.ts",
    "this.#bodies.get(key)?.lastChangeIndex ?? 0",
    "0",
  ]),
];

/** Clients of a store, first under random faults, then under a partial failure that lasts. */
export const scenario: Scenario = {
  workloads: (world) => [new LastingFaults(world), new StoreCallers(world)],
  bugs,
};
