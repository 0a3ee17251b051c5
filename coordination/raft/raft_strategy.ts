/**
 * Coordination by embedded Raft: members discover each other and bootstrap one group.
 *
 * @module
 */
import { abortable } from "../../kit/abortable.ts";
import { Protocols } from "../../transport/protocols/protocols.ts";
import type { Conn, Transport } from "../../transport/transport.ts";
import { NoResponseError, Rpc } from "../../transport/rpc/rpc.ts";
import type { Command, Outcome } from "../core/commands.ts";
import { type Hello, NOWHERE } from "../core/bootstrap/hello.ts";
import { type MemberId, memberId, memberOf, nameOf } from "../core/state.ts";
import { assertOwnAddress } from "../seeds/own_address.ts";
import type { SeedListOptions } from "../seeds/seed_list.ts";
import type { ControllerInfo, Strategy, StrategyOptions } from "../strategy.ts";
import { Belonging } from "./identity.ts";
import { ControllerLine } from "./controller_client.ts";
import type { Question } from "../controller/messages.ts";
import { memberOfRaftId } from "./raft_id.ts";
import { Search } from "./bootstrap_driver.ts";
import { Session } from "../controller/session.ts";
import type { MemberStorage } from "../storage/member_storage.ts";

/** Options of {@link RaftStrategy} beside those of every strategy. */
export interface RaftStrategyOptions extends StrategyOptions, Pick<SeedListOptions, "resolve"> {
  /** Commands between two snapshots; a multiple of 4. @default {1024} */
  readonly snapshotEntries?: number;
  readonly leaseMs: number;
  readonly stores: MemberStorage;
  /** The data directory, for messages. */
  readonly dir?: string | undefined;
  /** Makes a transport that shares no connection with any other. Absent in a simulated network. */
  readonly newTransport?: () => Transport;
}

const BYE_MS = 2_000;

/** One member of a `raft()` cluster. */
export class RaftStrategy implements Strategy {
  readonly #options: RaftStrategyOptions;
  readonly protocols: Protocols;
  readonly #asking: Rpc;
  readonly #search: Search;
  readonly #belonging: Belonging;
  readonly #controller: ControllerLine;
  readonly #session: Session;
  /** Resolves once the persisted identity is loaded. */
  readonly #awake = Promise.withResolvers<void>();
  #ledSinceMs = 0;
  #closed = false;

  constructor(options: RaftStrategyOptions) {
    this.#options = options;
    const { clock, transport, leaseMs } = options;
    this.protocols = new Protocols(transport);
    const asked = this.protocols.transport("cluster");
    this.#asking = new Rpc({
      transport: asked,
      clock,
      handle: (question) => this.#answer(question as Question),
    });
    asked.serve({
      packet: () => {},
      connection: (conn: Conn) => void this.#asking.serve(conn),
    });
    this.#belonging = new Belonging({
      ...options,
      raftTransport: () => this.protocols.transport("raft"),
      changed: (state) => {
        options.changed(state);
        this.#search.changed();
      },
      groupChanged: () => {
        this.#session.forget();
        this.#search.changed();
      },
      askMember: (addr, question) =>
        addr === options.profile().addr
          ? options.handleRequest(question)
          : this.request(addr, question),
      // A halted member sees no more commits, so it must not count as live.
      halted: (error) => {
        this.#search.stop();
        this.#session.giveUp();
        this.#session.refuse(error);
        options.sessionChanged();
      },
      led: () => {
        this.#ledSinceMs = options.wallMs();
        this.#session.renew();
      },
    });
    this.#controller = new ControllerLine(
      this.#asking,
      () => this.#belonging.group?.controller,
      leaseMs,
    );
    this.#session = new Session(options, this.#belonging, this.#controller);
    this.#search = new Search({
      ...options,
      asking: this.#asking,
      own: () => this.#own(),
      members: () => this.#belonging.state.members,
      join: (addrs) => void this.#session.once(() => this.#session.join(addrs)),
      met: (hello) => this.#belonging.group?.met(hello),
      found: () => void this.#session.once(() => this.#found()),
      outlive: (life) => void this.#session.once(() => this.#belonging.outlive(life)),
      out: (cluster) => void this.#session.once(() => this.#belonging.forget(cluster)),
      addr: options.profile().addr,
      watching: this.protocols.transport("seed-watch"),
      works: () => this.hasQuorum,
      worksUntilMs: () => this.#worksUntilMs,
      hint: (addr) => this.#controller.hint(addr),
      denied: (error) => this.#session.refuse(error),
    });
  }

  get leaseMs(): number {
    return this.#options.leaseMs;
  }

  get member(): MemberId {
    return this.#belonging.member;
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
    return this.#options.clock.now() < this.#worksUntilMs &&
      this.#belonging.group?.node.failure === undefined;
  }

  /** Longer than an election, and than two renewals. */
  get #worksUntilMs(): number {
    return this.#session.heardMs + Math.max(2_000, 0.6 * this.#options.leaseMs);
  }

  get hasVote(): boolean {
    const { config, id } = this.#belonging.group?.node.status ?? {};
    return config?.voters.includes(id!) === true;
  }

  get controller(): ControllerInfo | undefined {
    const { group, state } = this.#belonging;
    const { leader, id, term, role, config, lastIndex, lastTerm, commitIndex, appliedIndex } =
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
      lastTerm: lastTerm!,
      commitIndex: commitIndex!,
      appliedIndex: appliedIndex!,
    };
  }

  get remembered(): Strategy["remembered"] {
    const { group, state } = this.#belonging;
    const voters = group?.voters.map(([id, addr]) => ({ name: nameOf(id), addr })) ?? [];
    const all = [...voters, ...state.members, ...this.#search.answering];
    return {
      position: group?.position ?? NOWHERE,
      members: [...new Map(all.map(({ name, addr }) => [name, { name, addr }])).values()],
    };
  }

  get waiting(): readonly string[] {
    const failure = this.#belonging.group?.node.failure;
    return failure === undefined
      ? this.#search.waiting
      : [`takes part no more until it is started again: ${failure.message}`];
  }

  start(signal?: AbortSignal): Promise<void> {
    return this.#session.open(async () => {
      const { clock, newTransport, profile } = this.#options;
      const { start } = this.#session;
      if (newTransport) {
        const checked = assertOwnAddress(profile().addr, { start, clock, newTransport });
        await (signal ? abortable(checked, signal) : checked);
      }
      if (!this.#closed) await this.#belonging.wake();
      this.#awake.resolve();
      if (!this.#closed) this.#search.start();
    }, signal);
  }

  propose(command: Command, signal?: AbortSignal): Promise<Outcome> {
    return this.#session.send(command, signal);
  }

  request(addr: string, question: unknown): Promise<unknown> {
    const timeoutMs = 2 * this.#options.leaseMs;
    return this.#asking.request(addr, { type: "member", question }, { timeoutMs });
  }

  async recover(): Promise<void> {
    await this.#awake.promise;
    if (!this.hasQuorum && !this.#closed) await this.#found();
  }

  async close(returns: boolean): Promise<void> {
    if (this.#closed) return;
    this.#search.stop();
    this.#session.giveUp();
    if (this.hasQuorum && this.#belonging.state.members.length > 1) await this.#bye(returns);
    this.#closed = true;
    this.#awake.resolve();
    this.#session.close();
    await this.#belonging.close();
    this.#asking.close();
    await this.protocols.close();
  }

  /** Has a timeout, since no quorum may remain when all members shut down together. */
  async #bye(returns: boolean): Promise<void> {
    const late = Promise.withResolvers<void>();
    const cancel = this.#options.clock.setTimer(BYE_MS, late.resolve);
    await Promise.race([this.#session.bye(returns), late.promise]).finally(cancel);
  }

  /** The local part of a hello. */
  #own(): Omit<Hello, "askers" | "seeds" | "knowsYou"> {
    const { name, clusterName, profile, minClusterSize = 1, stores } = this.#options;
    const cluster = this.#belonging.knowledge(this.hasQuorum);
    const { only, life } = this.#belonging;
    return {
      name,
      life,
      start: this.#session.start,
      addr: profile().addr,
      clusterName,
      minClusterSize,
      disk: stores.durable,
      ...(cluster !== undefined && { cluster }),
      ...(only !== undefined && { only }),
    };
  }

  async #found(): Promise<void> {
    await this.#belonging.found();
    await this.#session.renewed(this.#belonging.group!);
    this.#session.renew();
    this.#search.wake(); // peers are waiting for this bootstrap
  }

  async #answer(question: Question): Promise<unknown> {
    const { group, state } = this.#belonging;
    if (question.type === "member") return await this.#options.handleRequest(question.question);
    if (question.type === "who") return this.#session.start;
    if (question.type !== "hello") {
      // A member from before a re-bootstrap keeps its incarnation and data. A hello makes it
      // rejoin.
      if ("cluster" in question && question.cluster !== group?.cluster) {
        return { type: "notController" };
      }
      return await group?.controller.answer(question) ?? { type: "notController" };
    }
    const { name, life, cluster } = question.hello;
    const own = this.#search.heard(question.hello);
    if (own === undefined) throw new NoResponseError("another cluster");
    const isOurs = this.hasQuorum && cluster?.id === group?.cluster;
    const knowsYou = memberOf(state, memberId(name, life)) !== undefined;
    // Followers may not have applied a recent join.
    const isSure = isOurs && (knowsYou || group?.controller.active === true);
    return { type: "hello", hello: { ...own, ...(isSure && { knowsYou }) } };
  }
}
