/**
 * The server side of a member's data. It assembles the parts and gives them each new state:
 * `Router` directs requests, `Leaders` runs the led partitions, and `Follower` the others.
 *
 * @module
 */
import {
  LOWEST_EPOCH,
  type ReplicaQuery,
  type ReplicaReport,
} from "../../coordination/controller/replica_query.ts";
import type { State } from "../../coordination/core/state.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import { type Callback, NoResponseError } from "../../../transport/rpc/method.ts";
import type { Operation, Result } from "../core/operation.ts";
import type { Replica } from "../core/replica/replica.ts";
import { WriteDelay } from "../core/replication/write_delay.ts";
import { MemoryBudget } from "../memory/budget.ts";
import { Evictor } from "../memory/evictor.ts";
import type { PartitionData } from "../partition_data.ts";
import { PolicyGate } from "../policies/gate.ts";
import { StoreStats } from "../stats.ts";
import type { Transfer } from "../transfer.ts";
import { REPORT_PRESSURE, SESSION, WALL_TIME } from "../wire/methods.ts";
import { type Peers, peersOf } from "../wire/peers.ts";
import { Assignments } from "./assignments.ts";
import { Comparisons } from "./comparisons.ts";
import { ExpiryClock } from "./expiry_clock.ts";
import { Follower, type FollowerOptions } from "./follower.ts";
import { Histories } from "./histories.ts";
import { InheritedEpochs } from "./inherited_epochs.ts";
import { Leaders, type LeadersHost } from "./leaders.ts";
import { LocalReads } from "./local_reads.ts";
import type { LeaderHost, PartitionLeader } from "./partition_leader.ts";
import { Proposals } from "./proposals.ts";
import type { Replicas } from "./replicas.ts";
import { ReplicationRounds } from "./replication_rounds.ts";
import { Revocations } from "./revocations.ts";
import { Router, type RouterHost } from "./router.ts";
import { Sweeper } from "./sweeper.ts";
import { TransferLinks } from "./transfer_links.ts";
import { TransferShare } from "./transfer_share.ts";
import { WriteBatches } from "./write_batches.ts";
import type { PartitionStorage } from "../../coordination/core/persistence/partition_storage.ts";
import { Database } from "../database/database.ts";
import { groupOf } from "../core/keys.ts";

const OBJECTS_GROUP = groupOf("object", "", "");
/** Options of {@link DataPlane}. */
export interface DataPlaneOptions
  extends Pick<FollowerOptions, "replicas" | "isHandedOff">, Pick<LeaderHost, "epochOf"> {
  readonly maxDataBytes: number | undefined;
  readonly storage?: PartitionStorage | undefined;
  /** Called when {@link DataPlane.healthReasons} may have changed. */
  readonly checkHealth: () => void;
}

/** Owns a member's router, leaders and follower, and passes each new state to them. */
export class DataPlane implements LeadersHost, RouterHost {
  readonly context: MemberContext;
  readonly replicas: Replicas;
  readonly assignments: Assignments;
  readonly proposals: Proposals;
  readonly budget: MemoryBudget;
  readonly policies: PolicyGate;
  readonly evictor: Evictor;
  readonly expiryClock: ExpiryClock;
  readonly histories: Histories;
  readonly localReads: LocalReads;
  readonly revocations: Revocations;
  readonly batches: WriteBatches;
  readonly rounds: ReplicationRounds;
  readonly stats: StoreStats = new StoreStats();
  readonly transfers: Set<Transfer> = new Set();
  readonly transferLinks: TransferLinks;
  readonly transferShare: TransferShare;
  readonly writeDelay: WriteDelay = new WriteDelay();
  readonly database: Database | undefined;
  readonly epochOf: LeaderHost["epochOf"];
  readonly peers: Peers;
  isBusy: boolean = false;
  /** By namespace. Each is called when {@link leaderOf} has changed, or a request needs its procedure. */
  readonly procedureLoaders: Map<string, (partition: number, isCalled: boolean) => void> =
    new Map();
  readonly #leaders: Leaders = new Leaders(this);
  readonly #router: Router;
  readonly #follower: Follower;
  readonly #comparisons: Comparisons;
  readonly #inheritedEpochs: InheritedEpochs;
  readonly #sweeper: Sweeper;
  readonly #checkHealth: () => void;
  #firstSession = 0;
  #commitSum = 0;
  #wasHealthy = true;
  #hasSentTtl = false;
  #isMeasureDue = false;
  #isClosed = false;
  #cancelHeartbeat: (() => void) | undefined;

  constructor(context: MemberContext, options: DataPlaneOptions) {
    const { clock, defer, local, rpc } = this.context = context;
    const leaders = this.#leaders.all;
    const replicas = this.replicas = options.replicas;
    const assignments = this.assignments = new Assignments(clock, local.timing.responseMs);
    const proposals = this.proposals = new Proposals(context);
    const budget = this.budget = new MemoryBudget(context, replicas, options.maxDataBytes);
    const expiryClock = this.expiryClock = new ExpiryClock(context);
    this.policies = new PolicyGate(context);
    this.localReads = new LocalReads(context, replicas, expiryClock);
    this.revocations = new Revocations(context, (partition) => leaders.get(partition)?.reassign());
    this.batches = new WriteBatches(context, leaders);
    this.rounds = new ReplicationRounds({ clock, defer, leaders });
    this.transferLinks = new TransferLinks(clock, (addr) => rpc.request(addr, WALL_TIME, null));
    this.transferShare = new TransferShare(clock, local.leaseMs);
    this.epochOf = options.epochOf;
    this.#checkHealth = options.checkHealth;
    this.database = options.storage && new Database(this, options.storage);
    this.evictor = new Evictor({ context, budget, assignments, leaders, stats: this.stats });
    this.#sweeper = new Sweeper({ clock, fail: context.fail, expiryClock, replicas, leaders });
    this.#inheritedEpochs = new InheritedEpochs(context, replicas);
    this.#comparisons = new Comparisons(context, replicas, assignments);
    this.#follower = new Follower({
      ...options,
      assignments,
      proposals,
      budget,
      member: () => local.member,
      firstSession: () => this.#firstSession,
      abandonLeadership: (partition) => context.leaderships.abandon(partition),
      requestHistory: (partition) => this.histories.request(partition),
    });
    this.histories = new Histories({
      context,
      assignments,
      leaders,
      isWanted: (partition) => this.#follower.isUnassigned(partition),
      onHistory: (partition, history) => {
        this.#follower.dropUnassigned(partition, history);
        this.dataChanged();
      },
    });
    const { handlers } = this.#router = new Router(this, leaders, this.#follower);
    rpc.serve(REPORT_PRESSURE, (pressure) => {
      budget.record(pressure.member, pressure);
      // The heartbeat expires the report, also on a member that knows of no data.
      if (this.#cancelHeartbeat === undefined && !this.#isClosed) this.#scheduleHeartbeat();
    });
    rpc.respond(SESSION, () => local.session);
    this.peers = peersOf(rpc, handlers);
  }

  /** {@link ExpiryClock.skewMs}, in whole milliseconds. */
  get clockSkewMs(): number {
    return Math.round(this.expiryClock.skewMs);
  }

  /** {@link Comparisons.isPending}. */
  get hasUncompared(): boolean {
    return this.#comparisons.isPending;
  }

  /** {@link Comparisons.problem}. */
  get comparisonProblem(): string | undefined {
    return this.#comparisons.problem;
  }

  /** Why the member is degraded. */
  get healthReasons(): readonly string[] {
    const own = this.assignments.member(this.context.local.member);
    // The failure cannot be committed if the Raft log is on the same disk.
    const disk = this.replicas.hasDiskFailed && !this.#isClosed && own?.disk === "works"
      ? [`the disk of ${own.name} takes no writes: see its log`]
      : [];
    return [
      ...this.budget.healthReasons,
      ...this.database?.healthReasons ?? [],
      ...disk,
    ];
  }

  /** This member's replica of a partition, if it is in sync. */
  replica(partition: number): Replica | undefined {
    const local = this.replicas.get(partition);
    return local?.isInSync === true ? local.replica : undefined;
  }

  /** This member's leader of a partition, which may not be ready. */
  leaderOf(partition: number): PartitionLeader | undefined {
    return this.#leaders.all.get(partition);
  }

  /** This member's leader of a partition, if it can serve. */
  leading(partition: number): PartitionLeader | undefined {
    const leader = this.#leaders.all.get(partition);
    return leader?.ready === true ? leader : undefined;
  }

  /** Whether the partition has ever been written to. If not, it moves without a snapshot. */
  hasData(partition: number): boolean {
    return this.assignments.state.partitions[partition]?.storeGeneration !== undefined;
  }

  isFull(partition: number): boolean {
    return this.#leaders.all.get(partition)?.isFull(OBJECTS_GROUP) === true;
  }

  /** The data of objects and jobs. A restore ends with a new epoch, so during one there is none. */
  async lead(partition: number, epoch: number): Promise<PartitionData | undefined> {
    if (this.assignments.state.restore === undefined) {
      return await this.settledLeader(partition, epoch);
    }
    await this.context.until(() => this.epochOf(partition) !== epoch, "wait for a restore").catch(
      () => {},
    );
    return undefined;
  }

  /** Waits until everything in the partition's log is committed. `undefined`: that leadership has ended. */
  settledLeader(partition: number, epoch: number): Promise<PartitionLeader | undefined> {
    return this.#leaders.settled(partition, epoch);
  }

  /** A partition's leader, if its log has every acknowledged write. It waits for no commit. */
  completeLeader(partition: number): PartitionLeader | undefined {
    return this.#router.completeLeader(partition);
  }

  /** Sends an operation to the partition's current leader, once. The callback may be called at once. */
  route(partition: number, body: Operation, callback: Callback<Result>): void {
    if (body.ttlMs > 0 && body.type !== "call") this.#hasSentTtl = true;
    this.#router.route(partition, body, callback);
  }

  /** Applies a new state, or the same one after this member's lease has lapsed or been renewed. */
  update(state: State): void {
    if (this.#isClosed) return;
    this.replicas.usage.readers?.invalidateAll();
    const previous = this.assignments.state;
    this.assignments.update(state);
    this.policies.update(state);
    this.#firstSession ||= this.context.local.session;
    this.expiryClock.update(state);
    this.database?.update(state);
    this.#comparisons.observeLease();
    for (let partition = 0; partition < state.partitions.length; partition++) {
      const record = state.partitions[partition]!;
      const hasChanged = record !== previous.partitions[partition] ||
        state.members !== previous.members;
      if (!hasChanged && state !== previous) continue;
      if (
        record.storeGeneration === undefined && !this.replicas.get(partition) &&
        !this.#leaders.all.has(partition)
      ) continue;
      if (hasChanged) this.#follower.reconcile(partition);
      this.#comparisons.fence(partition);
      this.#leaders.update(partition, hasChanged);
      if (this.#cancelHeartbeat === undefined) this.#scheduleHeartbeat();
    }
    this.#inheritedEpochs.update(state);
    this.localReads.update(state);
    this.revocations.update(state);
    this.budget.update(state);
    this.dataChanged();
    this.assignments.resume(false);
  }

  /** Tells the controller which replicas are left of some partitions. */
  async report(query: ReplicaQuery): Promise<readonly ReplicaReport[]> {
    const { state } = this.assignments;
    if (state.version < query.epoch || !this.#inheritedEpochs.arePassedIn(state)) {
      throw new NoResponseError("This member's state lags behind");
    }
    if (query.epoch > LOWEST_EPOCH && !this.assignments.isOwnGeneration(query.generation)) {
      throw new NoResponseError("This member belongs to another generation");
    }
    const reports = this.#follower.report(query);
    await this.replicas.journal?.synced();
    return reports;
  }

  loaded(partition: number): void {
    this.#follower.reconcile(partition);
    this.#leaders.update(partition, true);
    this.dataChanged();
  }

  onLeader(partition: number, called?: string): void {
    if (called !== undefined) return this.procedureLoaders.get(called)?.(partition, true);
    for (const load of this.procedureLoaders.values()) load(partition, false);
  }

  scheduleTick(): void {
    this.#leaders.scheduleTick();
  }

  dataChanged(): void {
    const { usage, maxBytes } = this.replicas;
    // A caller that has just freed memory, or used the last, may write again before the turn ends.
    if (this.budget.pressures.size > 0 || usage.pinnedBytes >= maxBytes) this.budget.measure();
    if (this.#isMeasureDue) return;
    this.#isMeasureDue = true;
    this.context.defer(this.#measure);
  }

  close(): void {
    this.#isClosed = true;
    this.#router.close();
    this.database?.close();
    this.batches.flush();
    this.rounds.release();
    this.revocations.close();
    this.histories.close();
    this.#leaders.close();
    this.#cancelHeartbeat?.();
    this.assignments.resume(true);
    for (const part of [this.#sweeper, this.expiryClock, this.transferShare]) part.close();
  }

  readonly #measure = (): void => {
    this.#isMeasureDue = false;
    if (this.#isClosed) return;
    this.budget.measure();
    this.evictor.enforce();
  };

  #scheduleHeartbeat(): void {
    const { clock, local } = this.context;
    this.#cancelHeartbeat = clock.setTimer(local.timing.renewalMs, () => this.#heartbeat());
  }

  #heartbeat(): void {
    this.#scheduleHeartbeat();
    const commitSum = this.#leaders.heartbeat();
    this.isBusy = commitSum !== this.#commitSum &&
      !this.assignments.state.members.some(({ leaving, session }) =>
        leaving === "permanently" && session
      );
    this.#commitSum = commitSum;
    this.#checkClock();
    this.#comparisons.heartbeat();
    this.#sweeper.start();
    this.#measure();
    this.budget.heartbeat();
    this.database?.heartbeat();
    const isHealthy = this.healthReasons.length === 0 && this.comparisonProblem === undefined;
    if (this.#wasHealthy !== (this.#wasHealthy = isHealthy)) this.#checkHealth();
  }

  /** Only members that use expiry compare their clocks. */
  #checkClock(): void {
    const { local, monitor } = this.context;
    const { problem } = this.expiryClock;
    const usesTtl = this.#hasSentTtl ||
      this.replicas.all.values().some(({ replica }) => replica.entries.earliestExpiryMs < Infinity);
    this.#hasSentTtl = false;
    if (usesTtl || problem !== undefined) this.expiryClock.check();
    if (problem === undefined) return;
    monitor.raise("clock", problem, local.leaseMs);
  }
}
