/**
 * A member's side of the controller protocol: join, session renewal, commands and departure.
 *
 * @module
 */
import { Calls } from "../../kit/calls.ts";
import { LogThrottle } from "../../kit/logger.ts";
import { InvariantError } from "../../kit/pure/assert.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import { Pauses } from "../../kit/scheduling/clock_waits.ts";
import type { Command, Outcome } from "../core/commands.ts";
import { type Instant, SessionLease } from "../core/sessions/lease.ts";
import { hasSessionEnded, type MemberId, memberOf, type State } from "../core/state.ts";
import { StateWatchdog } from "../core/sessions/state_watchdog.ts";
import { ClusterError } from "../errors.ts";
import type { StrategyOptions } from "../strategy.ts";
import type { RaftControllerClient } from "../raft/controller_client.ts";
import { LogWatchdog } from "../raft/log_watchdog.ts";
import type { RaftNode } from "../../raft/mod.ts";
import type { JoinRequest } from "./messages.ts";
import { joinError, sendCommand } from "./send_command.ts";
import type { TurnClock } from "../../kit/scheduling/turn_clock.ts";
import { ExtensionDemand, usualLeaseMs } from "../core/sessions/lease_extensions.ts";

/** A member's identity and the cluster that it belongs to. */
export interface Membership {
  readonly member: MemberId;
  readonly state: State;
  /** A new object after each admission; `undefined` while it is not a member. */
  readonly group: { readonly cluster: string; readonly node?: RaftNode<Outcome> } | undefined;
  /** Called when a cluster has admitted the member. */
  enter(cluster: string): Promise<void>;
  /** Chooses an incarnation above the given one, which used the same name. */
  advanceIncarnation(incarnation: number): void;
  /** Called when the member was evicted from that cluster. */
  forget(cluster: string): Promise<void>;
}

type SessionOptions = StrategyOptions & { readonly leaseMs: number; readonly turns: TurnClock };
type ControllerClient = Pick<RaftControllerClient, "request" | "requestAt">;

const WARN_INTERVAL_MS = 30_000;
const HUNG_LOG =
  "the disk of the Raft log does not respond, so this member leads nothing: check its volume";
const NO_COMMITS =
  "this member steps down as the controller, as its changes reach no majority: check its network, and the MTU on the path";
const BLOCKED =
  "this member's lease has expired, as its event loop was blocked or its process paused: move long synchronous work to a worker, join with thread: true, or give it more CPU";
const STALE_STATE =
  "this member receives no updates of the cluster's state, so it leads nothing: check its network, and the MTU on the path";

/** Whether the controller and one member form a majority. */
function hasFewVoters(node: RaftNode<Outcome> | undefined): boolean {
  return node !== undefined && node.status.config.voters.length <= 3;
}

/** The successive sessions of one process. */
export class MemberSession {
  readonly #options: SessionOptions;
  readonly #identity: Membership;
  readonly #controller: ControllerClient;
  readonly #lease: SessionLease;
  readonly #started = Promise.withResolvers<void>();
  /** Random id of this process. */
  readonly processId: string;
  /** Why this member gets no session, until it has one again. */
  refusal: string | undefined;
  readonly #throttle = new LogThrottle(WARN_INTERVAL_MS);
  /** Whether a membership transition is in progress. */
  #busy = false;
  #lastContactMs = -Infinity;
  /** Whether a caller may have observed an expired lease since the last renewal. */
  #lapsed = true;
  readonly #pauses = new Pauses();
  readonly #calls = new Calls();
  #watchdog: LogWatchdog | undefined;
  readonly #stateWatchdog: StateWatchdog;
  readonly #demand: ExtensionDemand;
  readonly #usualMs: number;
  /** The length of the last lease that was granted. */
  grantedMs: number;
  #sentMs = -Infinity;
  #abandoned = false;
  /** The session whose end this process has announced. */
  #forfeited = 0;
  #closed = false;
  #cancelRenewal: () => void = () => {};

  constructor(options: SessionOptions, identity: Membership, controller: ControllerClient) {
    this.#options = options;
    this.#identity = identity;
    this.#controller = controller;
    this.processId = Math.floor(options.random() * 2 ** 52).toString(36);
    this.#usualMs = this.grantedMs = usualLeaseMs(options.leaseMs, options.hasSlowHops === true);
    this.#lease = new SessionLease(this.#usualMs);
    this.#stateWatchdog = new StateWatchdog(options.leaseMs, options.clock.now());
    this.#demand = new ExtensionDemand(options.leaseMs, options.hasSlowHops);
    this.#started.promise.catch(() => {});
    options.turns.turnListeners.add((blockedMs) => this.#turned(blockedMs));
  }

  /** Whether this member's event loop has lately been too slow for the configured lease. */
  get isSlow(): boolean {
    return this.#demand.wantsExtension(this.#options.clock.now());
  }

  /** Until it has a longer lease, a slow member renews in each turn, since the responses take several. */
  #turned(blockedMs: number): void {
    const { clock, leaseMs } = this.#options;
    if (!this.#demand.turn(blockedMs, clock.now()) || this.number === 0) return;
    const expiredAgoMs = clock.now() - this.untilMs;
    if (expiredAgoMs >= 0 && expiredAgoMs <= blockedMs) {
      this.#options.logger.warn(BLOCKED, { blockedMs: Math.round(blockedMs) });
    }
    if (this.grantedMs === this.#usualMs && clock.now() - this.#sentMs >= leaseMs / 20) {
      this.renew();
    }
  }

  /** The session number, or 0 before the first session. */
  get number(): number {
    return this.#lease.session;
  }

  /** Whether the lease is valid now. */
  get holdsLease(): boolean {
    if (this.#lease.holds(this.#now())) return true;
    this.#lapsed = true;
    return false;
  }

  /** See {@link SessionLease.permitsReads}. */
  holdsReadLease(version: number, now: Instant): boolean {
    return this.#lease.permitsReads(version, now);
  }

  readLeaseExpiresMs(version: number): number {
    return this.#lease.readsUntilMs(version);
  }

  /** When the lease expires, on the monotonic clock. */
  get untilMs(): number {
    return this.#lease.untilMs;
  }

  /** When the last renewal that a controller answered was sent. */
  get lastContactMs(): number {
    return this.#lastContactMs;
  }

  /** Runs `prepare`, and resolves when the first session is open. */
  async open(prepare: () => Promise<void>, signal: AbortSignal | undefined): Promise<void> {
    const abort = () => this.#started.reject(signal!.reason);
    signal?.addEventListener("abort", abort, { once: true });
    if (signal?.aborted) abort();
    try {
      await prepare();
      this.renew();
      await this.#started.promise;
    } finally {
      signal?.removeEventListener("abort", abort);
    }
  }

  /** Rejects a pending `open()`. */
  refuse(error: Error): void {
    this.#started.reject(error);
  }

  /** Discards the session after a change of cluster. */
  forget(): void {
    this.#lease.forget();
    this.#stateWatchdog.observe(0);
    this.#lastContactMs = -Infinity;
    this.#options.sessionChanged();
  }

  /** Drops the lease and stops renewing. Must precede any message that lets another member lead. */
  abandon(): void {
    this.#abandoned = true;
    this.#cancelRenewal();
    this.#lease.ended();
  }

  /** {@link abandon} for a member that has failed. It then has no quorum, and so does not depart. */
  halt(): void {
    this.abandon();
    this.#lastContactMs = -Infinity;
    this.#calls.stop();
  }

  /** Drops this session's lease permanently. A process that survives gets a new session. */
  forfeit(): void {
    this.#forfeited = this.number;
    this.#lease.ended();
    this.#options.sessionChanged();
  }

  /** Tells the controller that a session was forfeited, until it has ended or would have expired. */
  async reportExit(session: number): Promise<void> {
    const { clock, leaseMs } = this.#options;
    const { cluster } = this.#identity.state;
    const untilMs = clock.now() + leaseMs;
    while (!this.#closed && clock.now() < untilMs) {
      if (hasSessionEnded(this.#identity.state, session)) return;
      // Not awaited: it may go to the process that has exited.
      this.#controller.request({ type: "exited", cluster, session }).catch(this.#options.fail);
      await this.#pause(leaseMs / 50);
    }
  }

  /** Asks the controller to end the abandoned session. @returns Whether it has ended. */
  async depart(returns: boolean): Promise<boolean> {
    const { member, state: { cluster } } = this.#identity;
    const { session } = this.#lease;
    if (session === 0) return true;
    const response = await this.#controller.request({
      type: "depart",
      cluster,
      member,
      session,
      returns,
    });
    return response?.type === "outcome";
  }

  /** Stops all requests. */
  close(): void {
    this.abandon();
    this.#closed = true;
    this.#calls.stop();
    this.#pauses.end();
    this.#options.turns.close();
    this.#started.reject(new StoppedError("start"));
  }

  /** Commits a command; see {@link sendCommand}. */
  send(command: Command, signal?: AbortSignal): Promise<Outcome> {
    return this.#calls.run(
      "change the cluster",
      signal ? { signal } : {},
      (scope) =>
        sendCommand(command, {
          attempt: () =>
            this.#controller.request({
              type: "command",
              cluster: this.#identity.state.cluster,
              command,
            }),
          pause: () => this.#pause(this.#options.leaseMs / 20),
          clock: this.#options.clock,
          signal: scope,
        }),
    );
  }

  /** Runs one membership transition at a time. The strategy retries those that fail. */
  async transition(change: () => Promise<void> | void): Promise<void> {
    if (this.#busy || this.#closed) return;
    this.#busy = true;
    try {
      await change();
    } catch (error) {
      if (error instanceof InvariantError) return this.#options.fail(error);
      // A system error code means that the directory is unusable, which `start()` must report.
      const { code } = error as { readonly code?: string };
      if (error instanceof ClusterError || code) this.#started.reject(error);
      const heldBack = this.#throttle.pass(String(error), this.#options.clock.now());
      if (heldBack === undefined) return;
      this.#options.logger.warn("could not become a member; trying again", { error, heldBack });
    } finally {
      this.#busy = false;
    }
  }

  /** Joins a cluster that has a quorum. */
  async join(addrs: readonly string[]): Promise<void> {
    const { leaseMs } = this.#options;
    let tries = [...addrs];
    for (let attempts = 0; attempts < 100 && tries.length > 0 && !this.#closed; attempts++) {
      const response = await this.#controller.requestAt(tries.shift()!, {
        type: "join",
        ...this.#requester(),
      });
      if (this.#closed) return;
      switch (response?.type) {
        case "joined":
          await this.#identity.enter(response.cluster);
          return this.renew();
        case "notController":
          if (response.addr !== undefined) tries = [response.addr, ...tries];
          break;
        case "older":
          this.#identity.advanceIncarnation(response.incarnation);
          tries = [...addrs];
          break;
        case "refused":
          throw this.#refused(response);
        case "wait":
          await this.#pause(leaseMs / 10);
          tries = [...addrs];
          break;
      }
    }
  }

  /** Renews the session now and every quarter of a lease, or twice as often. */
  renew(): void {
    const { clock, leaseMs } = this.#options;
    const { group } = this.#identity;
    this.#cancelRenewal();
    if (this.#abandoned || group === undefined) return;
    const isNew = this.#lease.session === 0; // startup waits for the first response
    this.#renewIn(isNew ? Math.min(leaseMs / 20, 250) : leaseMs / (this.#isFrequent ? 8 : 4));
    if (!isNew && (!this.holdsLease || clock.now() - this.#lastContactMs > this.grantedMs * 0.4)) {
      this.#lapsed = true;
      this.#options.sessionChanged();
    }
    const fault = this.#checkLog(group.node) ? HUNG_LOG : this.#options.fault?.();
    if (fault === undefined) this.renewOnce(group).catch(this.#options.fail);
    else this.#reportFault(fault);
  }

  /** Among few voters, a renewal that carries the term needs no leadership check, and so costs little. */
  get #isFrequent(): boolean {
    return this.#options.hasSlowHops === true && hasFewVoters(this.#identity.group?.node);
  }

  #reportFault(reason: string): void {
    this.#lapsed = true;
    if (this.refusal === reason) return;
    this.#options.logger.error(this.refusal = reason);
    this.#options.sessionChanged();
  }

  /** @returns Whether its disk hangs. */
  #checkLog(node: RaftNode<Outcome> | undefined): boolean {
    if (node === undefined) return false;
    const { clock, leaseMs, unreachable, suspect, logger } = this.#options;
    if (this.#watchdog?.node !== node) this.#watchdog = new LogWatchdog(node, leaseMs, clock.now());
    if (this.#watchdog.checkCommits(unreachable?.() ?? [], this.holdsLease, clock.now())) {
      logger.warn(NO_COMMITS);
    }
    for (const voter of this.#watchdog.suspects(clock.now())) suspect?.(voter);
    return this.#watchdog.check(clock.now());
  }

  /** Sends one renewal. */
  async renewOnce(group: NonNullable<Membership["group"]>): Promise<void> {
    const { sessionChanged } = this.#options;
    const sentAt = this.#now();
    const leaseStartMs = this.#lease.timeOf(sentAt);
    const { cluster, node } = group;
    const unreachable = this.#options.unreachable?.() ?? [];
    const { version } = this.#identity.state;
    if (this.#options.isOverloaded?.()) this.#demand.overloaded(sentAt.monotonicMs);
    const { isSlow } = this;
    const { leaseMs } = this.#options;
    const intervalMs = sentAt.monotonicMs - this.#sentMs;
    const isPressed = isSlow || this.#isFrequent || this.#demand.hadSlowTurn(sentAt.monotonicMs) ||
      intervalMs < leaseMs / 5 || intervalMs > leaseMs * 0.3;
    this.#sentMs = sentAt.monotonicMs;
    const isStale = this.#stateWatchdog.check(version, sentAt.monotonicMs, isSlow);
    const response = await this.#controller.request({
      type: "renew",
      cluster,
      ...this.#requester(),
      processId: this.processId,
      ...((!this.holdsLease || this.#lapsed || isPressed) && { urgent: true }),
      ...(isSlow && { extendedLeaseMs: this.#demand.extendedMs }),
      ...(isPressed && node !== undefined && { term: node.status.term }),
      ...(unreachable.length > 0 && { unreachable }),
      ...(isStale && { staleVersion: version }),
    });
    if (group !== this.#identity.group || this.#abandoned || response === undefined) return;
    if (response.type !== "notController") {
      this.#lastContactMs = Math.max(this.#lastContactMs, sentAt.monotonicMs);
    } else if (this.holdsLease) this.#renewIn(this.#options.leaseMs / 20); // keep the lease across an election
    // Only a response shows that the fault is not an outage of the controller.
    if (isStale && response.type !== "notController") this.#reportFault(STALE_STATE);
    if (response.type === "session") {
      if (response.number === this.#forfeited) {
        return void this.reportExit(response.number).catch(this.#options.fail);
      }
      const isChange = !this.holdsLease || this.#lapsed || response.number !== this.number;
      this.#lapsed = false;
      const hops = isPressed && hasFewVoters(node) ? 2 : 4;
      this.#demand.renewed(this.#options.clock.now() - sentAt.monotonicMs, hops);
      if (!isStale) this.refusal = undefined;
      this.#stateWatchdog.observe(response.readsFrom ?? 0);
      // The local state must show the extension too, as a re-bootstrap may continue from it.
      const recordedMs = memberOf(this.#identity.state, this.#identity.member)?.leaseMs ?? 0;
      const extendedMs = Math.min(response.leaseMs ?? 0, recordedMs);
      this.grantedMs = Math.max(this.#usualMs, extendedMs);
      this.#lease.renewed(response.number, leaseStartMs, response.readsFrom, extendedMs);
      if (isChange) sessionChanged();
      this.#started.resolve();
    } else if (response.type === "gone") void this.transition(() => this.#identity.forget(cluster));
    else if (response.type === "refused") this.#started.reject(this.#refused(response));
  }

  /** A member that has started can report a refusal only in its health. */
  #refused(response: Parameters<typeof joinError>[0]): ClusterError {
    const error = joinError(response, this.#options.name);
    if (this.refusal !== error.message && !this.holdsLease) {
      this.refusal = error.message;
      this.#options.sessionChanged();
    }
    return error;
  }

  #renewIn(ms: number): void {
    this.#cancelRenewal();
    this.#cancelRenewal = this.#options.clock.setTimer(ms, () => this.renew());
  }

  #requester(): Omit<JoinRequest, "type"> {
    const { profile, partitions, hash } = this.#options;
    return {
      member: this.#identity.member,
      profile: { ...profile(), leaseMs: this.#usualMs },
      ...(partitions !== undefined && { partitions }),
      ...(hash !== undefined && { hash }),
    };
  }

  #now(): Instant {
    const { clock, wallMs } = this.#options;
    return { monotonicMs: clock.now(), wallMs: wallMs() };
  }

  #pause(ms: number): Promise<void> {
    return this.#pauses.pause(this.#options.clock, Math.min(ms, 250));
  }
}
