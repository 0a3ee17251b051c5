/**
 * Wires a member's components together.
 *
 * @module
 */
import type { BackupFile } from "./shutdown/final_backup.ts";
import { runStep } from "../../kit/faults.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import { Watchers } from "../../kit/watch.ts";
import type { Command, Outcome } from "../coordination/core/commands.ts";
import { nameOf, NO_STATE, type State } from "../coordination/core/state.ts";
import { STORES } from "../store/caller/endpoint.ts";
import { StoreEndpoint } from "../store/caller/local_endpoint.ts";
import { ADMIN, adminOf } from "./admin_endpoint.ts";
import { Backups } from "./backup/backups.ts";
import { StoredFormats } from "./backup/stored_formats.ts";
import { LocalInventory } from "./monitoring/inventory/local.ts";
import { type PolicyCommands, servePolicies } from "./operator/policies.ts";
import { ClientRelay } from "./relay/client_relay.ts";
import { type ClusterHealth, failedHealth } from "./monitoring/health.ts";
import { memberPacer } from "./monitoring/overload.ts";
import { PeerMonitor } from "../coordination/peer_monitor.ts";
import { AddressMonitor } from "../coordination/address_monitor.ts";
import { addressPeers } from "./address_peers.ts";
import { backendOf } from "../coordination/coordination.ts";
import { HandoffCoordinator } from "./handoff/assignments.ts";
import { LazyHeld } from "../coordination/lazy_held.ts";
import { type Held, Leaderships } from "../coordination/leaderships.ts";
import { ShutdownWork } from "../coordination/shutdown_work.ts";
import { Calls } from "../../kit/calls.ts";
import { PAGE } from "./handoff/entries.ts";
import { createSender } from "./handoff/provider_transfer.ts";
import type { PartitionSender } from "./handoff/sender.ts";
import { SoleReplicas } from "./handoff/sole_replicas.ts";
import { until } from "../../kit/scheduling/until_condition.ts";
import type { DataContext } from "../store/partition_data.ts";
import { DataPlane } from "../store/server/data_plane.ts";
import type { Persistence } from "../store/server/persistence.ts";
import type { ReplicaQuery } from "../coordination/controller/replica_query.ts";
import { StoreCaller } from "../store/caller/store_caller.ts";
import { failoverMs } from "../store/outages.ts";
import { causeOfStall } from "../store/caller/failures.ts";
import type { Transfer } from "../store/transfer.ts";
import type { MemberRpc } from "../../transport/rpc/member_rpc.ts";
import { hasApplicationData, type ResolvedOptions } from "./resolved_options.ts";
import type { Strategy, StrategyOptions } from "../coordination/strategy.ts";
import { Views } from "../coordination/view.ts";
import { permits } from "../coordination/core/levels.ts";
import type { Endpoint } from "../coordination/engine.ts";
import type { ApplicationThread } from "../coordination/member_context.ts";
import type { MemberEngine } from "./runtime_context.ts";
import { Components } from "../coordination/components.ts";
import { memberHealth } from "./monitoring/member_health.ts";
import type { MemberRuntimeOptions } from "./runtime_options.ts";
import { createMemberRpc, isTopicRequest } from "./runtime_rpc.ts";
import { RuntimeDriver } from "./runtime_driver.ts";
import { implement, type Implementation, type Service, type ServiceContext } from "./service.ts";

/** A running member. */
export class MemberRuntime implements DataContext, MemberEngine {
  readonly fail: DataContext["fail"];
  readonly tolerate: DataContext["tolerate"];
  failure: string | undefined;
  readonly application: ApplicationThread | undefined;
  readonly components: Components = new Components();
  readonly services: readonly Service[];
  readonly host: ServiceContext["host"];
  /** The implementation of each endpoint, by its name. */
  readonly implementations: Map<string, Implementation>;
  readonly #endpoints = new Components();
  readonly driver: RuntimeDriver;
  readonly strategy: Strategy;
  readonly monitor: PeerMonitor;
  readonly addressMonitor: AddressMonitor | undefined;
  readonly pacer: DataContext["pacer"];
  readonly leaderships: Leaderships;
  readonly assignments: HandoffCoordinator;
  readonly data: DataPlane;
  readonly sender: PartitionSender;
  readonly calls: Calls;
  readonly requests: StoreCaller;
  readonly backups: Backups;
  readonly inventory: LocalInventory;
  readonly clients: ClientRelay;
  readonly policies: PolicyCommands;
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
  /** Set for an unconfigured copy that keeps its data through a clean stop. */
  backupFile: BackupFile | undefined;
  readonly drains: Set<(signal: AbortSignal) => unknown> = new Set();
  readonly shutdownListeners: Set<(drainTimeoutMs: number) => void> = new Set();
  isShutdownPending: boolean = false;
  /** The state that is visible to the application. */
  state: State = NO_STATE;
  view: DataContext["view"];
  readonly local: DataContext["local"];
  readonly protocols: DataContext["protocols"];
  readonly observe: (act: () => void) => void;

  constructor(options: MemberRuntimeOptions) {
    const { clock, application, faults } = options;
    ({ fail: this.fail, tolerate: this.tolerate } = faults);
    this.calls = new Calls(this.fail);
    this.watchers = new Watchers((callback) => runStep(callback, this.fail));
    this.application = application;
    const services = this.services = options.services;
    this.host = {
      running: () => this,
      onStart: (listener) => listener(this),
      partition: options.partition,
      waiting: (promise) => promise,
    };
    this.implementations = new Map([
      implement(ADMIN, () => adminOf(this)),
      implement(STORES, (context) => new StoreEndpoint(context)),
      ...services.flatMap(({ endpoints }) => endpoints),
    ].map((one) => [one.endpoint.name, one]));
    const { logger, drainTimeoutMs } = options.options;
    this.observe = (act) => runStep(act, faults.monitoring);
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
    const views = new Views();
    this.view = views.of(NO_STATE);
    const driver = this.driver = new RuntimeDriver(this, views, options);
    this.strategy = this.local = options.strategy({
      changed: (state) => runStep(() => driver.changed(state), this.fail),
      sessionChanged: () => runStep(() => driver.sessionChanged(), this.fail),
      unreachable: () => this.monitor.unreachable,
      fullMembers: () => this.data.budget.fullMembers,
      memoryReport: () => this.data.budget.memoryReport,
      suspect: (member) => this.monitor.suspect(member),
      raise: (key, text, forMs) => this.monitor.raise(key, text, forMs),
      dataDamage: () => this.persistence.damage,
      setAsideData: (why) => this.persistence.setAside(why),
      hasUncompared: () => this.data.hasUncompared,
      fault: () => application?.fault,
      isOverloaded: () => this.pacer.hasBacklog,
      handleRequest: (request) =>
        this.failure !== undefined
          ? Promise.reject(this.calls.errorOf("respond"))
          : isTopicRequest(request)
          ? this.rpc.handle(request.topic, request.question)
          : this.data.report(request as ReplicaQuery),
    });
    this.protocols = this.strategy.protocols;
    this.rpc = createMemberRpc(this, options);
    this.monitor = new PeerMonitor(this, {
      probes: backendOf(this.coordination)!.hasConsensus !== false,
      changed: () => driver.checkHealth(),
      faults,
    });
    this.addressMonitor = !options.checksAddress ? undefined : new AddressMonitor({
      own: { processId: options.writer, clusterName: this.options.clusterName, addr: options.addr },
      transport: this.protocols.transport("address"),
      clock: this.strategy.turns ?? clock,
      logger,
      fail: faults.monitoring,
      peers: () => this.shutdown.hasBegun ? [] : addressPeers(this, options.seeds),
      relayed: () => this.strategy.relayFinding?.(),
      changed: () => driver.checkHealth(),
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
      release: (epochs) => driver.send({ type: "release", member: this.strategy.member, epochs }),
    });
    this.assignments = new HandoffCoordinator({
      clock,
      logger,
      fail: this.fail,
      member: () => this.strategy.member,
      call: options.applyAssignment,
      copied: (copies) => {
        const { partitions } = this.state;
        const own = copies.filter(([partition]) =>
          partitions[partition]?.storeGeneration === undefined || partitions[partition].loading
        );
        if (own.length === 0) return; // the store's leader reports its in-sync replicas
        driver.send({ type: "markInSync", member: this.strategy.member, replicas: own });
      },
    });
    this.sender = createSender(this, this.soleReplicas);
    const hasOwnData = hasApplicationData(this.options);
    this.data = new DataPlane(this, {
      replicas: this.persistence.replicas,
      maxDataBytes: this.options.maxDataBytes,
      storage: this.strategy.storage,
      epochOf: (partition) =>
        this.leaderships.epochOf(partition) ?? this.soleReplicas.epochOf(partition),
      isHandedOff: (partition, added) =>
        !hasOwnData || this.assignments.isComplete(partition, added),
      checkHealth: () => driver.checkHealth(),
    });
    this.requests = new StoreCaller(this, this.data, {
      id: options.writer,
      causeOf: (partition) => causeOfStall(this, partition),
      // A slow member's longer lease has covered an election already, so the configured timing applies.
      isCutOff: (nowMs) =>
        !this.local.hasQuorum && nowMs - this.local.leaseExpiresMs > failoverMs(this.local.timing),
    });
    this.backups = new Backups(
      this,
      new StoredFormats(services),
      this.options.secret !== undefined,
    );
    this.inventory = new LocalInventory(this, services);
    this.clients = new ClientRelay(this, services, options.clients);
    this.rpc.respond(PAGE, (request) => this.sender.handle(request));
    this.policies = servePolicies(this);
    for (const service of services) service.servePeers?.(this);
    driver.healthStatus = this.health.status;
  }

  get name(): string {
    return nameOf(this.strategy.member);
  }

  connect<T>(endpoint: Endpoint<T>): T {
    return this.#endpoints.get(
      endpoint,
      () => this.implementations.get(endpoint.name)!.create(this) as T,
    );
  }

  uniqueName(): string {
    return this.requests.uniqueName();
  }

  /** On one thread a lease has no copy. */
  revoke(): void {}

  isRevoked(held: Held): boolean {
    return !this.strategy.holdsLease || LazyHeld.isAborted(held);
  }

  /** Partitions that this member is sending now. */
  get moving(): readonly Readonly<Transfer>[] {
    return [...this.data.transfers, ...this.sender.transfers];
  }

  /** The cluster's health as this member sees it. */
  get health(): ClusterHealth {
    if (this.failure !== undefined) return failedHealth(this.failure);
    return memberHealth(this, !this.driver.isClosed && this.driver.isCurrent);
  }

  async propose(command: Command, signal?: AbortSignal): Promise<Outcome> {
    // The callers of these commands read the state afterwards, which a starting member lacks.
    if (!permits(this.state, command)) {
      await this.until((state) => permits(state, command), "change the cluster", signal);
    }
    let outcome: Outcome;
    try {
      outcome = await this.strategy.propose(command, signal);
    } catch (error) {
      throw error instanceof StoppedError ? this.calls.errorOf("change the cluster") : error;
    }
    if (outcome.done && this.driver.isCurrent) {
      const { number } = outcome;
      await this.until(({ version }) => version >= number, "see the change", signal);
    }
    return outcome;
  }

  until(condition: (state: State) => boolean, action: string, signal?: AbortSignal): Promise<void> {
    return until(this.watchers, () => condition(this.state), action, signal, this.calls.errorOf);
  }
}
