/**
 * What a member is made of, and how its parts hear of each other.
 *
 * @module
 */
import { StoppedError } from "../kit/stopped_error.ts";
import { Watchers } from "../kit/watch.ts";
import type { Command, Outcome } from "../coordination/core/commands.ts";
import {
  hasOnlyDurableReplica,
  memberOf,
  NO_STATE,
  type State,
} from "../coordination/core/state.ts";
import { confirmedView, downMembers } from "./observe/confirmed.ts";
import type { ClusterEvent } from "./observe/event_map.ts";
import { EventFeed, type Seen } from "./observe/events.ts";
import { type ClusterHealth, healthOf } from "./observe/health.ts";
import { type HoldingCall, Holdings } from "./handoff/assignments.ts";
import { Leaderships } from "../coordination/leaderships.ts";
import { Calls } from "../kit/calls.ts";
import { isPageQuestion } from "./handoff/entries.ts";
import { assertRemembered, givingOf } from "./handoff/provider_transfer.ts";
import type { Giving } from "./handoff/sender.ts";
import { SoleCopies } from "./handoff/sole_replicas.ts";
import { until } from "../kit/until.ts";
import type { DataContext } from "../store/partition_data.ts";
import type { Data } from "../store/data.ts";
import type { Persistence } from "../store/persistence.ts";
import type { ReplicaQuery } from "../coordination/controller/replica_query.ts";
import type { Requests } from "../store/requests.ts";
import type { Transfer } from "../store/transfer.ts";
import { storesOf } from "../store/wiring.ts";
import type { ResolvedOptions } from "./options.ts";
import type { Environment, Strategy, StrategyOptions } from "../coordination/strategy.ts";
import { isTopicRequest, Topics } from "../transport/rpc/topics.ts";
import { Views } from "../coordination/view.ts";

/** Options of {@link MemberRuntime}. */
export interface MemberRuntimeOptions extends Environment {
  readonly options: ResolvedOptions;
  readonly name: string;
  /** Makes the strategy, which is told whom to call. */
  readonly strategy: (
    calls: Pick<StrategyOptions, "changed" | "sessionChanged" | "handleRequest">,
  ) => Strategy;
  /** Names this process to the stores: unique. */
  readonly writer: string;
  readonly keeping: Persistence;
  /** Gets or deletes the data of a partition. */
  readonly carry: (partition: number, call: HoldingCall) => unknown;
  readonly tell: (event: ClusterEvent) => void;
}

/** One member, from its start to its end. */
export class MemberRuntime implements DataContext {
  readonly #services = new Map<string, unknown>();
  readonly #options: MemberRuntimeOptions;
  readonly #views: Views;
  readonly #events = new EventFeed();
  readonly strategy: Strategy;
  readonly leaderships: Leaderships;
  readonly assignments: Holdings;
  readonly data: Data;
  readonly giving: Giving;
  readonly calls: Calls = new Calls();
  readonly requests: Requests;
  readonly persistence: Persistence;
  readonly soleReplicas: SoleCopies = new SoleCopies(this);
  readonly clock: StrategyOptions["clock"];
  readonly wallMs: DataContext["wallMs"];
  readonly random: DataContext["random"];
  readonly defer: DataContext["defer"];
  readonly logger: DataContext["logger"];
  readonly coordination: DataContext["coordination"];
  /** As they were at the start. */
  readonly options: ResolvedOptions;
  readonly rpc: Topics = new Topics((addr, question) => this.strategy.request(addr, question));
  readonly watchers: Watchers = new Watchers();
  /** What `close()` waits for once all is handed on, such as calls under way. `signal` aborts when `drainTimeoutMs` is over. */
  readonly drains: Set<(signal: AbortSignal) => unknown> = new Set();
  /** What the application sees. */
  seen: Seen;
  /** The latest that is committed; older than `seen` while the log is read anew. */
  #latest: State = NO_STATE;
  /** Whether the latest state is that of now: tables of the past must do nothing. */
  #current = false;
  #health: ClusterHealth;
  #closed = false;

  constructor(options: MemberRuntimeOptions) {
    const { clock } = options;
    const { logger, drainTimeoutMs } = options.options;
    this.#options = options;
    this.clock = clock;
    this.wallMs = options.wallMs;
    this.random = options.random;
    this.defer = options.defer;
    this.logger = logger;
    this.coordination = options.options.coordination;
    this.options = options.options;
    this.persistence = options.keeping;
    this.#views = new Views(options.name);
    this.seen = { state: NO_STATE, view: this.#views.of(NO_STATE) };
    this.strategy = options.strategy({
      changed: (state) => this.#changed(state),
      sessionChanged: () => this.#sessionChanged(),
      handleRequest: (question) =>
        isTopicRequest(question)
          ? this.rpc.handle(question)
          : isPageQuestion(question)
          ? this.giving.answer(question)
          : this.data.say(question as ReplicaQuery),
    });
    this.leaderships = new Leaderships({
      clock,
      logger,
      drainTimeoutMs,
      session: () => this.strategy.holdsLease ? this.strategy.session : undefined,
      untilMs: () => this.strategy.leaseExpiresMs,
      release: (tokens) => this.#send({ type: "release", member: this.strategy.member, tokens }),
    });
    this.assignments = new Holdings({
      clock,
      logger,
      member: () => this.strategy.member,
      call: options.carry,
      copied: (copies) => {
        const { partitions } = this.seen.state;
        const own = copies.filter(([partition]) => partitions[partition]?.stored === undefined);
        if (own.length === 0) return; // the leader knows who has everything
        this.#send({ type: "copied", member: this.strategy.member, copies: own });
      },
    });
    this.giving = givingOf(this);
    const { hooks, provide } = this.options;
    const hasOwnData = hooks.partitionAssigned !== undefined || provide !== undefined;
    ({ data: this.data, requests: this.requests } = storesOf(this, {
      writer: options.writer,
      persistence: this.persistence,
      leads: (partition) =>
        this.leaderships.tokenOf(partition) ?? this.soleReplicas.tokenOf(partition),
      isCarried: (partition, added) => !hasOwnData || this.assignments.isWhole(partition, added),
    }));
    // The leader of a name decides about its lock or job, also where the program has none.
    this.rpc.serve("jobs", async (question) => {
      const { jobServiceOf } = await import("../jobs/job_service.ts");
      return await jobServiceOf(this).handle(question);
    });
    this.#health = this.health;
  }

  get state(): State {
    return this.seen.state;
  }

  get view(): DataContext["view"] {
    return this.seen.view;
  }

  get local(): DataContext["local"] {
    return this.strategy;
  }

  get protocols(): DataContext["protocols"] {
    return this.strategy.protocols;
  }

  service<T>(name: string, create: () => T): T {
    if (!this.#services.has(name)) this.#services.set(name, create());
    return this.#services.get(name) as T;
  }

  /** Reads its disk, and finds the others. Resolves once this member has a session. */
  async start(signal?: AbortSignal): Promise<void> {
    assertRemembered(this.options);
    await this.persistence.open();
    if (this.#closed) throw new StoppedError("start");
    await this.strategy.start(signal);
  }

  /** Partitions that this member is sending now. */
  get moving(): readonly Readonly<Transfer>[] {
    return [...this.data.transfers, ...this.giving.transfers];
  }

  /** How the cluster is, as this member sees it. */
  get health(): ClusterHealth {
    const { outage: unheard, stalled } = this.strategy;
    return healthOf({
      ...(unheard !== undefined && { unheard }),
      ...(stalled !== undefined && { stalled }),
      state: this.seen.state,
      member: this.strategy.member,
      works: !this.#closed && this.#current && this.strategy.hasQuorum,
      waiting: this.strategy.waiting,
    });
  }

  /** Has a command committed. When this resolves, the application sees what it changed. */
  async propose(command: Command, signal?: AbortSignal): Promise<Outcome> {
    const outcome = await this.strategy.propose(command, signal);
    if (outcome.done && this.#current) {
      const { number } = outcome;
      await this.until(({ version }) => version >= number, "see the change", signal);
    }
    return outcome;
  }

  /** Resolves once something holds of the state, as the application sees it. @throws What `signal` aborts with, or {@link StoppedError}. */
  until(holds: (state: State) => boolean, action: string, signal?: AbortSignal): Promise<void> {
    return until(this.watchers, () => holds(this.seen.state), action, signal);
  }

  /** Looks whether the health is another one. */
  lookAtHealth(): void {
    const before = this.#health;
    this.#health = this.health;
    if (before.status === this.#health.status || !this.#current || this.#closed) return;
    const { members } = confirmedView(this);
    const detail = Object.freeze({
      ...this.#health,
      timestampMs: this.#wallMs,
      clusterSize: members.length,
      liveMembers: members.filter(({ live }) => live).length,
      downMembers: Object.freeze(downMembers(this)),
    });
    this.#options.tell({ type: "healthChange", detail });
  }

  /** Ends. */
  async close(returns: boolean): Promise<void> {
    this.#closed = true;
    this.calls.stop();
    this.requests.close();
    this.assignments.close();
    this.giving.close();
    this.data.close();
    this.leaderships.close();
    await this.strategy.close(returns || hasOnlyDurableReplica(this.#latest, this.strategy.member))
      .finally(() => this.persistence.close());
    this.watchers.end();
  }

  get #wallMs(): number {
    return Math.round(this.wallMs());
  }

  #changed(state: State): void {
    this.#events.history.observe(state, this.#wallMs);
    this.#latest = state;
    this.#look();
  }

  #sessionChanged(): void {
    const { session } = this.strategy;
    if (session === 0) this.#current = false;
    this.#look();
    if (!this.#current) return;
    this.leaderships.update(this.soleReplicas.led(this.seen.state));
    this.data.update(this.seen.state);
    this.lookAtHealth();
  }

  /** From the own session on the state is that of now. */
  #look(): void {
    const { strategy } = this;
    const state = this.#latest;
    if (this.#closed || strategy === undefined) return;
    const own = memberOf(state, strategy.member)?.session?.number;
    this.#current ||= own !== undefined && own === strategy.session;
    if (!this.#current || state === this.seen.state) return;
    this.seen = { state, view: this.#views.of(this.soleReplicas.shown(state)) };
    for (const event of this.#events.next(this.seen, this.#wallMs)) this.#options.tell(event);
    this.leaderships.update(this.soleReplicas.led(state));
    this.assignments.update(state);
    this.persistence.update(state, strategy.member);
    this.data.update(state);
    this.requests.changed(state);
    const changes = this.soleReplicas.shortcuts(state);
    if (changes.length > 0) this.#send({ type: "assign", changes, atMs: 0 });
    this.lookAtHealth();
    this.watchers.changedSoon();
  }

  /** What must be committed sooner or later. */
  #send(command: Command): void {
    this.strategy.propose(command).catch((error) => {
      if (!(error instanceof StoppedError)) {
        this.#options.options.logger.error("a command was lost", { command: command.type, error });
      }
    });
  }
}
