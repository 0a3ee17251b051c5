/**
 * A node's default registry.
 *
 * @module
 */
import { joinFamilies, renderFamily } from "./_exposition.ts";
import type { Metric, MetricDescription, MetricReading, Registry } from "./registry.ts";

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

  registerMetric(metric: Metric): void {
    const { name } = metric as unknown as MetricDescription;
    if ((this.#metrics.get(name) ?? metric) !== metric) {
      throw new Error(`A metric with the name ${name} has already been registered.`);
    }
    this.#metrics.set(name, metric);
  }

  getSingleMetric(name: string): Metric | undefined {
    return this.#metrics.get(name);
  }

  getMetricsAsArray(): MetricDescription[] {
    return [...this.#metrics.values()] as unknown as MetricDescription[];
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
    const families = await this.getMetricsAsJSON();
    const type = this.#contentType;
    return joinFamilies(families.map((family) => renderFamily(family, type)), type);
  }

  getMetricsAsJSON(): Promise<MetricReading[]> {
    return Promise.all([...this.#metrics].map(([name, metric]) => this.#read(name, metric)));
  }

  async getSingleMetricAsString(name: string): Promise<string> {
    const metric = this.#metrics.get(name);
    if (metric === undefined) throw new TypeError(`Cannot read a metric as there is none: ${name}`);
    return renderFamily(await this.#read(name, metric), this.#contentType);
  }

  /** Uses the registered name, as prom-client renames a counter that it renders as OpenMetrics. */
  async #read(name: string, metric: Metric): Promise<MetricReading> {
    const { values = [], ...description } = await metric.get();
    const defaults = Object.entries(this.#defaultLabels);
    const labelled = values.map((sample) => {
      const labels = { ...sample.labels };
      for (const [label, value] of defaults) labels[label] ??= value;
      return { ...sample, labels };
    });
    return { ...description, name, values: labelled };
  }
}
