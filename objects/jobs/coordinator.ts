import type { Cluster } from "../../cluster/cluster.ts";
import { misuse } from "../../kit/pure/options.ts";
import { askAbout, assertName, enter } from "./access.ts";
import { PATIENCE_MS } from "../../jobs/messages.ts";

/** What node-cron asks before each run of a task that is `distributed`. */
export interface RunCoordinator {
  /**
   * Says yes to the first call for a key in the cluster, and no to all others for at least `ttlMs` milliseconds.
   *
   * @throws {ClusterError} `noMajority` when no leader answered within `ttlMs` (at least 1 s, at most 30 s), `full`. node-cron then skips the run.
   * @throws {TypeError | RangeError} When the key has not 1 to 512 characters, or `ttlMs` is not above 0.
   */
  shouldRun(key: string, ttlMs: number): Promise<boolean>;
}

const ACTION = "claim a run";
const LEAST_PATIENCE_MS = 1_000;

/**
 * For node-cron 4: `schedule(…, { name, distributed: true, runCoordinator: coordinator(cluster) })` runs each job on one member.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { coordinator } from "@ck/cluster/objects";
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
  const { running } = enter(cluster, ACTION);
  return Object.freeze({
    async shouldRun(name: string, ttlMs: number): Promise<boolean> {
      assertName(ACTION, name);
      if (!(Number.isFinite(ttlMs) && ttlMs > 0)) {
        throw new RangeError(misuse(ACTION, "'ttlMs' must be a number above 0", ttlMs));
      }
      // Who asks for longer could find the claim of another member gone.
      const patienceMs = Math.min(PATIENCE_MS, Math.max(LEAST_PATIENCE_MS, ttlMs));
      const by = running(ACTION).requests.uniqueName();
      return await askAbout<boolean>(cluster, ACTION, { type: "claim", name, ttlMs, by }, {
        patienceMs,
      });
    },
  });
}
