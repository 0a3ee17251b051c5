import type { ClusterAdmin } from "../cluster_access.ts";
import type { MemberRuntime } from "../member_runtime.ts";
import type { ResolvedOptions } from "../resolved_options.ts";
import type { ClusterCounts } from "./counts.ts";

/** A member, as its routes and metrics read it. */
export interface MonitoringContext {
  readonly cluster: ClusterAdmin;
  readonly options: ResolvedOptions;
  /** `undefined` before the start. */
  readonly runtime: () => MemberRuntime | undefined;
  readonly counts: ClusterCounts;
}
