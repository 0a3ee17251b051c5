/**
 * Wires a member's components together and passes state changes to them.
 *
 * @module
 */
import { describeFailure } from "../coordination/faults.ts";
import { runStep } from "../kit/faults.ts";
import { haltMember } from "./shutdown/halt.ts";
import { StoppedError } from "../kit/stopped_error.ts";
import { Watchers } from "../kit/watch.ts";
import type { Command, Outcome } from "../coordination/core/commands.ts";
import {
  hasOnlyDurableReplica,
  memberOf,
  NO_STATE,
  type State,
} from "../coordination/core/state.ts";
import { Backups } from "./backup/backups.ts";
import { LocalInventory } from "./monitoring/inventory/local.ts";
import { ClientService } from "./clients/service.ts";
import { EventFeed, type LocalView } from "./monitoring/events.ts";
import { type ClusterHealth, failedHealth } from "./monitoring/health.ts";
import { ClusterWarnings } from "./monitoring/cluster_warnings.ts";
import { memberPacer } from "./monitoring/overload.ts";
import { PeerMonitor } from "../coordination/peer_monitor.ts";
import { backendOf } from "../coordination/coordination.ts";
import { HandoffCoordinator } from "./handoff/assignments.ts";
import { LazyHeld } from "../coordination/lazy_held.ts";
import { type Held, Leaderships } from "../coordination/leaderships.ts";
import { ShutdownWork } from "../coordination/shutdown_work.ts";
import { Calls } from "../kit/calls.ts";
import { isPageRequest, PAGE } from "./handoff/entries.ts";
import { assertPersistentAssignments, createSender } from "./handoff/provider_transfer.ts";
import type { PartitionSender } from "./handoff/sender.ts";
import { SoleReplicas } from "./handoff/sole_replicas.ts";
import { until } from "../kit/scheduling/until_condition.ts";
import type { DataContext } from "../store/partition_data.ts";
import { DataPlane } from "../store/server/data_plane.ts";
import type { Persistence } from "../store/server/persistence.ts";
import type { ReplicaQuery } from "../coordination/controller/replica_query.ts";
import { StoreClient } from "../store/client/client.ts";
import type { Transfer } from "../store/transfer.ts";
import type { MemberRpc } from "../transport/rpc/member_rpc.ts";
import type { ResolvedOptions } from "./resolved_options.ts";
import type { Strategy, StrategyOptions } from "../coordination/strategy.ts";
import { isTopicRequest } from "../compat/transport/topics.ts";
import { Views } from "../coordination/view.ts";
import { featureOf, permits } from "../coordination/core/levels.ts";
import { upgradePending } from "../coordination/protocol.ts";
import type { Endpoint } from "../coordination/engine.ts";
import type { ApplicationThread } from "../coordination/member_context.ts";
import type { MemberEngine } from "./runtime_context.ts";
import { Services } from "../coordination/services.ts";
import { healthChangeOf, memberHealth } from "./monitoring/member_health.ts";
import type { MemberRuntimeOptions } from "./runtime_options.ts";
import { createMemberRpc, serveModules } from "./runtime_rpc.ts";

/** A running member. */
export class MemberRuntime implements DataContext, MemberEngine {
  readonly fail: DataContext["fail"];
  readonly tolerate: DataContext["tolerate"];
  failure: string | undefined;
  readonly application: ApplicationThread | undefined;
  readonly services: Services = new Services();
  readonly #endpoints = new Services();
  readonly #options: MemberRuntimeOptions;
  readonly #views: Views;
  readonly #events = new EventFeed();
  readonly #warnings = new ClusterWarnings(this);
  readonly strategy: Strategy;
  readonly monitor: PeerMonitor;
  readonly pacer: DataContext["pacer"];
  readonly leaderships: Leaderships;
  readonly assignments: HandoffCoordinator;
  readonly data: DataPlane;
  readonly sender: PartitionSender;
  readonly calls: Calls;
  readonly requests: StoreClient;
  readonly backups: Backups;
  readonly #inventory: LocalInventory;
  readonly clients: ClientService;
  readonly persistence: Persistence;
  readonly unencryptedConnections: () => number;
  readonly soleReplicas: SoleReplicas = new SoleReplicas(this);
  readonly clock: StrategyOptions["clock"];
  readonly wallMs: DataContext["wallMs"];
  readonly random: DataContext["random"];
  readonly defer: DataContext["defer"];
  readonly logger: DataContext["logger"];
  readonly coordination: DataContext["coordination"];
  /** The options as they were at startup. */
  readonly options: ResolvedOptions;
  readonly rpc: MemberRpc;
  readonly watchers: Watchers;
  readonly shutdown: ShutdownWork = new ShutdownWork();
  readonly drains: Set<(signal: AbortSignal) => unknown> = new Set();
  readonly shutdownListeners: Set<(drainTimeoutMs: number) => void> = new Set();
  isShutdownPending: boolean = false;
  /** The state that is visible to the application. */
  #localView: LocalView;
  /** The latest committed state. Older than the local view while the log is replayed. */
  #latest: State = NO_STATE;
  /** Whether replay has caught up. Replayed states must have no side effects. */
  #current = false;
  #health: ClusterHealth;
  #closed = false;
  #halted: Promise<void> | undefined;

  constructor(options: MemberRuntimeOptions) {
    const { clock, application, faults } = options;
    ({ fail: this.fail, tolerate: this.tolerate } = faults);
    this.calls = new Calls(this.fail);
    this.watchers = new Watchers(this.fail);
    this.application = application;
    const { logger, drainTimeoutMs } = options.options;
    this.#options = options;
    this.clock = clock;
    this.wallMs = options.wallMs;
    this.random = options.random;
    this.defer = options.defer;
    this.logger = logger;
    this.coordination = options.options.coordination;
    this.options = options.options;
    this.persistence = options.persistence;
    this.unencryptedConnections = options.unencryptedConnections;
    this.pacer = memberPacer(this);
    this.#views = new Views(options.name);
    this.#localView = { state: NO_STATE, view: this.#views.of(NO_STATE) };
    this.strategy = options.strategy({
      changed: (state) => runStep(() => this.#changed(state), this.fail),
      sessionChanged: () => runStep(() => this.#sessionChanged(), this.fail),
      unreachable: () => this.monitor.unreachable,
      fullMembers: () => this.data.budget.fullMembers,
      suspect: (member) => this.monitor.suspect(member),
      fault: () => application?.fault,
      isOverloaded: () => this.pacer.hasBacklog,
      handleRequest: (request) =>
        this.failure !== undefined
          ? Promise.reject(this.calls.errorOf("respond"))
          : isTopicRequest(request)
          ? this.rpc.handle(request.topic, request.question)
          : isPageRequest(request)
          ? this.sender.handle(request)
          : this.data.report(request as ReplicaQuery),
    });
    this.rpc = createMemberRpc(this, options);
    this.monitor = new PeerMonitor(this, {
      probes: backendOf(this.coordination)!.hasConsensus !== false,
      changed: () => this.#checkHealth(),
      faults,
    });
    this.leaderships = new Leaderships({
      clock,
      logger,
      fail: this.fail,
      drainTimeoutMs,
      session: () => this.strategy.holdsLease ? this.strategy.session : undefined,
      untilMs: () => this.strategy.leaseExpiresMs,
      isShuttingDown: () => this.shutdown.hasBegun,
      caughtUp: application && (() => application.caughtUp()),
      release: (epochs) => this.#send({ type: "release", member: this.strategy.member, epochs }),
    });
    this.assignments = new HandoffCoordinator({
      clock,
      logger,
      fail: this.fail,
      member: () => this.strategy.member,
      call: options.applyAssignment,
      copied: (copies) => {
        const { partitions } = this.#localView.state;
        const own = copies.filter(([partition]) =>
          partitions[partition]?.storeGeneration === undefined || partitions[partition].loading
        );
        if (own.length === 0) return; // the store's leader reports its in-sync replicas
        this.#send({ type: "markInSync", member: this.strategy.member, replicas: own });
      },
    });
    this.sender = createSender(this, this.soleReplicas);
    const { hooks, provide } = this.options;
    const hasOwnData = hooks.partitionAssigned !== undefined || provide !== undefined;
    this.data = new DataPlane(this, {
      replicas: this.persistence.replicas,
      maxDataBytes: this.options.maxDataBytes,
      storage: this.strategy.storage,
      epochOf: (partition) =>
        this.leaderships.epochOf(partition) ?? this.soleReplicas.epochOf(partition),
      isHandedOff: (partition, added) =>
        !hasOwnData || this.assignments.isComplete(partition, added),
      checkHealth: () => this.#checkHealth(),
    });
    this.requests = new StoreClient(this, this.data, options.writer);
    this.backups = new Backups(this, this.options.secret !== undefined);
    this.#inventory = new LocalInventory(this);
    this.clients = new ClientService(this, options.clients);
    this.rpc.respond(PAGE, (request) => this.sender.handle(request));
    serveModules(this);
    this.#health = this.health;
  }

  get state(): State {
    return this.#localView.state;
  }

  get view(): DataContext["view"] {
    return this.#localView.view;
  }

  get local(): DataContext["local"] {
    return this.strategy;
  }

  get protocols(): DataContext["protocols"] {
    return this.strategy.protocols;
  }

  connect<T>(endpoint: Endpoint<T>): T {
    return this.#endpoints.get(endpoint, () => endpoint.create(this as never));
  }

  uniqueName(): string {
    return this.requests.uniqueName();
  }

  /** On one thread a lease has no copy. */
  revoke(): void {}

  isRevoked(held: Held): boolean {
    return !this.strategy.holdsLease || LazyHeld.isAborted(held);
  }

  /** Opens persistent storage and joins the cluster. Resolves once this member has a session. */
  async start(signal?: AbortSignal): Promise<void> {
    assertPersistentAssignments(this.options);
    await this.persistence.open();
    if (this.data.database !== undefined) await this.data.database.open(signal);
    if (this.#closed) throw new StoppedError("start");
    await this.strategy.start(signal);
    if (this.#closed) return;
    this.monitor.start();
    this.#inventory.traffic.start();
  }

  /** Partitions that this member is sending now. */
  get moving(): readonly Readonly<Transfer>[] {
    return [...this.data.transfers, ...this.sender.transfers];
  }

  /** The cluster's health as this member sees it. */
  get health(): ClusterHealth {
    if (this.failure !== undefined) return failedHealth(this.failure);
    return memberHealth(this, !this.#closed && this.#current);
  }

  async propose(command: Command, signal?: AbortSignal): Promise<Outcome> {
    if (!permits(this.state, command)) {
      throw upgradePending(this.state, `commit ${command.type}`, featureOf(command));
    }
    let outcome: Outcome;
    try {
      outcome = await this.strategy.propose(command, signal);
    } catch (error) {
      throw error instanceof StoppedError ? this.calls.errorOf("change the cluster") : error;
    }
    if (outcome.done && this.#current) {
      const { number } = outcome;
      await this.until(({ version }) => version >= number, "see the change", signal);
    }
    return outcome;
  }

  until(condition: (state: State) => boolean, action: string, signal?: AbortSignal): Promise<void> {
    return until(
      this.watchers,
      () => condition(this.#localView.state),
      action,
      signal,
      this.calls.errorOf,
    );
  }

  observe(act: () => void): void {
    runStep(act, this.#options.faults.monitoring);
  }

  /** Emits `healthChange` if the status changed. */
  #checkHealth(): void {
    this.application?.publish();
    this.observe(() => {
      const before = this.#health;
      this.#health = this.health;
      if (before.status !== this.#health.status && this.#current && !this.#closed) {
        this.#emitHealth();
      }
    });
  }

  #emitHealth(): void {
    this.#options.emit(healthChangeOf(this, this.#health));
  }

  /** Stops the member after an error that leaves its state in doubt; see {@link haltMember}. */
  halt(error: unknown): void {
    if (this.#closed) return this.logger.error("an error occurred after closing", { error });
    this.#closed = true;
    this.#current = false;
    this.failure = describeFailure(this.#options.name, error);
    this.#health = this.health;
    this.#halted = haltMember(this, error, () => {
      this.#closeParts();
      this.observe(() => this.#emitHealth());
    });
  }

  #closeParts(): void {
    const { pacer, monitor, requests, backups, clients, assignments, sender, data } = this;
    const { traffic } = this.#inventory;
    const observers = [pacer, monitor, this.#warnings];
    const parts = [...observers, requests, backups, traffic, clients, assignments, sender, data];
    // A halted member keeps its streams for its last messages.
    const rpc = this.failure === undefined ? [this.rpc] : [];
    for (const part of [...parts, ...rpc, this.leaderships]) runStep(() => part.close(), this.fail);
  }

  /** Stops all components. `returns`: the member expects to restart and keeps its membership. */
  async close(returns: boolean): Promise<void> {
    if (this.#halted !== undefined) return await this.#halted;
    this.#closed = true;
    this.calls.stop();
    this.#closeParts();
    await this.strategy.close(returns || hasOnlyDurableReplica(this.#latest, this.strategy.member))
      .finally(() => this.persistence.close());
    this.watchers.end();
  }

  get #wallMs(): number {
    return Math.round(this.wallMs());
  }

  #changed(state: State): void {
    this.observe(() => this.#events.history.observe(state, this.#wallMs));
    this.#latest = state;
    this.#applyLatest();
  }

  #sessionChanged(): void {
    const { session } = this.strategy;
    if (session === 0) this.#current = false;
    this.application?.publish();
    this.#applyLatest();
    if (!this.#current) return;
    this.leaderships.update(this.soleReplicas.forLeaderships(this.#localView.state));
    this.data.update(this.#localView.state);
    this.#checkHealth();
  }

  /** Publishes the latest state, once replay has reached this member's current session. */
  #applyLatest(): void {
    const { strategy } = this;
    const state = this.#latest;
    if (this.#closed || strategy === undefined) return;
    const own = memberOf(state, strategy.member)?.session?.number;
    this.#current ||= own !== undefined && own === strategy.session;
    if (!this.#current || state === this.#localView.state) return;
    this.#localView = { state, view: this.#views.of(this.soleReplicas.forView(state)) };
    this.observe(() => {
      for (const event of this.#events.next(this.#localView, this.#wallMs)) {
        this.#options.emit(event);
      }
    });
    this.leaderships.update(this.soleReplicas.forLeaderships(state));
    this.assignments.update(state);
    this.persistence.update(state, strategy.member);
    this.data.update(state);
    this.requests.update(state);
    this.observe(() => this.#warnings.update(state));
    const changes = this.soleReplicas.stalledMoveChanges(state);
    if (changes.length > 0) this.#send({ type: "assign", changes, atMs: 0 });
    this.#checkHealth();
    this.watchers.changedSoon();
  }

  /** Proposes a command in the background. */
  #send(command: Command): void {
    runStep(() => this.application?.publish(), this.fail);
    this.strategy.propose(command).catch((error) => {
      if (!(error instanceof StoppedError)) {
        this.#options.options.logger.error("a command was lost", { command: command.type, error });
      }
    });
  }
}
