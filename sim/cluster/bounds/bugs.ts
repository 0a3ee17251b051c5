import { bug, type ClusterBug } from "../../planted/cluster.ts";

const CORE = "cluster/services/bullmq/core";

function tripping(trips: string, ...planted: Parameters<typeof bug>): ClusterBug {
  return { ...bug(...planted), trips };
}

/** At least one bug for each bound. */
export const boundsBugs: readonly ClusterBug[] = [
  tripping("took a step", "step-counts-only-jobs", "Due jobs are promoted whatever their size.", [
    `${CORE}/transaction.ts`,
    "< MAX_VISITS && this.hasRoom",
    "< MAX_VISITS",
  ]),
  tripping("flow was accepted", "change-size-unchecked", "A change of any size is appended.", [
    "cluster/store/core/leader/executor.ts",
    "fitsMessage(outcome, this.#options.limits.maxChangeBytes)",
    "true",
  ]),
  tripping("a small", "errors-kept-in-full", "A full member stores the whole errors of jobs.", [
    `${CORE}/memory.ts`,
    "return !memory.isFull(queue) ? undefined",
    "return memory ? undefined",
  ]),
  tripping("outgrown", "results-kept-in-full", "Results are stored at any usage.", [
    `${CORE}/memory.ts`,
    "grows && isExhausted(memory) ? NOT_STORED : json",
    "json",
  ]),
  tripping("a small bullmq", "queues-count-as-one", "A large queue of BullMQ blocks the others.", [
    "cluster/services/bullmq/engine/memory.ts",
    "bullmq.isCrowded || bullmq.large.includes(queue)",
    "true",
  ]),
  tripping("events have filled", "events-unbounded", "Only the number of events is bounded.", [
    `${CORE}/event_budget.ts`,
    "return eventShare * budgetBytes",
    "return Infinity * budgetBytes",
  ]),
  tripping("retention has not run", "retention-needs-finish", "Claims apply no retention.", [
    `${CORE}/full_claims.ts`,
    "now.memory.share < THRESHOLDS.full ||",
    "true ||",
  ]),
  tripping("clean-up has not run", "schedulers-wait", "Schedulers wait on a full member.", [
    `${CORE}/transitions.ts`,
    "if (score > nowMs) return;",
    'if (score > nowMs) return; if (transaction.now.memory.share >= 1 && id.startsWith("repeat:")) continue;',
  ]),
  tripping("cannot be restored", "large-frame-refused", "A reader refuses frames above 16 MiB.", [
    "cluster/member/backup/format.ts",
    "isSmall ? SMALL_FRAME_BYTES : maxFrameBytes",
    "SMALL_FRAME_BYTES",
  ]),
  tripping("is not ready", "repairs-stop-early", "Repairs wait at 150 % of the budget.", [
    "cluster/store/memory/budget.ts",
    "totalBytes <= this.processLimitBytes() * REPAIR_LIMIT_SHARE",
    "false",
  ]),
  tripping("result was dropped", "results-dropped-early", "Results are replaced from 100 % on.", [
    `${CORE}/memory.ts`,
    "grows && isExhausted(memory)",
    "grows && memory.share >= 1",
  ]),
  tripping("160 MiB", "batch-fails-whole", "An oversized command fails its whole batch.", [
    `${CORE}/partition.ts`,
    "Array<CommandResponse>(commands).fill(null)",
    "Array<CommandResponse>(commands).fill(TOO_LARGE)",
  ]),
];
