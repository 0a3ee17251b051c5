/**
 * The interface between the control plane and the modules that run on it.
 *
 * @module
 */
import type { Calls } from "../../kit/calls.ts";
import type { Faults } from "../../kit/faults.ts";
import type { Logger } from "../../kit/logger.ts";
import type { Pacer } from "../../kit/scheduling/pacer.ts";
import type { Watchers } from "../../kit/watch.ts";
import type { MemberRpc } from "../../transport/rpc/member_rpc.ts";
import type { Coordination } from "./coordination.ts";
import type { Command, Outcome } from "./core/commands.ts";
import type { State } from "./core/state.ts";
import type { Leaderships } from "./leaderships.ts";
import type { PeerMonitor } from "./peer_monitor.ts";
import type { ShutdownWork } from "./shutdown_work.ts";
import type { Environment, Strategy } from "./strategy.ts";
import type { ClusterView } from "./view.ts";
import type { Components } from "./components.ts";

/** This member's identity, session and lease. Each read gives the current value. */
export type LocalMember = Pick<
  Strategy,
  | "member"
  | "session"
  | "holdsLease"
  | "holdsReadLease"
  | "leaseExpiresMs"
  | "leaseMs"
  | "timing"
  | "failoverMs"
  | "hasQuorum"
  | "turns"
>;

/** What the engine knows of an application that runs on another thread. */
export interface ApplicationThread {
  /** For how long its event loop has been blocked, or 0. */
  readonly blockedMs: number;
  /** Whether that is long enough to give its jobs to other members. Watchers are notified of a change. */
  readonly isBlocked: boolean;
  /** Why the member gives up its session, from `maxBlockMs` on. */
  readonly fault: string | undefined;
  /** Resolves once it has handled all earlier messages, or has been blocked for `maxBlockMs`. */
  caughtUp(): Promise<void>;
  /** Shows it the present lease and leaderships, before another member can act on their end. */
  publish(): void;
}

/**
 * What the engine's modules may use of a running member. An error in a callback of its `clock`,
 * `defer` or `watchers` fails the member. A promise that nothing awaits needs `.catch(context.fail)`.
 */
export interface MemberContext extends Environment, Faults {
  readonly logger: Logger;
  readonly coordination: Coordination;
  readonly local: LocalMember;
  /** Set with `thread: true`. */
  readonly application?: ApplicationThread | undefined;
  /** The latest committed state that this member has applied. */
  readonly state: State;
  /** The same state, as the application sees it. */
  readonly view: ClusterView;
  /** Notifies of state changes, which may be coalesced, and of the member's shutdown. */
  readonly watchers: Pick<Watchers, "subscribe">;
  readonly leaderships: Pick<
    Leaderships,
    | "of"
    | "epochOf"
    | "has"
    | "currentEpochs"
    | "countOf"
    | "add"
    | "abandon"
    | "resign"
    | "markUrgent"
    | "prepareHandoff"
    | "cancelHandoff"
  >;
  /** What members report about themselves. */
  readonly monitor: Pick<PeerMonitor, "reportOf" | "declareKind" | "raise" | "exits">;
  /** Named requests between members. */
  readonly rpc: MemberRpc;
  readonly components: Components;
  /** Runs the user code of this thread in slices. */
  readonly pacer: Pacer;
  /** Authenticated streams between members, by protocol name. */
  readonly protocols: Strategy["protocols"];
  /** Calls that are aborted when the member closes. */
  readonly calls: Calls;
  /** Whether the application is draining, after a signal or in `close({ drain })`: the member takes no new work, but still serves its calls. */
  readonly isShutdownPending: boolean;
  /** Called before handoff, on `close()` and after a signal, with the time that is left for draining. */
  readonly shutdownListeners: Set<(drainTimeoutMs: number) => void>;
  /** The application's work, which `close()` awaits after handoff while it still serves calls. */
  readonly shutdown: ShutdownWork;
  /** Cleanup that `close()` awaits last, when calls are refused. `signal` aborts after `drainTimeoutMs`. */
  readonly drains: Set<(signal: AbortSignal) => unknown>;
  /** Commits a command. When this resolves, {@link state} includes it. */
  propose(command: Command, signal?: AbortSignal): Promise<Outcome>;
  /** Resolves once the state satisfies a condition. Rejects on abort or shutdown. */
  until(condition: (state: State) => boolean, action: string, signal?: AbortSignal): Promise<void>;
}
