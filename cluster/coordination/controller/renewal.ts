import type { TurnClock } from "../../../kit/scheduling/turn_clock.ts";
import { levelOf } from "../core/levels.ts";
import { isAwaited, needsMigration } from "../core/migration.ts";
import { hasZones } from "../core/replicas/zone_shares.ts";
import { type Instant, SessionLease } from "../core/sessions/lease.ts";
import { FailoverBound } from "../core/sessions/lease_extensions.ts";
import { LeasePolicy, type LeaseState } from "../core/sessions/lease_policy.ts";
import { StateWatchdog } from "../core/sessions/state_watchdog.ts";
import { type MemberId, memberOf, type State } from "../core/state.ts";
import type { Timing } from "../core/timing.ts";
import type { RaftControllerClient } from "../raft/controller_client.ts";
import type { Damage } from "../storage/damage.ts";
import type { StrategyOptions } from "../strategy.ts";
import type { MemberName } from "./member_name.ts";
import { type ControllerResponse, isEarly, type JoinRequest } from "./messages.ts";
import type { OldPeers } from "./old_peers.ts";

/** A member's identity and the cluster that it belongs to. */
export interface Membership {
  readonly name: MemberName;
  readonly member: MemberId;
  /** See `Profile.origin`. */
  readonly origin: number | undefined;
  /** The cluster that its directory belongs to, if any. */
  readonly homeCluster: string | undefined;
  /** The damage that it has found in its Raft log, until that is repaired. */
  readonly damage?: Damage | undefined;
  readonly state: State;
  /** A new object after each admission; `undefined` while it is not a member. */
  readonly group: { readonly cluster: string; readonly term?: number } | undefined;
  /** Called when a cluster has admitted the member. */
  enter(cluster: string): Promise<void>;
  /** Chooses an incarnation above the given one, which used the same name. */
  advanceIncarnation(incarnation: number): void;
  /** Called when the member was evicted from that cluster. */
  forget(cluster: string): Promise<void>;
}

/** Options of a member's sessions. */
export interface SessionOptions extends StrategyOptions {
  readonly leaseMs: number;
  readonly timing: Timing;
  readonly turns: TurnClock;
  readonly identity: Membership;
  readonly oldPeers: OldPeers;
  /** Whether the member may have a session in its present cluster. @default {it may} */
  readonly mayRenew?: () => boolean;
  /** Cause and remedy, while the member's disk keeps it from receiving the cluster's state. */
  readonly diskProblem?: () => string | undefined;
  /** Called when the controller makes a renewal wait, as for an earlier process's session. */
  readonly waits?: () => void;
  readonly controller: Pick<RaftControllerClient, "request" | "requestAt">;
}

type ResponseListener = (response: ControllerResponse, cluster: string) => void;

const BLOCKED =
  "this member's lease has expired, as its event loop was blocked or its process paused: move long synchronous work to a worker, join with thread: true, or give it more CPU";
const STALE_STATE = "this member receives no updates of the cluster's state, so it leads nothing";

/** Opens and renews the sessions of one process, as its {@link LeasePolicy} decides. */
export class SessionRenewal {
  readonly lease: SessionLease;
  readonly policy: LeasePolicy;
  /** Random id of this process. */
  readonly processId: string;
  /** Why this member gets no session, until it has one again. */
  refusal: string | undefined;
  /** When the last renewal that a controller answered was sent. */
  lastContactMs: number = -Infinity;
  /** The session whose end this process has announced. */
  forfeited: number = 0;
  failoverMs: number;
  readonly #options: SessionOptions;
  readonly #responded: ResponseListener;
  readonly #stateWatchdog: StateWatchdog;
  readonly #failoverBound = new FailoverBound();
  #abandoned = false;
  #isFaultLogged = false;
  #cancelRenewal: () => void = () => {};

  constructor(options: SessionOptions, responded: ResponseListener) {
    const { clock, leaseMs, logger } = this.#options = options;
    this.#responded = responded;
    this.processId = Math.floor(options.random() * 2 ** 52).toString(36);
    this.policy = new LeasePolicy(leaseMs, options.hasSlowHops);
    this.lease = new SessionLease(this.policy.usualMs);
    this.failoverMs = options.timing.failoverMs;
    this.#stateWatchdog = new StateWatchdog(leaseMs, clock.now());
    options.turns.turnListeners.add((blockedMs) => {
      if (!this.policy.turn(blockedMs, clock.now())) return;
      const expiredAgoMs = clock.now() - this.lease.untilMs;
      if (expiredAgoMs >= 0 && expiredAgoMs <= blockedMs) {
        logger.warn(BLOCKED, { blockedMs: Math.round(blockedMs) });
      }
      if (this.policy.renewsAfterSlowTurn(clock.now())) this.renew();
    });
  }

  get state(): LeaseState {
    return this.policy.stateAt(this.#options.clock.now());
  }

  get holdsLease(): boolean {
    return this.lease.holds(this.#now());
  }

  get requester(): Omit<JoinRequest, "type"> {
    const { identity, profile, partitions, hash } = this.#options;
    const own = profile();
    return {
      member: identity.member,
      profile: {
        ...own,
        ...(isAwaited(identity.state, identity.name.value) &&
          { protocols: [levelOf(identity.state), own.protocols![1]] as const }),
        leaseMs: this.policy.usualMs,
        ...(identity.origin !== undefined && { origin: identity.origin }),
      },
      ...(partitions !== undefined && { partitions }),
      ...(hash !== undefined && { hash }),
    };
  }

  /** Whether the member has a state, and that is below the level from which it serves. */
  get awaitsMigration(): boolean {
    const { state } = this.#options.identity;
    return state.cluster !== "" && needsMigration(state);
  }

  /** Whether the member may send requests to the controller, which must not be of an old release. */
  mayAsk(): boolean {
    return !this.awaitsMigration || this.#options.oldPeers.areRuledOut();
  }

  /** Discards the session after a change of cluster. */
  forget(): void {
    this.lease.forget();
    this.policy.forget();
    this.#stateWatchdog.observe(0);
    this.lastContactMs = -Infinity;
    this.#options.sessionChanged();
  }

  /** Drops the lease and stops renewing. Must precede any message that lets another member lead. */
  abandon(): void {
    this.#abandoned = true;
    this.#cancelRenewal();
    this.lease.ended();
  }

  /** Drops this session's lease permanently. A process that survives gets a new session. */
  forfeit(): void {
    this.forfeited = this.lease.session;
    this.lease.ended();
    this.#options.sessionChanged();
  }

  /** Renews the session now, and from then on at the policy's interval. */
  renew(): void {
    const { identity: { group, state }, clock } = this.#options;
    this.#cancelRenewal();
    if (this.#abandoned || group === undefined) return;
    this.#renewIn(this.policy.intervalMs);
    this.failoverMs = this.#failoverBound.update(state, this.policy.usualMs, clock.now());
    if (this.lease.session !== 0 && this.#isInDoubt) this.#options.sessionChanged();
    const fault = this.#options.fault?.();
    if (fault === undefined) this.renewOnce(group).catch(this.#options.fail);
    else this.#reportFault(fault);
  }

  /** Sends one renewal. */
  async renewOnce(group: NonNullable<Membership["group"]>): Promise<void> {
    const { identity, controller, timing, sessionChanged, mayRenew } = this.#options;
    if (!this.mayAsk() || mayRenew?.() === false) return;
    const sentAt = this.#now(), sentMs = sentAt.monotonicMs;
    const leaseStartMs = this.lease.timeOf(sentAt);
    const { cluster, term } = group;
    const unreachable = this.#options.unreachable?.() ?? [];
    const isZoned = this.#options.profile().zone !== undefined || hasZones(identity.state);
    const memory = isZoned ? this.#options.memoryReport?.() : undefined;
    const { version } = identity.state;
    if (this.#options.isOverloaded?.()) this.policy.overloaded(sentMs);
    const isStale = this.#stateWatchdog.check(version, sentMs, this.state === "slow");
    const response = await controller.request({
      type: "renew",
      cluster,
      ...this.requester,
      processId: this.processId,
      ...this.policy.request(this.holdsLease, sentMs),
      ...(term !== undefined && { term, version }),
      ...(this.#options.hasUncompared?.() && { uncompared: true }),
      ...(unreachable.length > 0 && { unreachable }),
      ...(memory !== undefined && { memory }),
      ...(isStale && { staleVersion: version }),
    });
    if (group !== identity.group || this.#abandoned || response === undefined) return;
    if (isEarly(response) || mayRenew?.() === false) return;
    if (response.type !== "notController") {
      this.lastContactMs = Math.max(this.lastContactMs, sentMs);
      // Only a response shows that the fault is not an outage of the controller.
      if (isStale) {
        const { addr } = this.#options.profile();
        this.#reportFault(
          this.#options.diskProblem?.() ??
            `${STALE_STATE}: check that the others can connect to ${addr} (a firewall, or CK_ADVERTISE), and then the MTU on the path`,
        );
      }
    } else if (this.holdsLease) this.#renewIn(timing.retryMs); // keep the lease across an election
    if (response.type === "session" && response.number !== this.forfeited) {
      const isChange = this.#isInDoubt || response.number !== this.lease.session;
      if (!isStale) this.#endFault();
      this.#stateWatchdog.observe(response.readsFrom ?? 0);
      // The local state must show the extension too, as a re-bootstrap may continue from it.
      const recordedMs = memberOf(identity.state, identity.member)?.leaseMs ?? 0;
      const extendedMs = Math.min(response.leaseMs ?? 0, recordedMs);
      this.policy.granted(sentMs, extendedMs);
      this.lease.renewed(response.number, leaseStartMs, response.readsFrom, extendedMs);
      if (isChange) sessionChanged();
    }
    this.#responded(response, cluster);
  }

  /** Whether health or leaderships may have changed since the last renewal. */
  get #isInDoubt(): boolean {
    return !this.holdsLease || !!this.refusal || this.policy.isOverdue(this.#options.clock.now());
  }

  #reportFault(reason: string): void {
    if (this.refusal === reason) return;
    this.#options.logger.error(this.refusal = reason);
    this.#isFaultLogged = true;
    this.#options.sessionChanged();
  }

  #endFault(): void {
    if (this.#isFaultLogged) this.#options.logger.warn("this member can lead again");
    this.#isFaultLogged = false;
    this.refusal = undefined;
  }

  #renewIn(ms: number): void {
    this.#cancelRenewal();
    this.#cancelRenewal = this.#options.clock.setTimer(ms, () => this.renew());
  }

  #now(): Instant {
    return { monotonicMs: this.#options.clock.now(), wallMs: this.#options.wallMs() };
  }
}
