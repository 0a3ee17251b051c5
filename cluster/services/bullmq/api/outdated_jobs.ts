/**
 * Finds the copied jobs that have since changed on Redis. It changes none, as the cluster's own
 * producers may rely on them by now.
 *
 * @module
 */
import type { Queue } from "bullmq";
import type { CopiedJob } from "../core/copies.ts";
import type { Backend } from "./backend.ts";

/** Jobs advance in this order, so running workers do not move one behind the scan. */
const UNFINISHED = ["delayed", "prioritized", "waiting", "active"] as const;

const REASONS = {
  removed: "it is no longer on Redis: remove it here",
  ran: "a worker has taken it on Redis: remove it here, or it runs twice",
  changed: "it was rescheduled, edited or replaced on Redis: do the same here",
  scheduler: "its scheduler has changed on Redis: upsert or remove the scheduler here",
} as const;

/**
 * @param checksums Those of the jobs that wait on Redis, by id.
 * @returns The cause and remedy for each outdated job, by id.
 */
export async function findOutdated(
  redis: Queue,
  target: Backend,
  checksums: ReadonlyMap<string, number>,
  signal: AbortSignal | undefined,
): Promise<Map<string, string>> {
  async function causeOf(job: CopiedJob): Promise<keyof typeof REASONS | undefined> {
    if (checksums.get(job.id) === job.checksum) return undefined;
    if (job.isScheduled) return "scheduler";
    if (checksums.has(job.id)) return "changed";
    // A listing of Redis can miss a job while producers change the queue.
    const state = await redis.getJobState(job.id);
    if (state === "unknown") return "removed";
    return ["active", "completed", "failed"].includes(state) ? "ran" : undefined;
  }

  const outdated = new Map<string, string>();
  for (const state of UNFINISHED) {
    for await (const jobs of target.copiedJobs(state)) {
      signal?.throwIfAborted();
      for (const [i, cause] of (await Promise.all(jobs.map(causeOf))).entries()) {
        if (cause !== undefined) outdated.set(jobs[i]!.id, REASONS[cause]);
      }
    }
  }
  return outdated;
}
