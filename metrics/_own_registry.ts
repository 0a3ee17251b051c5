/**
 * A node's default registry. It loads prom-client only when the metrics are first read.
 *
 * @module
 */
import type { Metric, MetricObject, MetricObjectWithValues, MetricValue } from "prom-client";
import type { Registry } from "./registry.ts";

type ContentType = Registry["contentType"];

/** Behaves like prom-client's registry. */
export class OwnRegistry implements Registry {
  readonly #metrics = new Map<string, Metric>();
  #defaultLabels: object = {};
  #contentType: ContentType = "text/plain; version=0.0.4; charset=utf-8";

  get contentType(): ContentType {
    return this.#contentType;
  }

  setContentType(contentType: ContentType): void {
    const type = contentType.split(";")[0];
    if (type !== "text/plain" && type !== "application/openmetrics-text") {
      throw new Error(`Content type ${contentType} is unsupported`);
    }
    this.#contentType = contentType;
  }

  setDefaultLabels(labels: object): void {
    this.#defaultLabels = labels;
  }

  registerMetric<T extends string>(metric: Metric<T>): void {
    const { name } = metric as unknown as MetricObject;
    if ((this.#metrics.get(name) ?? metric) !== metric) {
      throw new Error(`A metric with the name ${name} has already been registered.`);
    }
    this.#metrics.set(name, metric as unknown as Metric);
  }

  getSingleMetric<T extends string>(name: string): Metric<T> | undefined {
    return this.#metrics.get(name) as unknown as Metric<T> | undefined;
  }

  getMetricsAsArray(): MetricObject[] {
    return [...this.#metrics.values()] as unknown as MetricObject[];
  }

  removeSingleMetric(name: string): void {
    this.#metrics.delete(name);
  }

  clear(): void {
    this.#metrics.clear();
    this.#defaultLabels = {};
  }

  resetMetrics(): void {
    for (const metric of this.#metrics.values()) metric.reset();
  }

  /**
   * Also registers all metrics in another registry, atomically.
   *
   * @param owner Names them in the error.
   * @throws {Error} A name is taken there.
   * @returns An idempotent function that unregisters them.
   */
  registerIn(registry: Registry, owner: string): () => void {
    const names = [...this.#metrics.keys()];
    const taken = names.find((name) => registry.getSingleMetric(name) !== undefined);
    if (taken !== undefined) {
      throw new Error(
        `Cannot register ${owner} as metric names must be free: current value is ${taken}`,
      );
    }
    for (const metric of this.#metrics.values()) registry.registerMetric(metric);
    return () => {
      for (const name of names.splice(0)) registry.removeSingleMetric(name);
    };
  }

  async metrics(): Promise<string> {
    return await (await this.#loaded(this.#metrics.values())).metrics();
  }

  async getMetricsAsJSON(): Promise<MetricObjectWithValues<MetricValue<string>>[]> {
    return await (await this.#loaded(this.#metrics.values())).getMetricsAsJSON();
  }

  async getSingleMetricAsString(name: string): Promise<string> {
    const metric = this.#metrics.get(name);
    if (metric === undefined) throw new TypeError(`Cannot read a metric as there is none: ${name}`);
    const loaded = await this.#loaded([metric]);
    // In OpenMetrics, the first read removes `_total` from a counter's name.
    return await loaded.getSingleMetricAsString(loaded.getMetricsAsArray()[0]!.name);
  }

  /** A registry of prom-client that holds `metrics`. */
  async #loaded(metrics: Iterable<Metric>): Promise<Registry> {
    // Not the package's index, whose require() of built-in modules fails in an ESM bundle.
    const { default: Loaded } = await import("prom-client/lib/registry.js");
    const registry = new (Loaded as unknown as new () => Registry)();
    registry.setContentType(this.#contentType);
    registry.setDefaultLabels(this.#defaultLabels);
    for (const metric of metrics) registry.registerMetric(metric);
    return registry;
  }
}
