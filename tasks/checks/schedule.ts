/**
 * Decides which job starts next. Real-time jobs overlap for as long as they leave processor time
 * unused, and computation fills the rest at a lower priority.
 *
 * @module
 */
import type { Job, Lane } from "./job.ts";

/** Below this processor utilization, one more real-time job may start. */
const LOW_UTILIZATION = 0.65;
/** Above this one, a real-time job that ends is not replaced. */
const HIGH_UTILIZATION = 0.85;

export interface Schedule {
  /** In order of preference. */
  readonly waiting: readonly Job[];
  readonly running: readonly Job[];
  readonly cores: number;
  /** The current limit on concurrent real-time jobs. */
  readonly slots: number;
}

/** Returns a waiting job that may start now. */
export function nextJob({ waiting, running, cores, slots }: Schedule): Job | undefined {
  const unfinished = new Set([...waiting, ...running].map(({ name }) => name));
  const ready = waiting.filter(({ after = "" }) => !unfinished.has(after));
  const first = (lane: Lane): Job | undefined => ready.find((job) => job.lane === lane);
  const count = (lane: Lane): number => running.filter((job) => job.lane === lane).length;

  if (first("background") && count("background") < cores) return first("background");
  if (count("exclusive") > 0) return undefined;
  if (first("exclusive")) {
    return count("realtime") + count("compute") === 0 ? first("exclusive") : undefined;
  }
  if (first("realtime") && count("realtime") < slots) {
    // Jobs outside the namespaces share their ports.
    const isHostTaken = running.some(({ online, lane }) => online && lane === "realtime");
    const job = ready.find(({ lane, online }) => lane === "realtime" && !(online && isHostTaken));
    if (job !== undefined) return job;
  }
  return first("realtime") === undefined && count("compute") < cores ? first("compute") : undefined;
}

/** Adapts the limit on real-time jobs to their share of all processor time, from 0 to 1. */
export function nextSlots(schedule: Schedule, utilization: number, maxSlots: number): number {
  const used = schedule.running.filter(({ lane }) => lane === "realtime").length;
  const change = utilization < LOW_UTILIZATION ? 1 : utilization > HIGH_UTILIZATION ? -1 : 0;
  return Math.min(maxSlots, Math.max(schedule.cores, used + change));
}
