// deno-lint-ignore-file no-explicit-any -- Only `any` is assignable to and from prom-client's enum and overloads.
/**
 * The types of a metrics registry. They match prom-client's by structure, so that neither the
 * package nor its declarations depend on that library.
 *
 * @module
 */

/** The metadata of a metric. */
export interface MetricDescription {
  /** The name under which it is scraped. */
  name: string;
  /** The text of its `# HELP` line. */
  help: string;
  /** `"counter"`, `"gauge"`, `"histogram"` or `"summary"`. */
  type: any;
  /** The rule by which prom-client combines the values of `node:cluster` workers. */
  aggregator: "omit" | "sum" | "first" | "min" | "max" | "average";
  /** The callback that updates a prom-client metric before a read, if it has one. */
  collect: any;
}

/** A metric's metadata and current samples. */
export interface MetricReading extends MetricDescription {
  /** The samples. Those of a histogram or summary may have their own name, such as `…_sum`. */
  values: {
    metricName?: string;
    labels: Partial<Record<string, string | number>>;
    value: number;
  }[];
}

/** A metric in a {@link Registry}. Those of this package support only `get()` and `reset()`. */
export type Metric =
  & {
    /** Reads the current samples. */
    get(): Promise<MetricReading>;
    /** Discards the recorded values. */
    reset(): void;
  }
  & Record<"labels" | "remove", any>
  & (Record<"inc", any> | Record<"observe" | "startTimer", any>);

/**
 * Holds metrics and renders them for Prometheus. prom-client's `Registry` is assignable to this
 * type, and this type to it. Install prom-client only to add your own metrics.
 *
 * @example Add a counter to a node's metrics
 * ```ts
 * import { Node } from "@ck/cluster/membership";
 * import { Counter, Registry } from "prom-client";
 * import { assertStringIncludes } from "@std/assert";
 *
 * const options = { name: "a", advertiseAddr: "127.0.0.1:7946", clusterName: "shop" };
 * const node = new Node({ ...options, registry: new Registry() });
 * new Counter({ name: "orders_total", help: "Orders", registers: [node.registry] }).inc();
 * assertStringIncludes(await node.registry.metrics(), "orders_total 1");
 * ```
 */
export interface Registry {
  /** The `Content-Type` of `metrics()`. The type names only the default, as prom-client's does. */
  readonly contentType: "text/plain; version=0.0.4; charset=utf-8";
  /** Selects Prometheus text, which is the default, or OpenMetrics. Throws for other types. */
  setContentType(contentType: any): void;
  /** Sets labels for every sample that has no label of the same name. */
  setDefaultLabels(labels: object): void;
  /** Adds a metric. Throws if another metric has its name. */
  registerMetric<_Label extends string>(metric: Metric): void;
  /** Returns the metric with this name, if there is one. */
  getSingleMetric<_Label extends string>(name: string): Metric | undefined;
  /** Returns the metrics in the order of their registration. */
  getMetricsAsArray(): MetricDescription[];
  /** Removes the metric with this name, if there is one. */
  removeSingleMetric(name: string): void;
  /** Removes all metrics and default labels. */
  clear(): void;
  /** Calls `reset()` of every metric. */
  resetMetrics(): void;
  /** Renders all metrics. Rejects if the read of one throws. */
  metrics(): Promise<string>;
  /** Reads all metrics as plain objects. Rejects if the read of one throws. */
  getMetricsAsJSON(): Promise<MetricReading[]>;
  /** Renders one metric. Rejects with a `TypeError` if no metric has this name. */
  getSingleMetricAsString(name: string): Promise<string>;
}
