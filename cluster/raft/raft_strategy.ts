/**
 * The members decide by majority: they find each other, found one cluster, and agree by Raft.
 *
 * @module
 */
import { StoppedError } from "../../kit/stopped_error.ts";
import { Protocols } from "../../transport/protocols/protocols.ts";
import type { Conn } from "../../transport/transport.ts";
import { Asking, NoAnswerError } from "../wire/asking.ts";
import type { Command, Outcome } from "../core/commands.ts";
import type { Hello } from "../core/hello.ts";
import { type Instant, Lease } from "../core/lease.ts";
import { type MemberId, memberId, memberOf, nameOf } from "../core/state.ts";
import { ClusterError } from "../errors.ts";
import type { Decider, Strategy, StrategyOptions } from "../strategy.ts";
import { Belonging } from "./belonging.ts";
import { ControllerLine } from "./controller_line.ts";
import { electionTimeoutOf, type Group } from "./group.ts";
import type { ControllerAnswer, Question } from "./messages.ts";
import { memberOfRaftId } from "./raft_id.ts";
import { Search } from "./search.ts";
import type { Stores } from "./stores.ts";

/** Options of {@link RaftStrategy} beside those of every strategy. */
export interface RaftStrategyOptions extends StrategyOptions {
  readonly leaseMs: number;
  readonly stores: Stores;
}

/** One member that decides together with the others. */
export class RaftStrategy implements Strategy {
  readonly #options: RaftStrategyOptions;
  readonly protocols: Protocols;
  readonly #asking: Asking;
  readonly #search: Search;
  readonly #belonging: Belonging;
  readonly #controller: ControllerLine;
  readonly #lease: Lease;
  readonly #start: string;
  readonly #started = Promise.withResolvers<void>();
  /** Whether the own place is being changed. */
  #busy = false;
  #heardMs = -Infinity;
  #ledSinceMs = 0;
  #closed = false;
  #cancelRenewal: () => void = () => {};

  constructor(options: RaftStrategyOptions) {
    this.#options = options;
    const { clock, random, transport, leaseMs } = options;
    this.#start = Math.floor(random() * 2 ** 52).toString(36);
    this.#lease = new Lease(leaseMs);
    this.protocols = new Protocols(transport);
    const asked = this.protocols.transport("cluster");
    this.#asking = new Asking({
      transport: asked,
      clock,
      answer: (question) => this.#answer(question as Question),
    });
    asked.serve({
      packet: () => {},
      connection: (conn: Conn) => void this.#asking.serve(conn),
    });
    this.#belonging = new Belonging({
      ...options,
      raftTransport: () => this.protocols.transport("raft"),
      groupChanged: () => {
        this.#lease.forget();
        this.#heardMs = -Infinity;
        options.sessionChanged();
      },
      askMember: (addr, question) =>
        addr === options.profile().addr ? options.answer(question) : this.ask(addr, question),
      led: () => {
        this.#ledSinceMs = options.wallMs();
        this.#renew();
      },
    });
    this.#controller = new ControllerLine(this.#asking, () => this.#belonging.group, leaseMs);
    this.#search = new Search({
      ...options,
      asking: this.#asking,
      own: () => this.#own(),
      members: () => this.#belonging.state.members,
      join: (addrs) => void this.#once(() => this.#join(addrs)),
      found: () => void this.#once(() => this.#found()),
      out: (cluster) => void this.#once(() => this.#belonging.forget(cluster)),
      works: (addr) => this.#controller.hint(addr),
      denied: ({ message }) => this.#started.reject(new ClusterError("otherSecret", message)),
    });
  }

  get leaseMs(): number {
    return this.#options.leaseMs;
  }

  get member(): MemberId {
    return this.#belonging.member;
  }

  get session(): number {
    return this.#lease.session;
  }

  get holds(): boolean {
    return this.#lease.holds(this.#now());
  }

  get believedUntilMs(): number {
    return this.#lease.untilMs;
  }

  get works(): boolean {
    const { clock, leaseMs } = this.#options;
    return clock.now() - this.#heardMs < Math.max(2_000, 2 * electionTimeoutOf(leaseMs));
  }

  get hasVote(): boolean {
    const { config, id } = this.#belonging.group?.node.status ?? {};
    return config?.voters.includes(id!) === true;
  }

  get decider(): Decider | undefined {
    const { group, state } = this.#belonging;
    const { leader, id, term, role, config, lastIndex, commitIndex, appliedIndex } =
      group?.node.status ?? {};
    if (leader === undefined) return undefined;
    const member = memberOf(state, memberOfRaftId(leader.id));
    return {
      name: member?.name ?? nameOf(memberOfRaftId(leader.id)),
      addr: member?.addr ?? leader.address ?? "",
      self: leader.id === id,
      term: term!,
      sinceMs: this.#ledSinceMs,
      state: role!,
      voters: config!.voters.length,
      lastIndex: lastIndex!,
      commitIndex: commitIndex!,
      appliedIndex: appliedIndex!,
    };
  }

  get waiting(): readonly string[] {
    const failure = this.#belonging.group?.node.failure;
    return failure === undefined
      ? this.#search.waiting
      : [`takes part no more until it is started again: ${failure.message}`];
  }

  async start(signal?: AbortSignal): Promise<void> {
    const abort = () => this.#started.reject(signal!.reason);
    signal?.addEventListener("abort", abort, { once: true });
    if (signal?.aborted) abort();
    try {
      await this.#belonging.wake();
      if (!this.#closed) this.#search.start();
      this.#renew();
      await this.#started.promise;
    } finally {
      signal?.removeEventListener("abort", abort);
    }
  }

  async send(command: Command, signal?: AbortSignal): Promise<Outcome> {
    for (;;) {
      signal?.throwIfAborted();
      if (this.#closed) throw new StoppedError("change the cluster");
      const { cluster } = this.#belonging.state;
      const answer = await this.#controller.ask({ type: "command", cluster, command });
      if (answer?.type === "outcome") return answer.outcome;
      await this.#pause(this.#options.leaseMs / 20);
    }
  }

  ask(addr: string, question: unknown): Promise<unknown> {
    const timeoutMs = 2 * this.#options.leaseMs;
    return this.#asking.ask(addr, { type: "member", question }, { timeoutMs });
  }

  async recover(): Promise<void> {
    if (!this.works) await this.#found();
  }

  async close(returns: boolean): Promise<void> {
    if (this.#closed) return;
    const { cluster, members } = this.#belonging.state;
    const { session } = this.#lease;
    this.#search.stop();
    this.#cancelRenewal();
    this.#lease.ended(); // before anybody hears that another one may lead
    if (this.works && session > 0 && members.length > 1) {
      await this.#controller.ask({ type: "bye", cluster, member: this.member, session, returns });
    }
    this.#closed = true;
    this.#started.reject(new StoppedError("start"));
    this.#started.promise.catch(() => {});
    await this.#belonging.close();
    this.#asking.close();
    await this.protocols.close();
  }

  #now(): Instant {
    const { clock, wallMs } = this.#options;
    return { monotonicMs: clock.now(), wallMs: wallMs() };
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#options.clock.setTimer(ms, resolve));
  }

  /** What it says of itself when it looks for others. */
  #own(): Omit<Hello, "askers" | "seeds" | "knowsYou"> {
    const { name, clusterName, profile, minClusterSize = 1, stores } = this.#options;
    const cluster = this.#belonging.knowledge(this.works);
    const { only, life } = this.#belonging;
    return {
      name,
      life,
      start: this.#start,
      addr: profile().addr,
      clusterName,
      minClusterSize,
      disk: stores.durable,
      ...(cluster !== undefined && { cluster }),
      ...(only !== undefined && { only }),
    };
  }

  /** One change of the own place at a time. What fails is tried again when the search says so. */
  async #once(change: () => Promise<void>): Promise<void> {
    if (this.#busy || this.#closed) return;
    this.#busy = true;
    try {
      await change();
    } catch (error) {
      // A code is the system's: the own directory cannot be used, and who starts must know.
      const { code } = error as { readonly code?: string };
      if (error instanceof ClusterError || code) this.#started.reject(error);
      this.#options.logger.warn("could not become a member; trying again", { error });
    } finally {
      this.#busy = false;
    }
  }

  async #found(): Promise<void> {
    await this.#belonging.found();
    await this.#renewed(this.#belonging.group!);
    this.#renew();
    this.#search.wake(); // the others wait for a word
  }

  /** Becomes a member of a cluster that works. */
  async #join(addrs: readonly string[]): Promise<void> {
    const { profile, partitions, hash, leaseMs, name } = this.#options;
    let tries = [...addrs];
    for (let asked = 0; asked < 100 && tries.length > 0 && !this.#closed; asked++) {
      const answer = await this.#controller.askAt(tries.shift()!, {
        type: "join",
        member: this.member,
        profile: profile(),
        ...(partitions !== undefined && { partitions }),
        ...(hash !== undefined && { hash }),
      });
      if (this.#closed) return;
      switch (answer?.type) {
        case "joined":
          await this.#belonging.enter(answer.cluster);
          return this.#renew();
        case "notController":
          if (answer.addr !== undefined) tries = [answer.addr, ...tries];
          break;
        case "older":
          this.#belonging.outlive(answer.life);
          tries = [...addrs];
          break;
        case "refused":
          throw refusal(answer, name);
        case "wait":
          await this.#pause(leaseMs / 10);
          tries = [...addrs];
          break;
      }
    }
  }

  /** Says that it lives, now and each quarter of a lease. */
  #renew(): void {
    const { clock, leaseMs } = this.#options;
    const { group } = this.#belonging;
    this.#cancelRenewal();
    if (this.#closed || group === undefined) return;
    const isNew = this.#lease.session === 0; // the first answer is waited for
    this.#cancelRenewal = clock.setTimer(leaseMs / (isNew ? 20 : 4), () => this.#renew());
    void this.#renewed(group);
  }

  async #renewed(group: Group): Promise<void> {
    const { profile, sessionChanged, name } = this.#options;
    const asked = this.#now();
    const { cluster } = group;
    const { member } = this;
    const answer = await this.#controller.ask({
      type: "renew",
      cluster,
      member,
      start: this.#start,
      profile: profile(),
    });
    if (group !== this.#belonging.group || this.#closed || answer === undefined) return;
    if (answer.type !== "notController") this.#heardMs = asked.monotonicMs;
    if (answer.type === "session") {
      this.#lease.renewed(answer.number, asked);
      sessionChanged();
      this.#started.resolve();
    } else if (answer.type === "gone") void this.#once(() => this.#belonging.forget(cluster));
    else if (answer.type === "refused") this.#started.reject(refusal(answer, name));
  }

  async #answer(question: Question): Promise<unknown> {
    const { group, state } = this.#belonging;
    if (question.type === "member") return await this.#options.answer(question.question);
    if (question.type !== "hello") {
      return await group?.controller.answer(question) ?? { type: "notController" };
    }
    const { name, life, cluster } = question.hello;
    const own = this.#search.heard(question.hello);
    if (own === undefined) throw new NoAnswerError("another cluster");
    const isOurs = this.works && cluster?.id === group?.cluster;
    const knowsYou = memberOf(state, memberId(name, life)) !== undefined;
    // Others may not have been told yet who joined.
    const isSure = isOurs && (knowsYou || group?.controller.active === true);
    return { type: "hello", hello: { ...own, ...(isSure && { knowsYou }) } };
  }
}

function refusal(
  { reason, detail }: Extract<ControllerAnswer, { readonly type: "refused" }>,
  name: string,
): ClusterError {
  return new ClusterError(
    reason,
    reason === "nameTaken"
      ? `Cannot join as the name must be free: ${name} runs at ${detail}`
      : `Cannot join as the settings must be the cluster's: ${detail}`,
  );
}
