import type { StoreHost } from "../../store/caller/member.ts";
import type { ClusterAdmin } from "../cluster_access.ts";
import type { MemberRuntime } from "../member_runtime.ts";

/** What a command acts on. */
export interface CommandContext {
  readonly cluster: ClusterAdmin;
  readonly runtime: MemberRuntime;
  /** Aborts when the client disconnects. */
  readonly signal: AbortSignal;
}

/** Gives an operator's command the access to data that the handle of a store or queue has. */
export function operatorHost(
  cluster: ClusterAdmin,
  runtime: MemberRuntime,
): Omit<StoreHost<MemberRuntime>, "onStart"> {
  return {
    running: () => runtime,
    waiting: (promise) => promise,
    partition: (key) => cluster.partition(key),
  };
}
