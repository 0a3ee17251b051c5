/**
 * Metrics that a registry accepts, without prom-client's classes, which use more memory than a
 * node.
 *
 * @module
 */
import type { Metric } from "./registry.ts";

/** One line of a metric. */
export interface Line {
  /** Default: the metric's own. */
  readonly metricName?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** Options of {@link plainMetric}. */
export interface PlainMetricOptions {
  readonly type: "counter" | "gauge" | "histogram" | "summary";
  readonly name: string;
  readonly help: string;
  /** Returns the current samples. */
  readonly lines: () => readonly Line[];
  /** Called when the registry resets its metrics. */
  readonly reset?: (() => void) | undefined;
}

/** Creates a metric that calls `lines` on each read. */
export function plainMetric(options: PlainMetricOptions): Metric {
  const { type, name, help, lines, reset = () => {} } = options;
  const aggregator = "sum";
  const metric = {
    type,
    name,
    help,
    aggregator,
    reset,
    // Registries that speak OpenMetrics change the name.
    get: () => Promise.resolve({ type, name: metric.name, help, aggregator, values: lines() }),
  };
  return metric as unknown as Metric;
}
