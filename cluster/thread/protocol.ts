/**
 * What the two threads of a member exchange beside the calls of its endpoints.
 *
 * @module
 */
import type { Command, Outcome } from "../coordination/core/commands.ts";
import type { Held, Tier } from "../coordination/leaderships.ts";
import type { MemberId } from "../coordination/core/state.ts";
import type { Returned } from "../coordination/engine.ts";
import type { ShutdownStage } from "../coordination/shutdown_work.ts";
import type { Discovery } from "../../discovery/discovery.ts";
import type { CallOptions } from "../../kit/calls.ts";
import type { LogFields, Logger } from "../../kit/logger.ts";
import type { Encryption } from "../../kit/secrets.ts";
import type { ClientTlsOptions, TlsCredentials } from "../../transport/http2/options.ts";
import type { DataProvider } from "../member/handoff/provider.ts";
import type { MemberHooks } from "../member/hook_calls.ts";
import type { ForwardOutcome } from "../member/monitoring/counts.ts";
import type { ClusterEvent } from "../member/monitoring/event_map.ts";
import type { ClusterHealth } from "../member/monitoring/health.ts";
import type { MemberOptions } from "../member/resolved_options.ts";
import type { Interface } from "./bridge/stubs.ts";
import type { RelayedFetch } from "./http.ts";
import type { MetricHead, MetricSample } from "./metrics.ts";
import type { StatePatch } from "./state_patch.ts";
import type { Coordination } from "../coordination/coordination.ts";

/** How often each side renews what it shows in shared memory. */
export const HEARTBEAT_MS = 50;

/** Wraps each message between the threads, since `node --watch` and instrumentation use the same port. */
export interface Envelope<T> {
  readonly ckEngine: T;
}

export function isEnvelope<T>(message: unknown): message is Envelope<T> {
  return (message as Partial<Envelope<T>> | null | undefined)?.ckEngine !== undefined;
}

/** The engine's properties that the application side mirrors. */
export interface EngineStatus {
  readonly name: string;
  readonly addr: string;
  /** The entries of `config` that change if the engine generates its secret. */
  readonly config: { readonly secret: boolean; readonly encryption: string };
  readonly member: MemberId;
  readonly session: number;
  readonly leaseMs: number;
  readonly failoverMs: number;
  readonly holdsLease: boolean;
  readonly hasQuorum: boolean;
  /** The value of `COUNTER.lapses` for the leases in this batch and later ones. */
  readonly lapses: number;
  readonly clockSkewMs: number;
  readonly health: ClusterHealth;
  readonly startedMembers: readonly MemberId[];
  readonly servesCalls: boolean;
}

/** From the engine. The application applies the changes first, so that a result never precedes its effect. */
export interface EngineMessage {
  readonly batch: readonly unknown[];
  readonly status?: EngineStatus;
  readonly state?: {
    readonly patch: StatePatch;
    /** From that state to the one that the application's view shows. */
    readonly visible: StatePatch;
    readonly epochCounts: readonly number[];
  };
}

/** `JoinOptions`, typed without a dependency on the `Cluster` class. The options that are not named here are only passed on. */
export interface JoinSettings extends CallOptions {
  readonly thread?: boolean;
  readonly engineFile?: string | URL;
  readonly maxBlockMs?: number;
  readonly listen?: string;
  readonly advertiseAddr?: string;
  readonly seeds?: readonly string[];
  readonly closeOnSignals?: boolean;
  readonly coordination?: Coordination;
  readonly encryption?: Encryption;
  readonly logger?: Logger | false;
}

/** The options of the engine. For those that are user code, it has only what is plain data. */
export interface EngineConfig {
  readonly plain: JoinSettings;
  readonly hooks: readonly (keyof MemberHooks)[];
  readonly provide: Pick<DataProvider, "durable" | "limits"> | undefined;
  readonly discovery: Omit<Discovery, "discover"> | undefined;
  readonly tls: Omit<ClientTlsOptions, "certificates"> | undefined;
  readonly maxBlockMs: number;
}

/** The calls that manage the engine. */
export interface Control {
  start(config: EngineConfig, options: CallOptions): Promise<void>;
  end(
    permanent: boolean,
    drain: (() => Promise<void>) | undefined,
    options: CallOptions,
  ): Promise<void>;
  standBy(): Promise<void>;
  hasRunningJobs(): Promise<boolean>;
  signalled(signal: "SIGTERM" | "SIGINT"): void;
  /** Sets `COUNTER.exited` when it is done. */
  announceExit(isCertain: boolean): void;
  /** The process has survived an exit that was not certain. */
  revokeExit(): void;
  propose(command: Command, options: CallOptions): Promise<Outcome>;
  setMember(member: MemberOptions): void;
  setCredentials(credentials: TlsCredentials): void;
  /** Starts the calls of `lead` and `stop` for objects. */
  hostObjects(): void;
  declareKind(name: string): void;
  raise(key: string, text: string, forMs?: number): void;
  /** Fails the member for an error on the application's side. */
  fail(error: Error): void;
  readMetrics(): Promise<readonly MetricSample[]>;
  addMetrics(metrics: readonly MetricHead[]): void;
  countForward(outcome: ForwardOutcome): void;
  countHook(hook: string, durationMs: number, hasFailed: boolean): void;
  countRequest(route: string, status: number): void;
  fetch: RelayedFetch;
}

export const CONTROL: Interface<Control> = {
  name: "control",
  methods: {
    start: "request",
    end: "request",
    standBy: "request",
    hasRunningJobs: "essential",
    signalled: "notification",
    announceExit: "notification",
    revokeExit: "notification",
    propose: "request",
    setMember: "notification",
    setCredentials: "notification",
    hostObjects: "notification",
    declareKind: "notification",
    raise: "notification",
    fail: "notification",
    readMetrics: "request",
    addMetrics: "notification",
    countForward: "notification",
    countHook: "notification",
    countRequest: "notification",
    fetch: "stream",
  },
};

/** The engine's calls of the member's application side. */
export interface Application {
  ping(): Returned<void>;
  log(
    level: keyof Logger,
    message: string,
    fields: LogFields | undefined,
    error: unknown,
  ): Returned<void>;
  emit(event: ClusterEvent): void;
  /** Resolves once the leadership's signal has aborted there, and its tasks have ended. */
  lead(tier: Tier, partition: number, held: Held): Promise<void>;
  /** Resolves once the stage's work has ended. */
  stop(stage: ShutdownStage): Promise<void>;
  drain(options: Required<CallOptions>): Promise<void>;
  readMetrics(): Promise<readonly MetricSample[]>;
  addMetrics(metrics: readonly MetricHead[]): void;
}

export const APPLICATION: Interface<Application> = {
  name: "application",
  methods: {
    ping: "request",
    log: "request",
    emit: "notification",
    lead: "request",
    stop: "request",
    drain: "request",
    readMetrics: "request",
    addMetrics: "notification",
  },
};
