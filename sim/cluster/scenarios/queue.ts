import { bug } from "../../planted/cluster.ts";
import { clientQueueBugs } from "../clients/bugs.ts";
import { Clients, hasClients } from "../clients/clients.ts";
import { controlBugs } from "../queue/bugs.ts";
import { ControlsWorkload } from "../queue/controls.ts";
import { QueueWorkload } from "../queue/workload.ts";
import type { Scenario } from "../scenario.ts";
import { assertedQueueBugs } from "../../planted/assertions.ts";

const CORE = "cluster/services/queues/core/partition_queues.ts";
const WORKER = "cluster/services/queues/worker/worker.ts";

/** A queue: no acknowledged task is lost, none is active under two live leases, each key's order is kept, and the controls hold. */
export const scenario: Scenario = {
  workloads(world) {
    const tasks = new QueueWorkload(world), controls = new ControlsWorkload(world);
    if (!hasClients(world)) return [tasks, controls];
    const clients = new Clients(world);
    tasks.runOn(clients.startFaulty());
    return [tasks, controls, clients];
  },
  bugs: [
    bug(
      "call-acknowledged-before-commit",
      "A leader responds to a queue's command before it is committed.",
      [
        "cluster/store/core/leader/executor.ts",
        "done(response, position, epoch), position);",
        "done(response, position, epoch), 0);",
      ],
    ),
    bug(
      "call-executed-twice",
      "A command that is retried at a new leader is executed again.",
      [
        "cluster/store/core/leader/executor.ts",
        "if (!this.#tail.isFirstSeen(request) &&",
        'if (type !== "call" && !this.#tail.isFirstSeen(request) &&',
      ],
    ),
    bug(
      "claims-forgotten",
      "A new leader treats active tasks as waiting.",
      [
        "cluster/services/queues/core/load.ts",
        'if (state.claim !== undefined) task.status = "active";',
        'if (state.claim !== undefined) task.status = "waiting";',
      ],
    ),
    bug(
      "order-forgotten",
      "A new leader restarts sequence numbers at 0, which reorders a key's tasks.",
      ["cluster/services/queues/core/load.ts", "Math.max(queues.lastSequence, task.sequence)", "0"],
    ),
    bug(
      "adds-overtake",
      "The adds of one key are sent concurrently, so retries can reorder them.",
      [
        "cluster/services/queues/caller/operations.ts",
        "{ signal, stats, isOrdered }",
        "{ signal, stats }",
      ],
    ),
    bug(
      "tokens-forgotten",
      "A new leader counts tokens from its epoch.",
      [CORE, "Number(read(LAST_TOKEN))", "0"],
    ),
    bug(
      "stale-report-accepted",
      "A report counts for whichever attempt is active.",
      [CORE, "tokenOf(task.claim) !== token", "false"],
    ),
    bug(
      "crash-completes-task",
      "The tasks of a session that has ended are deleted.",
      [CORE, "this.#backOff(index, task, backoffMs, step, next);", "this.#delete(index, task);"],
    ),
    bug(
      "live-session-recovered",
      "A leader takes tasks from members that still hold their lease.",
      [
        "cluster/services/queues/engine/recovery.ts",
        'session)) return "live";',
        'session)) return "exited";',
      ],
    ),
    bug(
      "running-claim-disowned",
      "A member tells a new leader that its running tasks have ended.",
      ["cluster/services/queues/engine/workers.ts", "of worker.running)", "of [] as never[])"],
    ),
    bug(
      "ended-session-kept",
      "A leader does not notice that a worker's session has ended.",
      [
        "cluster/services/queues/engine/recovery.ts",
        "!hasSessionEnded(this.#context.state, session)",
        "true",
      ],
    ),
    bug(
      "handler-not-aborted",
      "A task is not aborted when its member's lease ends.",
      [
        "cluster/services/queues/worker/lease_keeper.ts",
        "for (const [attempt] of live) attempt.abort(leaseExpired());",
        "",
      ],
    ),
    bug(
      "aborted-task-completes",
      "A handler that returns after its signal aborted has succeeded.",
      [
        "cluster/services/queues/worker/attempt.ts",
        "if (this.abortReason !== undefined) throw this.abortReason;",
        "",
      ],
    ),
    bug(
      "failure-not-counted",
      "A failure on a member that is not closing returns the task without counting the attempt.",
      [
        WORKER,
        "if (this.#isShuttingDown ||",
        "if ((number === 1 && token % 2 === 0) || this.#isShuttingDown ||",
      ],
    ),
    bug(
      "failure-taken-for-crash",
      "A last attempt is repeated although its failure was reported.",
      [
        CORE,
        "this.#fail(index, task, error, step, details, isFinalReport(report));",
        "(task.attempt === 2 ? this.#crash : this.#fail).call(this, index, task, error, step, details, isFinalReport(report));",
      ],
    ),
    bug(
      "backlog-forgotten",
      "A worker forgets the backlog that remains after a claim.",
      [WORKER, "this.#backlogs.add(partition, remaining);", ""],
    ),
    ...controlBugs,
    ...clientQueueBugs,
    ...assertedQueueBugs,
  ],
};
