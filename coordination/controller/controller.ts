/**
 * The member that decides: Raft's leader, or who holds the key in etcd. It hears the others, ends sessions, and has committed who holds what.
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

/** What puts the commands of a controller in order. */
export interface CommandLog {
  /** Has a command committed and applied. @throws {Error} When it is not known to be. */
  propose(command: Command): Promise<Outcome>;
  /** Whether nobody else had begun to decide at some instant after the call. @throws {Error} When that is not known. */
  verifyLeader(): Promise<boolean>;
  /** Where another member decides, if one is known to. */
  leaderAddr(): string | undefined;
  /** Lets a new member hear what is committed. @returns Whether it does. */
  admit(member: MemberId, addr: string): Promise<boolean>;
  /** Nothing is left to decide for now. */
  idle(): void;
}

/** Options of {@link Controller}. */
export interface ControllerOptions {
  readonly log: CommandLog;
  /** What is committed. */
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

/** A long lease must not hold up what else is due. */
const LONGEST_LOOK_MS = 250;

/** Decides from `begin()` to `end()`. */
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
  /** The last state in which nothing was doubtful. */
  #certain: State | undefined;
  #cancelLook: () => void = () => {};

  constructor(options: ControllerOptions) {
    this.#options = options;
  }

  /** Whether this member decides now, as far as it knows. */
  get active(): boolean {
    return this.#reign !== undefined;
  }

  /** The state changed: something may be to decide. */
  changed(): void {
    if (this.active) void this.#act();
  }

  /** Decides no more. */
  close(): void {
    this.#closed = true;
    this.end();
  }

  /** Answers a member, this one included. */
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
          // The others wait for the next look: a confirmation for each costs the square of the members.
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

  /** A reign begins. Everything that was committed before must be in the state. */
  begin(): void {
    if (this.#closed || this.#reign !== undefined) return;
    const { clock, state } = this.#options;
    this.#reign = new ControllerTerm(state(), this.#options, clock.now());
    this.#look();
  }

  /** The reign is over. */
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

  /** Confirms that this member leads, then answers all who asked before it began. */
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
    // The session may be one that an earlier question opened, and that is ending by now.
    if (outcome.done) {
      return this.#reign?.renewed(state(), { member, start }, clock.now()) ?? { type: "wait" };
    }
    return outcome.reason === "gone" ? { type: "gone" } : { type: "wait" };
  }

  /** Takes a member in. A name that has a session waits for its end, and is refused once that is renewed. */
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

  /** Ends a member's session at its own wish, and its place if it does not return. */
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

  /** One decision after the other, each from the state that the one before made. */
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
      // Somebody did not answer: all are asked again.
    }
    if (doubtful(before).length > 0) {
      await new Promise<void>((resolve) => void clock.setTimer(leaseMs / 10, resolve));
    } else this.#certain = before;
    this.#doubting = false;
  }

  /** Has a command committed; `undefined`: this member leads no more, or it took too long. */
  async #propose(command: Command): Promise<Outcome | undefined> {
    try {
      return await this.#options.log.propose(command);
    } catch (error) {
      this.#options.logger.debug("a command was not committed", { type: command.type, error });
      return undefined;
    }
  }
}
