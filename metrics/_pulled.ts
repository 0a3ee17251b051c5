/**
 * Metrics whose values are read when scraped. What is counted meanwhile stays in plain numbers.
 *
 * @module
 */
import type { DurationStats } from "../kit/pure/durations.ts";
import type { FailedReads } from "./_failed_reads.ts";
import { type Line, plainMetric, type PlainMetricOptions } from "./_plain_metric.ts";
import type { Registry } from "./registry.ts";

/** One value with its labels. */
export type Sample = readonly [labels: Readonly<Record<string, string>>, value: number];

/** Where metrics go. */
export interface Destination {
  /** Where they are registered. */
  readonly registry: Registry;
  /** Where those end that cannot be read. */
  readonly failures: FailedReads;
}

/** What {@link pulled} makes. */
export interface PulledOptions extends Described {
  /** All values now; `undefined` and empty: there are none, and no line appears. */
  readonly read: () => number | undefined | readonly Sample[];
}

/**
 * Registers a counter or a gauge that asks `read` on every scrape. When `read` throws, or says what is no number, this metric alone has no
 * lines in that scrape.
 */
export function pulled(kind: "counter" | "gauge", name: string, options: PulledOptions): void {
  registered(kind, name, options, () => {
    const values = options.read();
    const samples: readonly Sample[] = typeof values === "number" ? [[{}, values]] : values ?? [];
    return samples.map(([labels, value]) => {
      if (typeof value !== "number") throw new TypeError(`What was read is no number: ${value}`);
      if (kind === "counter" && value < 0) throw new RangeError(`A counter is below 0: ${value}`);
      return { labels, value };
    });
  });
}

/** What a histogram shows: `atMost` holds, ascending by bound, how many were no more. */
export interface Distribution {
  readonly count: number;
  readonly sum: number;
  readonly atMost: readonly (readonly [bound: number, count: number])[];
}

/** Durations as Prometheus wants them: in seconds. */
export function inSeconds({ count, sumMs, atMost }: DurationStats): Distribution {
  return { count, sum: sumMs / 1_000, atMost: atMost.map(([ms, upTo]) => [ms / 1_000, upTo]) };
}

/** What {@link pulledHistogram} makes. */
export interface PulledHistogramOptions extends Described {
  readonly labels: Readonly<Record<string, string>>;
  readonly read: () => Distribution;
}

/** Registers a histogram of what is counted elsewhere. */
export function pulledHistogram(name: string, options: PulledHistogramOptions): void {
  pulledHistograms(name, { ...options, read: () => [[options.labels, options.read()]] });
}

/** The same, for sets of labels that are known only when it is read. */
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

/** What {@link pulledSummary} makes. */
export interface PulledSummaryOptions extends Described {
  /** All now; empty: there are none, and no line appears. */
  readonly read: () => readonly (readonly [labels: Sample[0], total: Total])[];
}

/** How often, and how much together. */
export type Total = Pick<Distribution, "count" | "sum">;

/** Registers a summary without quantiles: two lines for each set of labels, which give the mean of any time. */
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

/** What every metric here has. */
interface Described extends Destination {
  readonly help: string;
  /** Called when the registry is told to forget what was counted. */
  readonly reset?: () => void;
}

/** Registers a metric. When `lines` throws, it has none. */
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
