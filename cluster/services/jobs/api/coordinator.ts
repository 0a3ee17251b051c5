import type { Cluster } from "../../../cluster.ts";
import { CALL_TIMEOUT_MS } from "../../../coordination/core/timing.ts";
import { assertName } from "../core/names.ts";
import { consensusInternals, requestLeaderOf } from "./access.ts";
import { assertRange } from "../../../../kit/pure/arguments.ts";
import { assertNoOptions } from "../../../../kit/pure/arguments.ts";

/** What node-cron asks before each run of a task that is `distributed`. */
export interface RunCoordinator {
  /**
   * Resolves to `true` for the first call with a key in the cluster, and to `false` for all others for at least `ttlMs` milliseconds.
   *
   * @throws {ClusterError} `noMajority` when no leader answered within `ttlMs` (at least 1 s, at most 30 s), `full`. node-cron then skips the run.
   * @throws {TypeError | RangeError} When the key does not have 1 to 512 characters, or `ttlMs` is not above 0.
   */
  shouldRun(key: string, ttlMs: number): Promise<boolean>;
}

const ACTION = "claim a run";
const MIN_TIMEOUT_MS = 1_000;

/**
 * For node-cron 4: `schedule(…, { name, distributed: true, runCoordinator: coordinator(cluster) })` runs each job on one member.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { coordinator } from "@ck/cluster/jobs";
 * import { assertEquals } from "@std/assert";
 *
 * const coordination = memory();
 * await using cluster = await Cluster.join({ coordination });
 * const runs = coordinator(cluster);
 *
 * assertEquals(await runs.shouldRun("report:monday", 30_000), true);
 * assertEquals(await runs.shouldRun("report:monday", 30_000), false);
 * ```
 *
 * @throws {ClusterError} `noAgreement` with `gossip()`.
 */
export function coordinator(cluster: Cluster): RunCoordinator {
  assertNoOptions("create a coordinator", arguments[1]);
  const { running, early } = consensusInternals(cluster, ACTION);
  return Object.freeze({
    async shouldRun(name: string, ttlMs: number): Promise<boolean> {
      assertName(ACTION, name);
      assertRange(ACTION, "ttlMs", ttlMs, { type: "finite number", above: 0 });
      // A call that retried for longer could arrive after another member's claim has expired.
      const timeoutMs = Math.min(CALL_TIMEOUT_MS, Math.max(MIN_TIMEOUT_MS, ttlMs));
      if (early.isHolding) await early.hold(() => {});
      const by = running(ACTION).uniqueName();
      return await requestLeaderOf<boolean>(
        cluster,
        ACTION,
        { type: "claim", name, ttlMs, by },
        { timeoutMs },
      );
    },
  });
}
