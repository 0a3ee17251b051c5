import type { CloseOptions } from "./member/shutdown/request_drain.ts";
import type { SimulatedHost } from "./coordination/coordination.ts";
import type { CallOptions } from "../kit/calls.ts";
import { guardListeners } from "../kit/guard.ts";
import type { Http2Transport } from "../transport/http2.ts";
import type { ClusterAdmin } from "./member/cluster_access.ts";
import type { MemberHttp } from "./http/member_http.ts";
import type { Internals } from "./member/internals.ts";
import { EVENT_TYPES } from "./member/monitoring/event_map.ts";
import type { MemberOptions, ResolvedOptions } from "./member/resolved_options.ts";
import type { MemberEngine } from "./member/runtime_context.ts";
import type { EarlyCalls } from "./member/handles/early_calls.ts";

/** What the facade needs of a member, whose engine runs on this thread or on another. */
export interface MemberLifecycle {
  readonly options: ResolvedOptions;
  readonly addr: string;
  /** The entries of `config` in which an engine on another thread differs from `options`. */
  readonly engineConfig?: object | undefined;
  readonly simulatedHost: SimulatedHost | undefined;
  /** Absent if the members' traffic does not pass this thread. */
  readonly transport?: Http2Transport | undefined;
  readonly early: EarlyCalls;
  readonly http: Pick<MemberHttp, "api" | "metricsRoutes" | "forward">;
  /** Set once the member is starting. */
  readonly runtime: MemberEngine | undefined;
  readonly running: Internals["running"];
  readonly waiting: Internals["waiting"];
  setMember(member: MemberOptions): void;
  start(seeds: readonly string[] | undefined, options: CallOptions): Promise<void>;
  end(permanent: boolean, options: CloseOptions): Promise<void>;
}

export type CreateLifecycle = (
  cluster: ClusterAdmin & EventTarget,
  options: ResolvedOptions,
) => MemberLifecycle;

/** An internal option of `Cluster`, for both sides of a member with a thread. */
export const CREATE_LIFECYCLE: unique symbol = Symbol("createLifecycle");

/** Registers the option `listeners`, and keeps any listener's failure from the member. */
export function addListeners(cluster: EventTarget, { listeners, logger }: ResolvedOptions): void {
  guardListeners(
    cluster,
    (error, event) => logger.error("an event listener failed", { event, error }),
  );
  for (const type of EVENT_TYPES) {
    const listener = listeners[type] as EventListener | undefined;
    if (listener !== undefined) cluster.addEventListener(type, listener.bind(listeners));
  }
}
