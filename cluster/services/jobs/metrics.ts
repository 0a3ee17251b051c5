/**
 * The metrics of jobs and locks. A job is reported by the leader of its partition, from its
 * replicated record, so its counts survive failovers and restarts. Lock names are never labels.
 *
 * @module
 */
import type { ServiceContext } from "../../member/service.ts";
import type { JobProgress } from "./core/stats.ts";
import { jobMetricsOf } from "./engine/job_metrics.ts";
import { NamedCounters } from "../../../kit/pure/named_counters.ts";
import type { Sample } from "../../../metrics/_pulled.ts";
import type { MetricTables } from "../../member/monitoring/metrics/metric_tables.ts";

const OUTCOMES = ["done", "failed", "lost", "missed", "skipped"] as const;

export function jobMetrics(context: ServiceContext): MetricTables {
  const metrics = jobMetricsOf(context);
  /** Remembers the labels in use, so that they are bounded over time too. */
  const labels = new NamedCounters(() => ({}));
  const byJob = (read: (jobs: readonly JobProgress[]) => number): Sample[] => {
    const jobs = [...metrics.schedulers].flatMap((progress) => progress());
    const groups = Map.groupBy(jobs, ({ name }) => labels.of(name));
    labels.expire(context.clock.now(), (label) => groups.has(label));
    return [...labels.all].flatMap(([name, group]) =>
      groups.has(group) ? [[{ name }, read(groups.get(group)!)]] : []
    );
  };
  const sum = (read: (job: JobProgress) => number) =>
    byJob((jobs) => jobs.reduce((sum, job) => sum + read(job), 0));
  const seconds = (pick: typeof Math.max, field: "doneMs" | "overdueMs") =>
    byJob((jobs) => jobs.map((job) => job[field]).reduce((a, b) => pick(a, b)) / 1_000);
  return {
    gauges: {
      job_running: [
        "Whether a run of a job is in progress",
        () => sum(({ stats }) => stats.running),
      ],
      job_last_success_timestamp_seconds: [
        "When a run of a job last returned; 0 if none has",
        () => seconds(Math.min, "doneMs"),
      ],
      job_overdue_seconds: [
        "For how long a run of a job has been due without starting",
        () => seconds(Math.max, "overdueMs"),
      ],
      lock_waiters: ["Calls on this member that wait for a lock", () => metrics.lockWaiters],
      lock_longest_wait_seconds: [
        "For how long the oldest of them has waited",
        () => metrics.longestLockWaitMs / 1_000,
      ],
    },
    counters: {
      job_runs_total: [
        "Planned runs of a job in the whole cluster",
        () =>
          OUTCOMES.flatMap((outcome) =>
            sum(({ stats }) => stats[outcome])
              .map(([labels, count]): Sample => [{ ...labels, outcome }, count])
          ),
      ],
    },
    histograms: {
      lock_wait_duration_seconds: [
        "How long calls on this member waited for a lock",
        () => [[{}, metrics.lockWaits]],
      ],
    },
  };
}
