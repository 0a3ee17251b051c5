import { bug } from "../../planted/cluster.ts";
import { Clients } from "../clients/clients.ts";
import type { Scenario } from "../scenario.ts";
import { WorkersWorkload } from "../workers/workload.ts";
import { assertedWorkerBugs } from "../../planted/assertions.ts";

const EXPIRY = "cluster/services/queues/core/claim_expiry.ts";
const LEASES = "cluster/services/queues/core/claim_leases.ts";
const RECOVERY = "cluster/services/queues/engine/recovery.ts";

/** Queue workers on members and clients: a silent one keeps its tasks, and a running one aborts before it loses them. */
export const scenario: Scenario = {
  workloads(world) {
    const clients = new Clients(world);
    return [clients, new WorkersWorkload(clients)];
  },
  bugs: [
    ...assertedWorkerBugs,
    bug(
      "silence-taken-for-exit",
      "A member's claims end with its session, although its connections are open.",
      [RECOVERY, '? "exited" : "silent"', '? "exited" : "exited"'],
    ),
    bug(
      "exit-taken-for-silence",
      "A member that has crashed keeps its claims for stalledAfterMs.",
      [RECOVERY, '? "exited" : "silent"', '? "silent" : "silent"'],
    ),
    bug(
      "blocked-worker-aborts",
      "A member whose lease has expired aborts its tasks without trying to confirm them.",
      [
        LEASES,
        "return cover > 0 ? cover",
        "return cover > 0 || !this.#isClient ? cover",
      ],
    ),
    bug("suspects-run-together", "A worker claims suspects like other tasks.", [
      "cluster/services/queues/core/task.ts",
      'this.suspicion !== undefined && this.suspicion !== "noted"',
      "false",
    ]),
    bug("last-attempt-not-alone", "A process claims other tasks around a suspect's last attempt.", [
      "cluster/services/queues/core/isolation.ts",
      "return hold.hasDelayed = true;",
      "return false;",
    ]),
    bug("claim-renewal-ignored", "A leader confirms a renewal without extending the lease.", [
      EXPIRY,
      "this.#silentSinceMs.delete(claim);",
      "",
    ]),
    bug("claim-never-expires", "A leader restarts a lease at each check.", [
      EXPIRY,
      " && !this.#silentSinceMs.has(claim)",
      "",
    ]),
    bug("worker-outlasts-claim", "A worker aborts later than its leader reassigns.", [
      LEASES,
      "usableMs(lease.lengthMs)",
      "lease.lengthMs * 1.5",
    ]),
    bug("worker-ignores-suspend", "A worker measures its leases on the monotonic clock only.", [
      "cluster/services/queues/worker/lease_keeper.ts",
      "this.#host.wallMs()",
      "this.#host.clock.now()",
    ]),
    bug("renewed-claims-recovered", "One expired claim ends all claims of its worker.", [
      "cluster/services/queues/core/partition_queues.ts",
      "step.isAbandoned?.(claim!) ?? true",
      "true",
    ]),
    bug("lost-claim-kept", "A worker does not cancel a claim whose response was lost.", [
      "cluster/services/queues/worker/worker.ts",
      "this.#reports.cancel(partition, claimant, leaseMs).catch(host.fail);",
      "",
    ]),
  ],
};
