/**
 * Metrics that read their values at scrape time, so that counting needs only plain numbers.
 *
 * @module
 */
import type { DurationStats } from "../kit/pure/durations.ts";
import type { FailedReads } from "./_failed_reads.ts";
import { type Line, plainMetric, type PlainMetricOptions } from "./_plain_metric.ts";
import type { Registry } from "./registry.ts";

/** One value with its labels. */
export type Sample = readonly [labels: Readonly<Record<string, string>>, value: number];

/** A registry and the handler of its failed reads. */
export interface Destination {
  readonly registry: Registry;
  readonly failures: FailedReads;
}

/** Options of {@link pulled}. */
export interface PulledOptions extends Described {
  /** Returns the current values. With `undefined` or an empty list, the metric has no samples. */
  readonly read: () => number | undefined | readonly Sample[];
}

/**
 * Registers a counter or gauge that calls `read` on each scrape. If `read` throws or returns an
 * invalid value, only this metric is omitted.
 */
export function pulled(kind: "counter" | "gauge", name: string, options: PulledOptions): void {
  registered(kind, name, options, () => {
    const values = options.read();
    const samples: readonly Sample[] = typeof values === "number" ? [[{}, values]] : values ?? [];
    return samples.map(([labels, value]) => {
      if (typeof value !== "number") {
        throw new TypeError(`A metric's value is not a number: ${value}`);
      }
      if (kind === "counter" && value < 0) throw new RangeError(`A counter is below 0: ${value}`);
      return { labels, value };
    });
  });
}

/** A histogram. `atMost` holds its cumulative buckets, in ascending order. */
export interface Distribution {
  readonly count: number;
  readonly sum: number;
  readonly atMost: readonly (readonly [bound: number, count: number])[];
}

/** Converts durations to seconds, the base unit of Prometheus. */
export function inSeconds({ count, sumMs, atMost }: DurationStats): Distribution {
  return { count, sum: sumMs / 1_000, atMost: atMost.map(([ms, upTo]) => [ms / 1_000, upTo]) };
}

/** Options of {@link pulledHistogram}. */
export interface PulledHistogramOptions extends Described {
  readonly labels: Readonly<Record<string, string>>;
  readonly read: () => Distribution;
}

/** Registers a histogram that calls `read` on each scrape. */
export function pulledHistogram(name: string, options: PulledHistogramOptions): void {
  pulledHistograms(name, { ...options, read: () => [[options.labels, options.read()]] });
}

/** Like {@link pulledHistogram}, for label sets that are known only at scrape time. */
export function pulledHistograms(
  name: string,
  options: Described & { readonly read: () => readonly (readonly [Sample[0], Distribution])[] },
): void {
  registered(
    "histogram",
    name,
    options,
    () =>
      options.read().flatMap(([labels, { count, sum, atMost }]) => {
        const bucket = (le: string, value: number) => ({
          metricName: `${name}_bucket`,
          labels: { le, ...labels },
          value,
        });
        return [
          ...atMost.map(([bound, count]) => bucket(String(bound), count)),
          bucket("+Inf", count),
          ...totals(name, labels, { count, sum }),
        ];
      }),
  );
}

/** Options of {@link pulledSummary}. */
export interface PulledSummaryOptions extends Described {
  /** Returns the current totals for each set of labels. */
  readonly read: () => readonly (readonly [labels: Sample[0], total: Total])[];
}

/** The count and sum of observations. */
export type Total = Pick<Distribution, "count" | "sum">;

/** Registers a summary without quantiles. Its count and sum give the mean over any period. */
export function pulledSummary(name: string, options: PulledSummaryOptions): void {
  registered(
    "summary",
    name,
    options,
    () => options.read().flatMap(([labels, total]) => totals(name, labels, total)),
  );
}

function totals(name: string, labels: Sample[0], { count, sum }: Total): readonly Line[] {
  return [
    { metricName: `${name}_sum`, labels, value: sum },
    { metricName: `${name}_count`, labels, value: count },
  ];
}

/** Options that all these metrics share. */
interface Described extends Destination {
  readonly help: string;
  /** Called when the registry resets its metrics. */
  readonly reset?: () => void;
}

/** Registers a metric, which has no samples when `lines` throws. */
function registered(
  type: PlainMetricOptions["type"],
  name: string,
  { registry, failures, help, reset }: Described,
  lines: () => readonly Line[],
): void {
  const readable = () => {
    try {
      return lines();
    } catch (error) {
      failures.add(name, error);
      return [];
    }
  };
  registry.registerMetric(plainMetric({ type, name, help, reset, lines: readable }));
}
