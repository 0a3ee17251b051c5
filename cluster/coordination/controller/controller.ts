/**
 * The controller: the Raft leader, or the holder of the controller key in etcd. It renews and
 * expires sessions and commits partition assignments.
 *
 * @module
 */
import type { Clock } from "../../../kit/clock.ts";
import type { Faults } from "../../../kit/faults.ts";
import type { Logger } from "../../../kit/logger.ts";
import { Pauses } from "../../../kit/scheduling/clock_waits.ts";
import type { Command, Outcome } from "../core/commands.ts";
import { partitionsInRecovery } from "../core/replicas/recovery.ts";
import { ControllerTerm } from "../core/controller_term.ts";
import type { MemberId, State } from "../core/state.ts";
import { isForeignVersion } from "../core/bootstrap/forks.ts";
import { isUnplaced } from "../core/bootstrap/cohort.ts";
import type { CohortWatch } from "./cohort_watch.ts";
import { confirmHeld } from "./damage_confirmation.ts";
import { isControllerRequest } from "./request_validation.ts";
import type {
  ControllerRequest,
  ControllerResponse,
  DepartRequest,
  JoinRequest,
  RenewRequest,
} from "./messages.ts";
import { type QueryReplicas, recoverReplicas } from "./replica_recovery.ts";
import { readLogEnds } from "./replica_query.ts";
import { intervalOf } from "../core/timing.ts";

/** The consensus log that orders a controller's commands. */
export interface CommandLog {
  /** Commits and applies a command. @throws {Error} When the outcome is unknown. */
  propose(command: Command): Promise<Outcome>;
  /**
   * Whether this member was still the controller at some instant after the call.
   *
   * @throws {Error} When that is unknown.
   */
  verifyLeader(): Promise<boolean>;
  /** The calls of `verifyLeader` that make progress side by side. */
  readonly maxVerifications: number;
  /** Whether this member is the controller now, and forms a quorum with a member that has seen no later term. */
  formsQuorumWith?(member: MemberId, term: number): boolean;
  /** The controller's address, if another member is known to be the controller. */
  leaderAddr(): string | undefined;
  /** Starts replicating the log to a new member. @returns Whether that succeeded. */
  admit(member: MemberId, addr: string): Promise<boolean>;
  /** Called when the controller has nothing left to propose. */
  idle(): void;
}

/** Options of {@link Controller}. */
export interface ControllerOptions {
  readonly log: CommandLog;
  /** The committed state. */
  readonly state: () => State;
  readonly clock: Clock;
  readonly wallMs: () => number;
  readonly leaseMs: number;
  readonly evictAfterMs: number;
  readonly rebalanceDelayMs?: number | undefined;
  readonly fullMembers?: (() => readonly MemberId[]) | undefined;
  /** Caps protocol upgrades, for the sake of members that are about to join or have just left. */
  readonly maxLevel?: () => number;
  readonly logger: Logger;
  readonly fail: Faults["fail"];
  readonly queryReplicas: QueryReplicas;
  readonly cohort: Pick<CohortWatch, "isComplete">;
}

interface Renewal {
  readonly request: RenewRequest;
  readonly respond: (response: ControllerResponse) => void;
}

/** Acts as the controller from `begin()` to `end()`. */
export class Controller {
  readonly #options: ControllerOptions;
  #term: ControllerTerm | undefined;
  /** Pending from an election until its term begins or is lost. */
  #beginning: PromiseWithResolvers<void> | undefined;
  #held = 0;
  #confirmedHeld = 0;
  #renewals: Renewal[] = [];
  #verifications = 0;
  #recovering = false;
  #reconciling = false;
  #dirty = false;
  readonly #pauses = new Pauses();
  #closed = false;
  #malformed = 0;
  /** The last state in which no partition needed recovery. */
  #recoveredState: State | undefined;
  #cancelTick: () => void = () => {};

  constructor(options: ControllerOptions) {
    this.#options = options;
  }

  /** Whether this member is the controller, as far as it knows. */
  get active(): boolean {
    return this.#term !== undefined;
  }

  /** Called after each state change. */
  changed(): void {
    if (this.active) this.#reconcile().catch(this.#options.fail);
  }

  /** Stops permanently. */
  close(): void {
    this.#closed = true;
    this.#pauses.end();
    this.end();
  }

  /** Handles a request from any member, including this one. */
  async handle(request: ControllerRequest): Promise<ControllerResponse> {
    if (!isControllerRequest(request)) {
      if (this.#malformed++ === 0) {
        this.#options.logger.warn("refused a malformed request: do all members run this library?");
      }
      return { type: "refused", reason: "malformed", detail: "the request is malformed" };
    }
    const hold = this.#beginning !== undefined && request.type === "renew"
      ? ++this.#held
      : undefined;
    if (hold !== undefined) await this.#beginning!.promise;
    if (this.#term === undefined) return this.#redirect();
    if (request.type === "join") return await this.#join(request);
    if (request.type === "confirm") {
      const { state, queryReplicas } = this.#options;
      if (!await this.#verifyTerm(this.#term)) return this.#redirect();
      return await confirmHeld(state(), request, queryReplicas);
    }
    if (request.cluster !== this.#options.state().cluster) return { type: "gone" };
    switch (request.type) {
      case "renew": {
        const { state, clock, log } = this.#options;
        // One of the two has continued from an older disk, and their hellos decide which must give in.
        if (isForeignVersion(state(), request.version ?? 0)) return { type: "notController" };
        const adjustment = this.#term.adjustLease(state(), request, clock.now());
        if (adjustment !== undefined) void this.#propose(adjustment);
        // No successor was elected before this was sent, and the lease counts from then.
        const isConfirmed = (hold ?? Infinity) <= this.#confirmedHeld ||
          (request.term !== undefined && log.formsQuorumWith?.(request.member, request.term));
        if (isConfirmed) {
          const verdict = this.#term?.renewed(state(), request, clock.now());
          if (verdict !== undefined) return verdict;
        }
        return await new Promise((respond) => {
          this.#renewals.push({ request, respond });
          // Other renewals wait for the next tick: one leadership check each is quadratic in
          // members.
          if (request.urgent || (request.profile.leaseMs ?? 0) < this.#options.leaseMs) {
            this.#flushRenewals().catch(this.#options.fail);
          }
        });
      }
      case "command": {
        const command = this.#term.commandFor(this.#options.state(), request.command);
        const outcome = await this.#propose(
          "atMs" in command ? { ...command, atMs: this.#options.wallMs() } : command,
        );
        return outcome === undefined ? this.#redirect() : { type: "outcome", outcome };
      }
      case "exited":
        this.#term.exited(this.#options.state(), request.session, this.#options.clock.now());
        this.changed();
        return { type: "wait" };
      case "depart":
        return await this.#depart(request);
    }
  }

  #redirect(): ControllerResponse {
    return { type: "notController", addr: this.#options.log.leaderAddr() };
  }

  /** Holds renewals until `begin()` or `end()`, which spares their senders a retry. */
  elected(): void {
    if (!this.#closed && this.#term === undefined) this.#beginning ??= Promise.withResolvers();
  }

  /** The number of renewals that were ever held. */
  get held(): number {
    return this.#held;
  }

  /**
   * Starts a term. The state must include all earlier commits.
   *
   * @param confirmedHeld The value of {@link held} before a proposal that this term has committed.
   * Those renewals need no further leadership check.
   */
  begin(confirmedHeld: number = 0): void {
    if (this.#closed || this.#term !== undefined) return;
    this.#confirmedHeld = confirmedHeld;
    const { clock, state } = this.#options;
    this.#term = new ControllerTerm(state(), this.#options, clock.now());
    this.#releaseRenewals();
    this.#tick();
  }

  /** Ends the term. */
  end(): void {
    this.#term = undefined;
    this.#cancelTick();
    this.#releaseRenewals();
    for (const { respond } of this.#renewals.splice(0)) respond(this.#redirect());
  }

  #releaseRenewals(): void {
    this.#beginning?.resolve();
    this.#beginning = undefined;
  }

  #tick(): void {
    const { clock, leaseMs } = this.#options;
    this.#cancelTick = clock.setTimer(intervalOf(leaseMs, "retryMs"), () => this.#tick());
    if (this.#renewals.length > 0) this.#flushRenewals().catch(this.#options.fail);
    this.#reconcile().catch(this.#options.fail);
    if (this.#term !== undefined) this.#measureRoundTrips(this.#term);
  }

  /** An empty query serves as a ping. */
  #measureRoundTrips({ transferWindow }: ControllerTerm): void {
    const { clock, state, queryReplicas } = this.#options;
    const sentMs = clock.now();
    for (const name of transferWindow.duePings(sentMs)) {
      const addr = state().members.find((member) => member.name === name)?.addr;
      if (addr === undefined) continue;
      readLogEnds({ addr, partitions: [] }, queryReplicas).then((reports) => {
        if (reports !== undefined) transferWindow.pinged(name, clock.now() - sentMs);
      }).catch(this.#options.fail);
    }
  }

  /** Verifies leadership, then answers the renewals that arrived before the check started. */
  async #flushRenewals(): Promise<void> {
    if (this.#verifications >= this.#options.log.maxVerifications) return;
    this.#verifications++;
    const { state, clock } = this.#options;
    const renewals = this.#renewals.splice(0);
    const term = this.#term;
    const confirmed = term !== undefined && await this.#verifyTerm(term);
    this.#verifications--;
    for (const { request, respond } of renewals) {
      const known = confirmed ? term.renewed(state(), request, clock.now()) : this.#redirect();
      if (known !== undefined) respond(known);
      else this.#openSession(request).then(respond).catch(this.#options.fail);
    }
    if (this.#renewals.some(({ request }) => request.urgent)) {
      this.#flushRenewals().catch(this.#options.fail);
    }
  }

  async #verifyTerm(term: ControllerTerm): Promise<boolean> {
    return await this.#options.log.verifyLeader().catch(() => false) && this.#term === term;
  }

  async #openSession({ member, processId, profile }: RenewRequest): Promise<ControllerResponse> {
    const { state, clock, wallMs } = this.#options;
    const atMs = wallMs();
    const quarantine = this.#term?.admit(state(), member, clock.now());
    const outcome = await this.#propose({
      type: "open",
      member,
      processId,
      profile: { ...profile, ...this.#term?.annotations(state(), member, atMs) },
      atMs,
      ...(quarantine !== undefined && { quarantine }),
    });
    if (outcome === undefined) return this.#redirect();
    // An earlier request may have opened the session, and it may already be expiring.
    if (outcome.done) {
      return this.#term?.renewed(state(), { member, processId, profile }, clock.now()) ??
        { type: "wait" };
    }
    return outcome.reason === "gone" ? { type: "gone" } : { type: "wait" };
  }

  /**
   * Admits a member. If its name has a session, the join waits for that to expire, and is refused
   * if it is renewed.
   */
  async #join(request: JoinRequest): Promise<ControllerResponse> {
    const { state, clock, wallMs } = this.#options;
    const { cluster, partitions, hash } = state();
    const { member } = request;
    const verdict = this.#term!.checkJoin(
      state(),
      { ...request, addr: request.profile.addr },
      clock.now(),
    );
    if (verdict !== undefined) return verdict;
    const profile = { ...request.profile, ...this.#term!.annotations(state(), member, wallMs()) };
    const outcome = await this.#propose({ type: "join", member, profile });
    if (outcome === undefined) return this.#redirect();
    if (!outcome.done) return { type: "wait" };
    if (!await this.#options.log.admit(member, profile.addr)) return { type: "wait" };
    return { type: "joined", cluster, partitions: partitions.length, hash };
  }

  /** Ends a session on request, and removes the member unless it will return. */
  async #depart({ member, session, returns }: DepartRequest): Promise<ControllerResponse> {
    const { clock, wallMs, state } = this.#options;
    const term = this.#term!;
    const ended = await this.#propose(
      term.depart(state(), { member, session, atMs: wallMs() }, clock.now()),
    );
    if (ended === undefined) return this.#redirect();
    if (returns) return { type: "outcome", outcome: ended };
    const outcome = await this.#propose(
      term.evict(state(), { member, reason: "left", atMs: wallMs() }),
    );
    return outcome === undefined ? this.#redirect() : { type: "outcome", outcome };
  }

  /** Proposes commands one at a time, each based on the result of the previous one. */
  async #reconcile(): Promise<void> {
    this.#dirty = true;
    if (this.#reconciling) return;
    this.#reconciling = true;
    const { state, clock, wallMs, logger, cohort } = this.#options;
    try {
      while (this.#dirty) {
        this.#dirty = false;
        const term = this.#term;
        if (term === undefined) return;
        term.setFull(this.#options.fullMembers?.() ?? []);
        const command = term.next(
          state(),
          clock.now(),
          wallMs(),
          this.#options.maxLevel?.() ?? Infinity,
          cohort.isComplete() || !isUnplaced(state()),
        );
        this.#confirmReplicas(term);
        if (command === undefined) break;
        const outcome = await this.#propose(command);
        if (!outcome?.done) continue;
        this.#dirty = true;
        if (command.type === "upgrade") {
          logger.info("raised the protocol level", { protocol: command.level });
        } else if (command.type === "end") {
          logger.warn("a member's session expired, so it lost its leaderships", {
            member: command.member,
          });
        }
      }
      if (this.#term !== undefined) {
        this.#options.log.idle();
        if (state() !== this.#recoveredState) this.#recoverReplicas().catch(this.#options.fail);
      }
    } finally {
      this.#reconciling = false;
    }
  }

  #confirmReplicas({ retention }: ControllerTerm): void {
    const { clock, queryReplicas } = this.#options;
    for (const query of retention.queries(clock.now())) {
      readLogEnds(query, queryReplicas).then((reports) => {
        retention.settled(query, reports, clock.now());
        this.changed();
      }).catch(this.#options.fail);
    }
  }

  async #recoverReplicas(): Promise<void> {
    if (this.#recovering) return;
    this.#recovering = true;
    const { state, queryReplicas, wallMs, clock, leaseMs } = this.#options;
    const before = state();
    try {
      const changes = await recoverReplicas(before, queryReplicas);
      if (changes.length > 0) await this.#propose({ type: "assign", changes, atMs: wallMs() });
    } catch {
      // A member did not respond. The next attempt queries all of them again.
    }
    if (partitionsInRecovery(before).length > 0) {
      await this.#pauses.pause(clock, intervalOf(leaseMs, "checkMs"));
    } else this.#recoveredState = before;
    this.#recovering = false;
  }

  /** Commits a command. Returns `undefined` after a timeout or a loss of leadership. */
  async #propose(command: Command): Promise<Outcome | undefined> {
    try {
      return await this.#options.log.propose(command);
    } catch (error) {
      this.#options.logger.debug("a command was not committed", { type: command.type, error });
      return undefined;
    }
  }
}
