/**
 * Handles a metric whose read fails: it is omitted from that scrape, counted, and reported once.
 *
 * @module
 */
import { logtape } from "../kit/logger.ts";
import { plainMetric } from "./_plain_metric.ts";
import type { Registry } from "./registry.ts";

/** Called the first time that a metric cannot be read. Errors that it throws are ignored. */
export type ReadFailed = (metric: string, error: unknown) => void;

/** The counter's name. */
export const FAILED_READS = "cluster_metrics_failed_reads_total";

/** The part of prom-client's `Counter` that is needed here. */
interface ByMetric {
  inc(labels: { readonly metric: string }): void;
}

/** The counter of a registry, which all metrics in it share. */
export function failedReadsOf(registry: Registry): ByMetric {
  const known = registry.getSingleMetric(FAILED_READS) as unknown as ByMetric | undefined;
  if (known !== undefined) return known;
  const counts = new Map<string, number>();
  const metric = plainMetric({
    type: "counter",
    name: FAILED_READS,
    help: "Reads of a metric that failed, so that it was missing from a scrape",
    lines: () => [...counts].map(([metric, value]) => ({ labels: { metric }, value })),
    reset: () => counts.clear(),
  });
  registry.registerMetric(metric);
  return Object.assign(metric, {
    inc: ({ metric }: Parameters<ByMetric["inc"]>[0]) =>
      void counts.set(metric, (counts.get(metric) ?? 0) + 1),
  });
}

/** Counts the failed reads of one registry, and reports the first of each metric. */
export class FailedReads {
  readonly #registry: Registry;
  readonly #report: ReadFailed;
  readonly #reported = new Set<string>();

  /** By default it reports to LogTape's category `["@ck/cluster"]`. */
  constructor(registry: Registry, report: ReadFailed = logged) {
    this.#registry = registry;
    this.#report = report;
  }

  /** A metric could not be read. */
  add(metric: string, error: unknown): void {
    // Neither a conflicting metric nor a logger that throws may fail the scrape.
    try {
      failedReadsOf(this.#registry).inc({ metric });
    } catch { /* it is still reported */ }
    if (this.#reported.has(metric)) return;
    this.#reported.add(metric);
    try {
      this.#report(metric, error);
    } catch { /* there is no other way to report it */ }
  }
}

function logged(metric: string, error: unknown): void {
  logtape().warn("a metric could not be read", { metric, error });
}
