import type { Cluster } from "../cluster.ts";
import type { MemberRuntime } from "../member_runtime.ts";
import type { ResolvedOptions } from "../options.ts";
import type { ClusterCounts } from "./counts.ts";

/** A member, as its routes and metrics read it. */
export interface Observed {
  readonly cluster: Cluster;
  readonly options: ResolvedOptions;
  /** `undefined` before the start. */
  readonly runtime: () => MemberRuntime | undefined;
  readonly counts: ClusterCounts;
}
