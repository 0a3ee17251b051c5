import type { Durations } from "../../../../kit/pure/durations.ts";
import type { PulledOptions, Sample } from "../../../../metrics/_pulled.ts";

/** Metrics by name, without the prefix `clusterkit_`. */
export type Table<Read> = Readonly<Record<string, readonly [help: string, read: Read]>>;

/** Values with their labels. */
export type Labelled<V> = readonly (readonly [Sample[0], V])[];

/** The metrics of one area. */
export interface MetricTables {
  readonly gauges: Table<PulledOptions["read"]>;
  readonly counters: Table<PulledOptions["read"]>;
  readonly histograms: Table<() => Labelled<Durations>>;
}
