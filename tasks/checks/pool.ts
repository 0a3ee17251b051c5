import { availableParallelism, cpus } from "node:os";
import type { Job } from "./job.ts";
import { nextJob, nextSlots } from "./schedule.ts";

/** Long enough for a new job's processes to start and show their load. */
const SAMPLE_INTERVAL_MS = 1_500;

/** Runs all jobs in the order that the schedule allows, with at most `maxSlots` in real time. */
export async function runAll(
  jobs: readonly Job[],
  maxSlots: number,
  run: (job: Job) => Promise<void>,
): Promise<void> {
  const cores = availableParallelism();
  const schedule = { waiting: jobs, running: [] as Job[], cores, slots: Math.min(cores, maxSlots) };
  const { promise, resolve, reject } = Promise.withResolvers<void>();

  function startJobs(): void {
    const job = nextJob(schedule);
    if (job === undefined) return schedule.running.length === 0 ? resolve() : undefined;
    schedule.waiting = schedule.waiting.filter((one) => one !== job);
    schedule.running.push(job);
    run(job).then(() => {
      schedule.running = schedule.running.filter((one) => one !== job);
      startJobs();
    }, reject);
    startJobs();
  }

  let last = processorTime();
  const timer = setInterval(() => {
    const now = processorTime();
    const utilization = (now.usedMs - last.usedMs) / (now.totalMs - last.totalMs);
    schedule.slots = nextSlots(schedule, utilization, maxSlots);
    last = now;
    startJobs();
  }, SAMPLE_INTERVAL_MS);
  startJobs();
  await promise.finally(() => clearInterval(timer));
  if (schedule.waiting.length > 0) throw new Error("Cannot run jobs that wait for each other");
}

/** Time at a lowered priority counts as unused. */
function processorTime(): { usedMs: number; totalMs: number } {
  let [usedMs, totalMs] = [0, 0];
  for (const { times: { user, sys, irq, nice, idle } } of cpus()) {
    usedMs += user + sys + irq;
    totalMs += user + sys + irq + nice + idle;
  }
  return { usedMs, totalMs };
}
