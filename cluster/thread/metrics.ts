/**
 * Shows the metrics of one thread in a registry of the other.
 *
 * @module
 */
import { OwnRegistry } from "../../metrics/_own_registry.ts";
import { type Line, plainMetric, type PlainMetricOptions } from "../../metrics/_plain_metric.ts";
import type { Registry } from "../../metrics/registry.ts";

export type MetricHead = Pick<PlainMetricOptions, "type" | "name" | "help">;

export interface MetricSample {
  readonly name: string;
  readonly values: readonly Line[];
}

type Readable = MetricHead & { get(): Promise<MetricSample> };

/** The metrics of this thread that the other one shows. */
export class SharedMetrics {
  /** By their first names, which a registry that speaks OpenMetrics changes. */
  readonly #metrics = new Map<string, Readable>();

  add(registry: Registry): readonly MetricHead[] {
    const metrics = registry.getMetricsAsArray() as unknown as Readable[];
    for (const metric of metrics) this.#metrics.set(metric.name, metric);
    return metrics.map(({ type, name, help }) => ({ type, name, help }));
  }

  read(): Promise<readonly MetricSample[]> {
    return Promise.all(
      [...this.#metrics].map(async ([name, metric]) => ({
        name,
        values: (await metric.get()).values,
      })),
    );
  }
}

/** One read serves all metrics of a scrape. Without a result, they keep their last values. */
export function relayedMetrics(
  heads: readonly MetricHead[],
  read: () => Promise<readonly MetricSample[] | undefined>,
): OwnRegistry {
  const registry = new OwnRegistry();
  let samples: readonly MetricSample[] = [];
  let reading: Promise<unknown> | undefined;
  for (const head of heads) {
    const metric = plainMetric({
      ...head,
      lines: () => samples.find(({ name }) => name === head.name)?.values ?? [],
    });
    const { get } = metric;
    registry.registerMetric(Object.assign(metric, {
      async get() {
        await (reading ??= read().then((read) => samples = read ?? samples, () => {}).finally(() =>
          reading = undefined
        ));
        return await get();
      },
    }));
  }
  return registry;
}
