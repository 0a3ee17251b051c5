/**
 * etcd elects the controller and distributes the state. Members renew sessions with the controller,
 * as with Raft, because etcd's own leases can expire early.
 *
 * @module
 */
import { within } from "./client/pause.ts";
import type { Durations } from "../../kit/pure/durations.ts";
import { Protocols } from "../../transport/protocols/protocols.ts";
import type { Command, Outcome } from "../core/commands.ts";
import type { MemberId } from "../core/state.ts";
import { ClusterError } from "../errors.ts";
import { Session } from "../controller/session.ts";
import type { ControllerInfo, Strategy } from "../strategy.ts";
import { Rpc } from "../../transport/rpc/rpc.ts";
import { SecretError } from "../../transport/rpc/secret.ts";
import { Election } from "./election.ts";
import { Knowledge } from "./local_state.ts";
import { type HolderQuestion, Line } from "./controller_client.ts";
import type { EtcdStrategyOptions } from "./strategy_options.ts";
import type { SurveyQuestion } from "./survey.ts";
import { type Trouble, Warnings } from "./warnings.ts";

type Question =
  | HolderQuestion
  | SurveyQuestion
  | { readonly type: "member"; readonly question: unknown };

/** One member of a cluster in etcd. */
export class EtcdStrategy implements Strategy {
  readonly hasVote = false;
  readonly outage = "does not hear etcd, or the member that decides";
  readonly leaseMs: number;
  readonly operations: ReadonlyMap<string, Durations>;
  readonly protocols: Protocols;
  readonly #options: EtcdStrategyOptions;
  readonly #asking: Rpc;
  readonly #knowledge: Knowledge;
  readonly #election: Election;
  readonly #line: Line;
  readonly #session: Session;
  readonly #warnings: Warnings;
  #holder: string | undefined;
  #ledSinceMs = 0;
  #wasWell = "";
  #closing: Promise<void> | undefined;
  #cancelLook: () => void = () => {};

  constructor(options: EtcdStrategyOptions) {
    this.#options = options;
    const { clock, leaseMs, profile } = options;
    this.leaseMs = leaseMs;
    this.operations = options.etcd.operations;
    this.protocols = new Protocols(options.transport);
    const transport = this.protocols.transport("etcd");
    const answer = (question: unknown) => this.#answer(question as Question);
    const asking = this.#asking = new Rpc({ transport, clock, handle: answer });
    transport.serve({ packet: () => {}, connection: (conn) => void asking.serve(conn) });
    const knowledge = this.#knowledge = new Knowledge(options, () => this.#session.forget());
    const election = this.#election = new Election({
      ...options,
      knowledge,
      askMember: (addr, question) =>
        addr === profile().addr ? options.handleRequest(question) : this.request(addr, question),
      // A short RPC timeout would repeatedly abort a stream that is still connecting.
      survey: (addr, question, ms) =>
        within(clock, ms, asking.request(addr, question, { timeoutMs: leaseMs }).catch(() => {})),
      heard: () => this.#look(),
    });
    this.#line = new Line({ asking, election, clock, leaseMs });
    this.#session = new Session(options, knowledge, this.#line);
    this.#warnings = new Warnings(options.logger);
  }

  get member(): MemberId {
    return this.#knowledge.member;
  }

  get session(): number {
    return this.#session.number;
  }

  get holdsLease(): boolean {
    return this.#session.holds;
  }

  get leaseExpiresMs(): number {
    return this.#session.untilMs;
  }

  get hasQuorum(): boolean {
    return this.#options.clock.now() - this.#session.heardMs < 0.9 * this.leaseMs;
  }

  get stalled(): boolean {
    return this.#election.problem !== undefined;
  }

  get controller(): ControllerInfo | undefined {
    const { holder, term } = this.#election;
    const { version } = this.#knowledge.state;
    const self = term?.begun === true;
    return holder && {
      name: holder.name,
      addr: holder.addr,
      self,
      term: holder.term,
      sinceMs: this.#ledSinceMs,
      state: self ? "leader" : "follower",
      voters: 0,
      lastIndex: version,
      commitIndex: version,
      appliedIndex: version,
    };
  }

  get waiting(): readonly string[] {
    return this.#troubles().map(({ text }) => text);
  }

  start(signal?: AbortSignal): Promise<void> {
    return this.#session.open(async () => {
      await this.#knowledge.wake();
      if (this.#closing !== undefined) return;
      this.#election.start();
      this.#keepLooking();
    }, signal);
  }

  propose(command: Command, signal?: AbortSignal): Promise<Outcome> {
    return this.#session.send(command, signal);
  }

  request(addr: string, question: unknown): Promise<unknown> {
    return this.#asking.request(addr, { type: "member", question }, {
      timeoutMs: 2 * this.leaseMs,
    });
  }

  /** There is no majority of members that could be lost. */
  recover(): Promise<void> {
    return Promise.resolve();
  }

  close(returns: boolean): Promise<void> {
    return this.#closing ??= this.#close(returns);
  }

  async #close(returns: boolean): Promise<void> {
    const { clock, leaseMs } = this.#options;
    const untilMs = clock.now() + leaseMs / 2;
    this.#session.giveUp();
    // A session left in etcd delays the next start, so even the last member ends its own. It
    // retries, since the controller may be closing too.
    while (this.hasQuorum && !this.stalled && clock.now() < untilMs) {
      if (await this.#session.bye(returns)) break;
      await new Promise<void>((resolve) => void clock.setTimer(leaseMs / 100, resolve));
    }
    this.#session.close();
    this.#cancelLook();
    await this.#election.close();
    this.#asking.close();
    await this.protocols.close();
    await this.#knowledge.close();
  }

  #keepLooking(): void {
    this.#cancelLook = this.#options.clock.setTimer(this.leaseMs / 20, () => this.#keepLooking());
    this.#look();
  }

  #look(): void {
    const { clock, wallMs, sessionChanged } = this.#options;
    const session = this.#session;
    this.#election.look(this.#line.reachedMs);
    if (this.#closing !== undefined) return;
    const { holder, problem } = this.#election;
    const { error } = this.#line;
    if (problem?.reason === "refused") {
      session.refuse(new ClusterError("etcdRefused", `Cannot join as ${problem.message}`));
    }
    if (error instanceof SecretError) {
      session.refuse(new ClusterError("otherSecret", error.message));
    }
    if (holder?.id !== this.#holder) {
      this.#holder = holder?.id;
      this.#ledSinceMs = wallMs();
      session.renew();
    }
    if (holder !== undefined && this.#knowledge.group === undefined) {
      void session.once(() => session.join([holder.addr]));
    }
    this.#warnings.look(this.#troubles(), clock.now());
    const isWell = `${this.hasQuorum} ${this.stalled}`;
    if (isWell === this.#wasWell) return;
    this.#wasWell = isWell;
    sessionChanged();
  }

  #troubles(): readonly Trouble[] {
    const { problem, obstacle, holder } = this.#election;
    if (problem !== undefined) {
      return [{ kind: problem.reason, text: problem.message, mayPass: problem.reason === "away" }];
    }
    if (obstacle !== undefined) {
      return [{ kind: obstacle.text, text: obstacle.text, mayPass: false }];
    }
    const { error } = this.#line;
    if (error === undefined) return [];
    const text = `reaches etcd, but not the controller ${holder!.name} at ${holder!.addr}: ` +
      `open that port, or correct its 'listen' or 'advertiseAddr' (${(error as Error).message})`;
    return [{ kind: "controller", text, mayPass: true }];
  }

  async #answer(question: Question): Promise<unknown> {
    const { state } = this.#knowledge;
    switch (question.type) {
      case "member":
        return await this.#options.handleRequest(question.question);
      case "controller":
        return await this.#line.answer(question);
      case "position":
        return { cluster: state.cluster, version: state.version };
      case "state":
        return state;
      case "misses":
        return this.#election.holder?.id === question.holder &&
          this.#options.clock.now() - this.#line.reachedMs > 0.4 * this.leaseMs;
    }
  }
}
