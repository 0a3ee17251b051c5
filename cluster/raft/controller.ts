/**
 * The member that decides: Raft's leader, or who holds the key in etcd. It hears the others, ends sessions, and has committed who holds what.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import type { Logger } from "../../kit/logger.ts";
import type { Command, Outcome } from "../core/commands.ts";
import { Control, doubtful } from "../core/control.ts";
import { Silence } from "../core/silence.ts";
import {
  isAwaited,
  lifeOf,
  type MemberId,
  memberNamed,
  memberOf,
  type MemberRecord,
  nameOf,
  type State,
} from "../core/state.ts";
import type {
  ByeQuestion,
  ControllerAnswer,
  ControllerQuestion,
  JoinQuestion,
  RenewQuestion,
} from "./messages.ts";
import { type AskMember, settleDoubt } from "./doubt.ts";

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
  readonly logger: Logger;
  readonly askMember: AskMember;
}

interface Renewal {
  readonly question: RenewQuestion;
  readonly answer: (answer: ControllerAnswer) => void;
}

/** What is known of one reign. */
interface Reign {
  readonly sessions: Silence<number>;
  readonly down: Silence<string>;
  readonly control: Control;
  /** When another process first asked for a name that has a session. */
  readonly wanted: Map<string, number>;
}

/** Decides from `begin()` to `end()`. */
export class Controller {
  readonly #options: ControllerOptions;
  #reign: Reign | undefined;
  #renewals: Renewal[] = [];
  #confirming = false;
  #doubting = false;
  #acting = false;
  #again = false;
  #closed = false;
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
    if (this.#reign === undefined) return this.#elsewhere();
    if (question.type === "join") return await this.#join(question);
    if (question.cluster !== this.#options.state().cluster) return { type: "gone" };
    switch (question.type) {
      case "renew":
        return await new Promise((answer) => {
          this.#renewals.push({ question, answer });
          void this.#confirm();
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
    const { clock, leaseMs, evictAfterMs } = this.#options;
    const now = clock.now();
    this.#reign = {
      sessions: new Silence(leaseMs, leaseMs / 4, now),
      down: new Silence(evictAfterMs, leaseMs / 4, now),
      control: new Control(leaseMs, now),
      wanted: new Map(),
    };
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
    this.#cancelLook = clock.setTimer(leaseMs / 20, () => {
      if (this.#reign === undefined) return;
      this.#look();
      void this.#act();
    });
    void this.#act();
  }

  /** Confirms that this member leads, then answers all who asked before it began. */
  async #confirm(): Promise<void> {
    if (this.#confirming) return;
    this.#confirming = true;
    try {
      while (this.#renewals.length > 0) {
        const renewals = this.#renewals;
        this.#renewals = [];
        const reign = this.#reign;
        const confirmed = reign !== undefined && await this.#leads(reign);
        for (const { question, answer } of renewals) {
          const known = confirmed ? this.#renewed(question, reign) : this.#elsewhere();
          if (known !== undefined) answer(known);
          else void this.#opened(question).then(answer);
        }
      }
    } finally {
      this.#confirming = false;
    }
  }

  async #leads(reign: Reign): Promise<boolean> {
    return await this.#options.log.verifyLeader().catch(() => false) && this.#reign === reign;
  }

  /** The answer, unless a session has to be opened first. */
  #renewed({ member, start }: RenewQuestion, reign: Reign): ControllerAnswer | undefined {
    const now = this.#options.clock.now();
    const record = memberOf(this.#options.state(), member);
    if (record === undefined) return { type: "gone" };
    if (record.session === undefined) {
      reign.wanted.delete(record.name);
      return undefined;
    }
    if (record.session.start !== start) return this.#taken(record, reign);
    // It may lead what others led since, in what was lost: it ends, and the next one has larger tokens.
    if (record.session.number < this.#options.state().base) return { type: "wait" };
    return reign.sessions.heard(record.session.number, now)
      ? { type: "session", number: record.session.number }
      : { type: "wait" };
  }

  async #opened({ member, start, profile }: RenewQuestion): Promise<ControllerAnswer> {
    const atMs = this.#options.wallMs();
    const outcome = await this.#propose({ type: "open", member, start, profile, atMs });
    if (outcome === undefined) return this.#elsewhere();
    if (outcome.done) return { type: "session", number: outcome.number };
    return outcome.reason === "gone" ? { type: "gone" } : { type: "wait" };
  }

  /** Takes a member in. A name that has a session waits for its end, and is refused once that is renewed. */
  async #join(question: JoinQuestion): Promise<ControllerAnswer> {
    const { state } = this.#options;
    const reign = this.#reign!;
    const { cluster, partitions, hash } = state();
    if (cluster === "") return { type: "wait" };
    const { member, profile } = question;
    const other = question.partitions !== undefined && question.partitions !== partitions.length
      ? `this cluster has ${partitions.length} partitions, and ${question.partitions} were asked for`
      : question.hash !== undefined && question.hash !== hash
      ? `this cluster finds partitions by ${hash}, and ${question.hash} was asked for`
      : undefined;
    if (other !== undefined) return { type: "refused", reason: "otherSettings", detail: other };
    const name = nameOf(member);
    const known = memberNamed(state(), name);
    if (known !== undefined && known.id !== member) {
      if (lifeOf(member) <= lifeOf(known.id)) return { type: "older", life: lifeOf(known.id) };
      if (known.session !== undefined) return this.#taken(known, reign);
    }
    reign.wanted.delete(name);
    const outcome = await this.#propose({ type: "join", member, profile });
    if (outcome === undefined) return this.#elsewhere();
    if (!outcome.done) return { type: "wait" };
    if (!await this.#options.log.admit(member, profile.addr)) return { type: "wait" };
    return { type: "joined", cluster, partitions: partitions.length, hash };
  }

  /** A name that has a session: perhaps of a process that has just died. It is refused once that one was heard after the first question. */
  #taken({ name, session, addr }: MemberRecord, { wanted, sessions }: Reign): ControllerAnswer {
    const now = this.#options.clock.now();
    const sinceMs = wanted.get(name) ?? now;
    wanted.set(name, sinceMs);
    if ((sessions.heardMs(session!.number) ?? 0) <= sinceMs) return { type: "wait" };
    wanted.delete(name);
    return { type: "refused", reason: "nameTaken", detail: addr };
  }

  /** Ends a member's session at its own wish, and its place if it does not return. */
  async #bye({ member, session, returns }: ByeQuestion): Promise<ControllerAnswer> {
    const { clock, wallMs, state } = this.#options;
    const reign = this.#reign!;
    reign.sessions.end(session, clock.now());
    const leads = reign.control.successors(state(), session);
    const ended = await this.#propose({ type: "end", member, session, atMs: wallMs(), leads });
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
    try {
      while (this.#again) {
        this.#again = false;
        const reign = this.#reign;
        if (reign === undefined) return;
        const command = this.#next(reign);
        if (command === undefined) break;
        const outcome = await this.#propose(command);
        if (outcome?.done) this.#again = true;
      }
      if (this.#reign !== undefined) {
        this.#options.log.idle();
        void this.#doubt();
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
    }
    this.#doubting = false;
  }

  #next(reign: Reign): Command | undefined {
    const { clock, wallMs, state } = this.#options;
    const now = clock.now();
    const current = state();
    if (current.cluster === "") return undefined;
    const live = current.members.flatMap(({ session }) => session?.number ?? []);
    const [over] = reign.sessions.look(live, now);
    const down = current.members.filter(({ id, session }) =>
      session === undefined && !isAwaited(current, id)
    );
    const [gone] = reign.down.look(down.map(({ id }) => id), now);
    if (over !== undefined) {
      const { id } = current.members.find(({ session }) => session?.number === over)!;
      const leads = reign.control.successors(current, over);
      return { type: "end", member: id, session: over, atMs: wallMs(), leads };
    }
    if (gone !== undefined) {
      return { type: "evict", member: gone, reason: "evicted", atMs: wallMs() };
    }
    return reign.control.next(current, now, wallMs());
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
