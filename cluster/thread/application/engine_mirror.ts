import type { Coordination } from "../../coordination/coordination.ts";
import { type MemberId, NO_STATE, type State } from "../../coordination/core/state.ts";
import type { Endpoint, Engine } from "../../coordination/engine.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { failedError } from "../../coordination/faults.ts";
import { type Faults, runStep } from "../../../kit/faults.ts";
import type { Held } from "../../coordination/leaderships.ts";
import { ShutdownWork } from "../../coordination/shutdown_work.ts";
import type { Environment } from "../../coordination/strategy.ts";
import { type ClusterView, Views } from "../../coordination/view.ts";
import { Calls } from "../../../kit/calls.ts";
import type { Clock } from "../../../kit/clock.ts";
import type { Logger } from "../../../kit/logger.ts";
import { until } from "../../../kit/scheduling/until_condition.ts";
import { Watchers } from "../../../kit/watch.ts";
import { STORES } from "../../store/caller/endpoint.ts";
import { defaultMaxDataBytes } from "../../store/memory/default_budget.ts";
import { RateLimiter } from "../../member/handoff/rate_limiter.ts";
import {
  type ClusterHealth,
  criticalHealth,
  failedHealth,
} from "../../member/monitoring/health.ts";
import { memberPacer } from "../../member/monitoring/overload.ts";
import type { ResolvedOptions } from "../../member/resolved_options.ts";
import type { MemberEngine } from "../../member/runtime_context.ts";
import type { Bridge } from "../bridge/bridge.ts";
import { stubOf } from "../bridge/stubs.ts";
import type { Control, EngineMessage, EngineStatus } from "../protocol.ts";
import { ReadCache } from "../read_cache.ts";
import { COUNTER, type SharedMemory, TIME } from "../shared_memory.ts";
import { patched } from "../state_patch.ts";
import { MirroredLeaderships } from "./leaderships.ts";
import { Components } from "../../coordination/components.ts";
import { type Timing, timingOf } from "../../coordination/core/timing.ts";

/** Pending calls may always take this much heap. */
const MIN_PENDING_BYTES = 64 * 1024 * 1024;
const UNRESPONSIVE: ClusterHealth = /* @__PURE__ */ criticalHealth(
  "the member's thread has ended or does not renew its lease: give the process more CPU, or restart it",
);

/** Options of {@link EngineMirror}. */
export interface EngineMirrorOptions {
  readonly environment: Environment;
  readonly faults: Faults;
  readonly dateMs: Engine["dateMs"];
  readonly options: ResolvedOptions;
  readonly bridge: Bridge;
  readonly control: Control;
  readonly shared: SharedMemory;
}

/** An engine on another thread, as the application side uses it. */
export class EngineMirror implements MemberEngine {
  readonly clock: Clock;
  readonly wallMs: Engine["wallMs"];
  readonly dateMs: Engine["dateMs"];
  readonly random: Engine["random"];
  readonly defer: Engine["defer"];
  readonly logger: Logger;
  readonly coordination: Coordination;
  readonly options: ResolvedOptions;
  readonly local: EngineMirror = this;
  readonly data: EngineMirror = this;
  readonly leaderships: MirroredLeaderships;
  readonly monitor: Engine["monitor"];
  readonly sender: MemberEngine["sender"];
  readonly watchers: Watchers;
  readonly calls: Calls;
  readonly shutdown: ShutdownWork = new ShutdownWork();
  readonly drains: Engine["drains"] = new Set();
  readonly components: Components = new Components();
  readonly pacer: Engine["pacer"];
  readonly cache: ReadCache;
  readonly fail: Faults["fail"];
  readonly tolerate: Faults["tolerate"];
  /** Why the member has failed, on either thread. */
  failure: string | undefined;
  isShutdownPending: boolean = false;
  /** As of the last check. */
  leaseExpiresMs: number = -Infinity;
  state: State = NO_STATE;
  view: ClusterView;
  status: EngineStatus;
  readonly #options: EngineMirrorOptions;
  readonly leaseMs: number;
  readonly timing: Timing;
  readonly #views: Views;

  readonly #endpoints = new Map<string, unknown>();
  readonly #id: string;
  readonly #ended = new ClusterError("gone", "The work has ended");
  #names = 0;
  /** The value of `COUNTER.lapses` whose lease this side has given up. */
  #forfeited: number | undefined;
  #hadLease = false;

  constructor(options: EngineMirrorOptions, status: EngineStatus) {
    const { environment, control, shared } = this.#options = options;
    ({ clock: this.clock, wallMs: this.wallMs, random: this.random, defer: this.defer } =
      environment);
    ({ logger: this.logger, coordination: this.coordination } = this.options = options.options);
    ({ fail: this.fail, tolerate: this.tolerate } = options.faults);
    this.watchers = new Watchers((callback) => runStep(callback, this.fail));
    this.calls = new Calls(this.fail);
    this.dateMs = options.dateMs;
    this.status = status;
    this.timing = timingOf(this.leaseMs = status.leaseMs);
    this.#id = `${status.name} ${Math.floor(this.random() * 2 ** 52).toString(36)}`;
    this.#views = new Views();
    this.view = this.#views.of(NO_STATE);
    this.leaderships = new MirroredLeaderships(this, shared, control);
    this.monitor = {
      hasStarted: (member) => this.status.startedMembers.includes(member),
      declareKind: control.declareKind,
      raise: control.raise,
    };
    this.pacer = memberPacer(this);
    this.sender = { rateLimiter: new RateLimiter(this.options.provide?.limits) };
    this.cache = new ReadCache(this, shared, this.connect(STORES));
    this.#endpoints.set(STORES.name, this.cache.stores);
  }

  get name(): string {
    return this.status.name;
  }

  get member(): MemberId {
    return this.status.member;
  }

  get session(): number {
    return this.status.session;
  }

  get failoverMs(): number {
    return this.status.failoverMs;
  }

  get hasQuorum(): boolean {
    return this.status.hasQuorum && this.failure === undefined;
  }

  get clockSkewMs(): number {
    return this.status.clockSkewMs;
  }

  get holdsLease(): boolean {
    return this.leaseLeftMs > 0;
  }

  get leaseLeftMs(): number {
    if (this.failure !== undefined) return 0;
    const { shared } = this.#options;
    const { lapses } = this.status;
    const leftMs = shared.remainingMs(TIME.lease, this.clock.now(), this.wallMs());
    return lapses === shared.count(COUNTER.lapses) && lapses !== this.#forfeited ? leftMs : 0;
  }

  get health(): ClusterHealth {
    if (this.failure !== undefined) return failedHealth(this.failure);
    const { health, holdsLease } = this.status;
    return health.ready && holdsLease && !this.holdsLease ? UNRESPONSIVE : health;
  }

  isFull(partition: number): boolean {
    return Atomics.load(this.#options.shared.full, partition) === 1;
  }

  propose(...[command, signal]: Parameters<Engine["propose"]>): ReturnType<Engine["propose"]> {
    return this.#options.control.propose(command, signal ? { signal } : {});
  }

  until(condition: (state: State) => boolean, action: string, signal?: AbortSignal): Promise<void> {
    return until(this.watchers, () => condition(this.state), action, signal, this.calls.errorOf);
  }

  connect<T>(endpoint: Endpoint<T>): T {
    if (!this.#endpoints.has(endpoint.name)) {
      this.#endpoints.set(endpoint.name, stubOf(this.#options.bridge, endpoint, this.#refusal));
    }
    return this.#endpoints.get(endpoint.name) as T;
  }

  uniqueName(): string {
    return `${this.#id} ${++this.#names}`;
  }

  revoke(held: Pick<Held, "signal">, reason?: Error): void {
    this.#options.bridge.signalOf(held).abort(reason ?? this.leaseFailure() ?? this.#ended);
  }

  isRevoked(held: Held): boolean {
    return this.#options.bridge.signalOf(held).reason !== undefined || !this.holdsLease;
  }

  leaseFailure(): Error | undefined {
    if (!this.holdsLease) return new ClusterError("gone", "This member's lease has expired");
    this.#hadLease = true;
  }

  /** Aborts the work under a lease that has lapsed, which a stalled engine would do too late. */
  checkLease(): void {
    const leftMs = this.leaseLeftMs;
    if (leftMs > 0) this.leaseExpiresMs = this.clock.now() + leftMs;
    const failure = this.#hadLease ? this.leaseFailure() : undefined;
    if (failure === undefined) return;
    this.#hadLease = false;
    this.#options.bridge.abortLeases(failure);
  }

  apply({ status, state }: EngineMessage): void {
    if (status === undefined) return;
    // The engine's own aborts are in this batch, with their reasons, unless it has a new lease already.
    if (status.holdsLease) this.checkLease();
    this.status = deepFreeze(status);
    if (state === undefined) return;
    this.watchers.changedSoon();
    this.state = patched(this.state, state.patch);
    this.view = this.#views.of(patched(this.state, state.visible), this.name);
    this.leaderships.epochCounts = state.epochCounts;
  }

  /** Stops this side of a member that has failed. */
  halt(reason: string): void {
    if (this.failure !== undefined) return;
    this.failure = reason;
    this.forfeit();
    this.#options.bridge.abortLeases(failedError("continue", reason, "unknown"));
    this.calls.stop((action, mayHaveRun) =>
      failedError(action, reason, mayHaveRun ? "unknown" : "not-done")
    );
    this.pacer.close();
    this.watchers.end();
  }

  /** Gives up the present lease, and all that was read under it. */
  forfeit(): void {
    this.#forfeited = this.status.lapses;
    this.#options.shared.invalidateAll();
  }

  readonly #refusal = (): Error | undefined => {
    const { pendingBytes } = this.#options.bridge;
    if (pendingBytes <= MIN_PENDING_BYTES || pendingBytes <= defaultMaxDataBytes()) {
      return undefined;
    }
    return new ClusterError(
      "overloaded",
      "Cannot accept a call as too many are waiting: await some before you start more",
    );
  };
}

/** A clone is not frozen. */
export function deepFreeze<T>(value: T): T {
  if (typeof value === "object" && value !== null) {
    Object.values(Object.freeze(value)).forEach(deepFreeze);
  }
  return value;
}
