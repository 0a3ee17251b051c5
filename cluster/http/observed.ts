import type { Cluster } from "../cluster.ts";
import type { Engine } from "../engine.ts";
import type { ResolvedOptions } from "../options.ts";
import type { ClusterCounts } from "./counts.ts";

/** A member, as its routes and metrics read it. */
export interface Observed {
  readonly cluster: Cluster;
  readonly options: ResolvedOptions;
  /** `undefined` before the start. */
  readonly engine: () => Engine | undefined;
  readonly counts: ClusterCounts;
}
