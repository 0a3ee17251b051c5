/**
 * Metrics over HTTP.
 *
 * @module
 */
import { Hono as App } from "hono";
import { joinFamilies } from "./_exposition.ts";
import { FailedReads, type ReadFailed } from "./_failed_reads.ts";
import type { Registry } from "./registry.ts";
import { assertOptions } from "../kit/pure/arguments.ts";

/** Hono's application, as `app.route()` takes it. */
export type Hono = App;

/** Options of {@link metricsRoutes}. */
export interface MetricsRoutesOptions {
  /**
   * Called once for each metric that cannot be read. Every failure counts in
   * `cluster_metrics_failed_reads_total`.
   *
   * @default {a warning in LogTape's category `["@ck/cluster"]`}
   */
  readonly readFailed?: ReadFailed;
}

/**
 * Serves a registry in its text format at `GET /metrics`. Mount it beside the node's routes, or on
 * a separate port. Any metric whose `collect` throws is omitted, and the others are still served.
 *
 * @example Usage
 * ```ts
 * import { metricsRoutes } from "@ck/cluster/metrics";
 * import { Registry } from "prom-client";
 * import { assertEquals } from "@std/assert";
 *
 * const response = await metricsRoutes(new Registry()).request("/metrics");
 * assertEquals(response.status, 200);
 * assertEquals(response.headers.get("Content-Type"), "text/plain; version=0.0.4; charset=utf-8");
 * ```
 */
export function metricsRoutes(registry: Registry, options: MetricsRoutesOptions = {}): Hono {
  assertOptions("create the routes of metrics", options, ["readFailed"]);
  const failures = new FailedReads(registry, options.readFailed);
  return new App().get("/metrics", async (context) => {
    const text = await registry.metrics().catch(() => oneByOne(registry, failures));
    return context.body(text, 200, { "Content-Type": registry.contentType });
  });
}

/** Renders a registry without the metrics that cannot be read. */
async function oneByOne(registry: Registry, failures: FailedReads): Promise<string> {
  // In OpenMetrics, prom-client removes `_total` from a counter's name, but still indexes it by the
  // full name.
  const names = registry.getMetricsAsArray().map(({ name }) =>
    registry.getSingleMetric(name) === undefined ? `${name}_total` : name
  );
  const read = await Promise.allSettled(
    names.map((name) => registry.getSingleMetricAsString(name)),
  );
  const texts: string[] = [];
  for (const [i, result] of read.entries()) {
    if (result.status === "fulfilled") texts.push(result.value);
    else failures.add(names[i]!, result.reason);
  }
  return joinFamilies(texts, registry.contentType);
}
