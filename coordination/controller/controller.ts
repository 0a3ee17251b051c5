/**
 * The controller: the Raft leader, or the holder of the controller key in etcd. It renews and
 * expires sessions and commits partition assignments.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import type { Logger } from "../../kit/logger.ts";
import type { Command, Outcome } from "../core/commands.ts";
import { doubtful } from "../core/control.ts";
import { ControllerTerm } from "../core/controller_term.ts";
import type { MemberId, State } from "../core/state.ts";
import { isControllerQuestion } from "./request_validation.ts";
import type {
  ByeQuestion,
  ControllerAnswer,
  ControllerQuestion,
  JoinQuestion,
  RenewQuestion,
} from "./messages.ts";
import { type AskMember, settleDoubt } from "./replica_recovery.ts";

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
  readonly logger: Logger;
  readonly askMember: AskMember;
}

interface Renewal {
  readonly question: RenewQuestion;
  readonly answer: (answer: ControllerAnswer) => void;
}

/** Caps the tick interval, so that a long lease does not delay other work. */
const LONGEST_LOOK_MS = 250;

/** Acts as the controller from `begin()` to `end()`. */
export class Controller {
  readonly #options: ControllerOptions;
  #reign: ControllerTerm | undefined;
  #renewals: Renewal[] = [];
  #confirming = false;
  #doubting = false;
  #acting = false;
  #again = false;
  #closed = false;
  #malformed = 0;
  /** The last state in which no partition needed recovery. */
  #certain: State | undefined;
  #cancelLook: () => void = () => {};

  constructor(options: ControllerOptions) {
    this.#options = options;
  }

  /** Whether this member is the controller, as far as it knows. */
  get active(): boolean {
    return this.#reign !== undefined;
  }

  /** Called after each state change. */
  changed(): void {
    if (this.active) void this.#act();
  }

  /** Stops permanently. */
  close(): void {
    this.#closed = true;
    this.end();
  }

  /** Handles a request from any member, including this one. */
  async answer(question: ControllerQuestion): Promise<ControllerAnswer> {
    if (!isControllerQuestion(question)) {
      if (this.#malformed++ === 0) {
        this.#options.logger.warn("refused a malformed question: do all members run this library?");
      }
      return { type: "refused", reason: "malformed", detail: "the question is malformed" };
    }
    if (this.#reign === undefined) return this.#elsewhere();
    if (question.type === "join") return await this.#join(question);
    if (question.cluster !== this.#options.state().cluster) return { type: "gone" };
    switch (question.type) {
      case "renew":
        return await new Promise((answer) => {
          this.#renewals.push({ question, answer });
          // Other renewals wait for the next tick: one leadership check each is quadratic in
          // members.
          if (question.urgent || question.profile.leaseMs !== this.#options.leaseMs) {
            void this.#confirm();
          }
        });
      case "command": {
        const { command } = question;
        const outcome = await this.#propose(
          "atMs" in command ? { ...command, atMs: this.#options.wallMs() } : command,
        );
        return outcome === undefined ? this.#elsewhere() : { type: "outcome", outcome };
      }
      case "bye":
        return await this.#bye(question);
    }
  }

  #elsewhere(): ControllerAnswer {
    return { type: "notController", addr: this.#options.log.leaderAddr() };
  }

  /** Starts a term. The state must include all earlier commits. */
  begin(): void {
    if (this.#closed || this.#reign !== undefined) return;
    const { clock, state } = this.#options;
    this.#reign = new ControllerTerm(state(), this.#options, clock.now());
    this.#look();
  }

  /** Ends the term. */
  end(): void {
    this.#reign = undefined;
    this.#cancelLook();
    for (const { answer } of this.#renewals.splice(0)) answer(this.#elsewhere());
  }

  #look(): void {
    const { clock, leaseMs } = this.#options;
    this.#cancelLook = clock.setTimer(Math.min(leaseMs / 20, LONGEST_LOOK_MS), () => this.#look());
    if (this.#renewals.length > 0) void this.#confirm();
    void this.#act();
  }

  /** Verifies leadership, then answers the renewals that arrived before the check started. */
  async #confirm(): Promise<void> {
    if (this.#confirming) return;
    this.#confirming = true;
    const { state, clock } = this.#options;
    const renewals = this.#renewals.splice(0);
    const reign = this.#reign;
    const confirmed = reign !== undefined && await this.#leads(reign);
    this.#confirming = false;
    for (const { question, answer } of renewals) {
      const known = confirmed ? reign.renewed(state(), question, clock.now()) : this.#elsewhere();
      if (known !== undefined) answer(known);
      else void this.#opened(question).then(answer);
    }
    if (this.#renewals.some(({ question }) => question.urgent)) void this.#confirm();
  }

  async #leads(reign: ControllerTerm): Promise<boolean> {
    return await this.#options.log.verifyLeader().catch(() => false) && this.#reign === reign;
  }

  async #opened({ member, start, profile }: RenewQuestion): Promise<ControllerAnswer> {
    const { state, clock, wallMs } = this.#options;
    const atMs = wallMs();
    const outcome = await this.#propose({ type: "open", member, start, profile, atMs });
    if (outcome === undefined) return this.#elsewhere();
    // An earlier request may have opened the session, and it may already be expiring.
    if (outcome.done) {
      return this.#reign?.renewed(state(), { member, start }, clock.now()) ?? { type: "wait" };
    }
    return outcome.reason === "gone" ? { type: "gone" } : { type: "wait" };
  }

  /**
   * Admits a member. If its name has a session, the join waits for that to expire, and is refused
   * if it is renewed.
   */
  async #join(question: JoinQuestion): Promise<ControllerAnswer> {
    const { state, clock } = this.#options;
    const { cluster, partitions, hash } = state();
    const { member, profile } = question;
    const objection = this.#reign!.objection(
      state(),
      { ...question, addr: profile.addr },
      clock.now(),
    );
    if (objection !== undefined) return objection;
    const outcome = await this.#propose({ type: "join", member, profile });
    if (outcome === undefined) return this.#elsewhere();
    if (!outcome.done) return { type: "wait" };
    if (!await this.#options.log.admit(member, profile.addr)) return { type: "wait" };
    return { type: "joined", cluster, partitions: partitions.length, hash };
  }

  /** Ends a session on request, and removes the member unless it will return. */
  async #bye({ member, session, returns }: ByeQuestion): Promise<ControllerAnswer> {
    const { clock, wallMs, state } = this.#options;
    const ended = await this.#propose(
      this.#reign!.end(state(), { member, session, atMs: wallMs() }, clock.now()),
    );
    if (ended === undefined) return this.#elsewhere();
    if (returns) return { type: "outcome", outcome: ended };
    const outcome = await this.#propose({ type: "evict", member, reason: "left", atMs: wallMs() });
    return outcome === undefined ? this.#elsewhere() : { type: "outcome", outcome };
  }

  /** Proposes commands one at a time, each based on the result of the previous one. */
  async #act(): Promise<void> {
    this.#again = true;
    if (this.#acting) return;
    this.#acting = true;
    const { state, clock, wallMs, logger } = this.#options;
    try {
      while (this.#again) {
        this.#again = false;
        const reign = this.#reign;
        if (reign === undefined) return;
        const command = reign.next(state(), clock.now(), wallMs());
        if (command === undefined) break;
        const outcome = await this.#propose(command);
        if (!outcome?.done) continue;
        this.#again = true;
        if (command.type === "end") {
          logger.warn("a member is silent, and leads nothing now", { member: command.member });
        }
      }
      if (this.#reign !== undefined) {
        this.#options.log.idle();
        if (state() !== this.#certain) void this.#doubt();
      }
    } finally {
      this.#acting = false;
    }
  }

  async #doubt(): Promise<void> {
    if (this.#doubting) return;
    this.#doubting = true;
    const { state, askMember, wallMs, clock, leaseMs } = this.#options;
    const before = state();
    try {
      const changes = await settleDoubt(before, askMember);
      if (changes.length > 0) await this.#propose({ type: "assign", changes, atMs: wallMs() });
    } catch {
      // A member did not respond. The next attempt queries all of them again.
    }
    if (doubtful(before).length > 0) {
      await new Promise<void>((resolve) => void clock.setTimer(leaseMs / 10, resolve));
    } else this.#certain = before;
    this.#doubting = false;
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
