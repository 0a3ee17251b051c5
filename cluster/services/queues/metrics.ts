/**
 * The metrics of queues. A task is reported by the leader of its partition, an add or an attempt by
 * the member that made it. Ids, keys and error texts are never labels.
 *
 * @module
 */
import type { ServiceContext } from "../../member/service.ts";
import type { QueueCounters } from "./caller/counters.ts";
import { NamedCounters } from "../../../kit/pure/named_counters.ts";
import type { Sample } from "../../../metrics/_pulled.ts";
import { type LocalQueue, localQueues, usedQueues } from "./inventory.ts";
import type { Labelled, MetricTables } from "../../member/monitoring/metrics/metric_tables.ts";

const STATES = ["waiting", "delayed", "active", "failed"] as const;

export function queueMetrics(context: ServiceContext): MetricTables {
  /** Remembers the labels in use, so that they are bounded over time, and an empty queue reports 0. */
  const labels = new NamedCounters(() => ({}));
  const led = (): Labelled<readonly LocalQueue[]> => {
    const queues = localQueues(context);
    const groups = Map.groupBy(queues, ({ name }) => labels.of(name));
    labels.expire(context.clock.now(), (label) => groups.has(label));
    return [...labels.all].map(([queue, group]) => [{ queue }, groups.get(group) ?? []]);
  };
  const sum = (queues: readonly LocalQueue[], field: typeof STATES[number] | "bytes") =>
    queues.reduce((total, queue) => total + queue[field], 0);
  const used = (): Labelled<QueueCounters> =>
    [...usedQueues(context)].map(([queue, counters]) => [{ queue }, counters]);
  return {
    gauges: {
      queue_tasks: [
        "Tasks of a queue in the partitions that this member leads",
        () =>
          led().flatMap(([labels, queues]) =>
            STATES.map((state): Sample => [{ ...labels, state }, sum(queues, state)])
          ),
      ],
      queue_bytes: [
        "The size of those tasks",
        () => led().map(([labels, queues]) => [labels, sum(queues, "bytes")]),
      ],
      queue_oldest_ready_age_seconds: [
        "For how long the oldest of them has been ready to run; 0 if none is",
        () =>
          led().map(([labels, queues]) => [
            labels,
            queues.reduce((ms, one) => Math.max(ms, one.oldestReadyAgeMs ?? 0), 0) / 1_000,
          ]),
      ],
      queue_workers: [
        "Workers of a queue on this member",
        () => used().map(([labels, { workers }]) => [labels, workers]),
      ],
    },
    counters: {
      queue_adds_total: [
        "Calls on this member that add a task",
        () => used().map(([labels, { adds }]) => [labels, adds.count]),
      ],
      queue_add_failures_total: [
        "Calls that add a task and failed with a ClusterError",
        () =>
          used().flatMap(([labels, { adds }]) =>
            [...adds.failures].map(([reason, count]): Sample => [{ ...labels, reason }, count])
          ),
      ],
      queue_attempts_total: [
        "Attempts that have ended on this member",
        () =>
          used().flatMap(([labels, { attempts }]) =>
            Object.entries(attempts).map(([outcome, n]): Sample => [{ ...labels, outcome }, n])
          ),
      ],
    },
    histograms: {
      queue_attempt_duration_seconds: [
        "How long those attempts took",
        () => used().map(([labels, { durations }]) => [labels, durations]),
      ],
    },
  };
}
