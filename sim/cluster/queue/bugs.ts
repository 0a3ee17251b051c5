import { bug, type ClusterBug } from "../../planted/cluster.ts";

const CORE = "cluster/services/queues/core/partition_queues.ts";
const INDEX = "cluster/services/queues/core/task_index.ts";
const LOAD = "cluster/services/queues/core/load.ts";

/** The bugs that the trials of the controls must find. */
export const controlBugs: readonly ClusterBug[] = [
  bug("key-concurrency-exceeded", "A key with a concurrency above 1 runs one task too many.", [
    INDEX,
    "line.candidate(concurrency)",
    "line.candidate(concurrency > 1 ? concurrency + 1 : 1)",
  ]),
  bug("carried-reports-ignored", "A leader ignores the reports that a claim carries.", [
    CORE,
    "command.reports ?? []",
    "[]",
  ]),
  bug("key-keeps-its-turn", "The key with the oldest task always goes first.", [
    "cluster/services/queues/core/ready_tasks.ts",
    "++this.#lastRank",
    "task.sequence",
  ]),
  bug("rate-forgotten", "The stored claims of a rate-limited key are not read.", [
    INDEX,
    'this.#read(rateKey(this.queue, line.key)) ?? "[]"',
    '"[]"',
  ]),
  bug("key-stays-throttled", "A key is not freed when its window has passed.", [
    INDEX,
    "this.#throttled.add(line);",
    "line.throttledUntilMs = undefined;",
  ]),
  bug("priority-forgotten", "A new leader gives all tasks the default priority.", [
    LOAD,
    "addedMs + delayMs, priority)",
    "addedMs + delayMs, 0)",
  ]),
  bug("replacement-forgotten", "A new leader does not know that an active task must run again.", [
    LOAD,
    "state.isReplaced === true",
    "false",
  ]),
  bug("duplicate-not-refused", 'An add with `onDuplicate: "error"` is ignored.', [
    CORE,
    'return onDuplicate && "duplicate";',
    "return;",
  ]),
  bug("pause-resolves-early", "A pause or a policy is acknowledged before the leaders have it.", [
    "cluster/services/queues/caller/policies.ts",
    "await appliedByLeaders(context, signal);",
    "",
  ]),
  bug("policy-ends-pause", "A change of the policy resumes a paused queue.", [
    "cluster/coordination/core/reducer/queues.ts",
    "paused = before?.paused",
    "paused = false",
  ]),
  bug("result-expires-at-once", "A result is stored without its retention.", [
    CORE,
    "step.wallMs + keepResultMs",
    "step.wallMs",
  ]),
  bug("failure-details-dropped", "A failed task keeps only the summary of its error.", [
    CORE,
    "fits ? details : undefined",
    "undefined",
  ]),
  bug("failed-tasks-never-expire", "A leader sets no timer for the retention of failed tasks.", [
    "cluster/services/queues/engine/leader.ts",
    "expiring.has(queue) ? Infinity : index.nextExpiryMs",
    "Infinity",
  ]),
  bug("batch-mixes-priorities", "A batch gives all its tasks the priority of the first.", [
    "cluster/services/queues/caller/add_batches.ts",
    " && first.priority === add.priority",
    "",
  ]),
  bug("call-order-unchecked", "A leader appends a pipelined add before its predecessor.", [
    "cluster/store/core/leader/executor.ts",
    "!this.#order.isNext(stamp)",
    'type !== "call" && !this.#order.isNext(stamp)',
  ]),
  bug("keyed-batch-overtakes", "A batch of one key does not wait for earlier adds.", [
    "cluster/services/queues/caller/add_batches.ts",
    "isOrdered: key !== undefined",
    "isOrdered: false",
  ]),
  bug("unordered-forgotten", "A key is ordered, whatever the policy says.", [
    INDEX,
    "this.policy.ordered ?? true",
    "true",
  ]),
  bug("suspicion-forgotten", "A new leader does not know which tasks were in a crash.", [
    LOAD,
    "task.suspicion = state.suspicion;",
    "",
  ]),
  bug("max-bytes-ignored", "A queue grows beyond its `maxBytes`.", [
    CORE,
    "isAtMaxBytes(index, step) && this.grows(command)",
    "false",
  ]),
];
