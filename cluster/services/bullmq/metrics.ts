/**
 * The metrics of BullMQ's queues. Each is reported by the leader of its partition.
 *
 * @module
 */
import { BULLMQ_STATES, type BullmqQueueCounts } from "../../../dashboard/core/bullmq_status.ts";
import { NamedCounters } from "../../../kit/pure/named_counters.ts";
import type { Sample } from "../../../metrics/_pulled.ts";
import type { ServiceContext } from "../../member/service.ts";
import { BULLMQ_NAMESPACE } from "../../store/core/keys.ts";
import type { Labelled, MetricTables } from "../../member/monitoring/metrics/metric_tables.ts";
import { BULLMQ_SERVICE } from "./engine/method.ts";

type Queues = readonly BullmqQueueCounts[];

export function bullmqMetrics(context: ServiceContext): MetricTables {
  /** Remembers the labels in use, so that they are bounded over time, and a former leader reports 0. */
  const labels = new NamedCounters(() => ({}));
  const led = (): Labelled<Queues> => {
    const queues = context.components.find(BULLMQ_SERVICE)?.queues ?? [];
    const groups = Map.groupBy(queues, ({ name }) => labels.of(name));
    labels.expire(context.clock.now(), (label) => groups.has(label));
    return [...labels.all].map(([queue, group]) => [{ queue }, groups.get(group) ?? []]);
  };
  const sum = (queues: Queues, read: (queue: BullmqQueueCounts) => number) =>
    queues.reduce((total, queue) => total + read(queue), 0);
  const byQueue = (read: (queue: BullmqQueueCounts) => number) => () =>
    led().map(([labels, queues]): Sample => [labels, sum(queues, read)]);
  return {
    gauges: {
      bullmq_jobs: [
        "Jobs of a BullMQ queue whose partition this member leads",
        () =>
          led().flatMap(([labels, queues]) =>
            BULLMQ_STATES.map((state): Sample => [
              { ...labels, state },
              sum(queues, ({ counts }) => counts[state]),
            ])
          ),
      ],
      bullmq_workers: ["Workers of that queue in all processes", byQueue(({ workers }) => workers)],
      bullmq_paused: ["1 while that queue is paused", byQueue(({ isPaused }) => Number(isPaused))],
      bullmq_bytes: [
        "Memory of the replicas of BullMQ's queues on this member",
        () => context.data.replicas.usage.bytesOf(BULLMQ_NAMESPACE),
      ],
    },
    counters: {},
    histograms: {},
  };
}
