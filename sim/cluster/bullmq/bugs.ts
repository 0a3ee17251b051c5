import { bug, type ClusterBug } from "../../planted/cluster.ts";

const CHANNEL = "cluster/services/bullmq/api/channel.ts";
const TRANSITIONS = "cluster/services/bullmq/core/transitions.ts";

function tripping(trips: string, ...planted: Parameters<typeof bug>): ClusterBug {
  return { ...bug(...planted), trips };
}

/** At least one bug for each guarantee of BullMQ's backend. */
export const bullmqBugs: readonly ClusterBug[] = [
  tripping("was lost", "batch-acknowledged-early", "A leader responds before the commit.", [
    "cluster/store/core/leader/executor.ts",
    "done(response, position, epoch), position);",
    "done(response, position, epoch), 0);",
  ]),
  tripping("exists in part", "refused-flow-kept", "The jobs before a refused one are added.", [
    "cluster/services/bullmq/core/add.ts",
    "return { refusal, position };",
    "return nodes.slice(0, position).map((one) => addJob(transaction.queue(one.queue), one.job)), { refusal, position };",
  ]),
  tripping("was added twice", "retry-has-new-id", "A batch is repeated under a new id.", [
    CHANNEL,
    "!isOpen || unsettled.length === 0",
    "true",
  ]),
  tripping("overtook", "batch-reversed", "A batch has its commands in reverse order.", [
    CHANNEL,
    "batch.push(pending);",
    "batch.unshift(pending);",
  ]),
  tripping("was completed twice", "lock-unchecked", "A worker finishes a job without its lock.", [
    TRANSITIONS,
    "const holder = holderOf(job);",
    "const holder = holderOf(job); if (token) return undefined;",
  ]),
  tripping("before it expired", "locks-forgotten", "A new leader treats all locks as expired.", [
    TRANSITIONS,
    "?? lock[1]",
    "?? 0",
  ]),
  tripping("in a failover", "locks-age-in-stall", "Locks age while a commit is stalled.", [
    "cluster/services/bullmq/engine/lock_clock.ts",
    "STALL_MS = 250",
    "STALL_MS = 1e9",
  ]),
  tripping("was not committed", "events-before-commit", "Listeners get uncommitted events.", [
    "cluster/services/bullmq/engine/leader.ts",
    "!Array.isArray(wakeup)",
    "true",
  ]),
  tripping("missed", "event-ids-fall", "A new leader takes event ids from its clock alone.", [
    "cluster/services/bullmq/core/partition.ts",
    "Math.max(this.lastEventMs, entry.score)",
    "0",
  ]),
  tripping("began after", "listener-starts-late", "A retry moves a listener's start.", [
    CHANNEL,
    "takesWrites = false",
    "takesWrites = true",
  ]),
];
