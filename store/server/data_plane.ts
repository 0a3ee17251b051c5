/**
 * The server side of a member's data: it leads some partitions, follows others, and routes
 * operations to their leaders.
 *
 * @module
 */
import { peersV1 } from "../../compat/store/peers.ts";
import type { ReplicaQuery, ReplicaReport } from "../../coordination/controller/replica_query.ts";
import { hasFeature, levelFor } from "../../coordination/core/features.ts";
import type { State } from "../../coordination/core/state.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import { levelOf } from "../../coordination/protocol.ts";
import { type Callback, NoResponseError } from "../../transport/rpc/method.ts";
import { TICK_MS } from "../core/leader.ts";
import type { ReplicaRequest, ReplicaResponse } from "../core/messages.ts";
import {
  ABSENT,
  AWAIT_COMMIT,
  done,
  type Operation,
  REFUSED,
  type Result,
} from "../core/operation.ts";
import type { Replica } from "../core/replica.ts";
import { ALL_DATA, MemoryBudget } from "../memory/budget.ts";
import { Evictor } from "../memory/evictor.ts";
import type { PartitionData } from "../partition_data.ts";
import { StoreStats } from "../stats.ts";
import { END_CURSOR } from "../table/table.ts";
import type { Transfer } from "../transfer.ts";
import { REPORT_PRESSURE, SESSION, WALL_TIME } from "../wire/methods.ts";
import { type PeerHandlers, type Peers, peersOf } from "../wire/peers.ts";
import { Assignments, parseReplicaId } from "./assignments.ts";
import { ExpiryClock } from "./expiry_clock.ts";
import { Follower, type FollowerOptions } from "./follower.ts";
import { LocalReads } from "./local_reads.ts";
import { type LeaderHost, PartitionLeader } from "./partition_leader.ts";
import { Proposals } from "./proposals.ts";
import type { Replicas } from "./replicas.ts";
import { ReplicationRounds } from "./replication_rounds.ts";
import { Revocations } from "./revocations.ts";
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

/** What a partition without data responds. Other operations first commit that it has data. */
const EMPTY_RESULTS: Partial<Record<Operation["type"], Result>> = {
  get: ABSENT,
  query: done(null),
  scan: { type: "page", entries: [], cursor: END_CURSOR },
  clear: done(JSON.stringify([0, END_CURSOR])),
};

/** See the module. */
export class DataPlane implements LeaderHost {
  readonly context: MemberContext;
  readonly replicas: Replicas;
  readonly assignments: Assignments;
  readonly proposals: Proposals;
  readonly budget: MemoryBudget;
  readonly evictor: Evictor;
  readonly expiryClock: ExpiryClock;
  readonly localReads: LocalReads;
  readonly revocations: Revocations;
  readonly batches: WriteBatches;
  readonly rounds: ReplicationRounds;
  readonly stats: StoreStats = new StoreStats();
  readonly transfers: Set<Transfer> = new Set();
  readonly transferLinks: TransferLinks;
  readonly transferShare: TransferShare;
  readonly database: Database | undefined;
  readonly epochOf: LeaderHost["epochOf"];
  /** The protocol level. A peer's message may prove level 2 before this member has applied that commit. */
  level: number = 1;
  isBusy: boolean = false;
  /** Called when {@link leaderOf} has changed, or a request needs a procedure that the leader lacks. */
  onLeader: (partition: number, isCalled: boolean) => void = () => {};
  readonly #leaders = new Map<number, PartitionLeader>();
  readonly #follower: Follower;
  readonly #sweeper: Sweeper;
  readonly #peers: Peers;
  readonly #peersV1: ReturnType<typeof peersV1>;
  readonly #checkHealth: () => void;
  #commitSum = 0;
  #wasHealthy = true;
  #isMeasureDue = false;
  #isClosed = false;
  #cancelHeartbeat: (() => void) | undefined;
  #cancelTick: (() => void) | undefined;

  constructor(context: MemberContext, options: DataPlaneOptions) {
    const { clock, defer, local, rpc } = this.context = context;
    const leaders = this.#leaders;
    const replicas = this.replicas = options.replicas;
    const assignments = this.assignments = new Assignments(clock, local.leaseMs / 4);
    const proposals = this.proposals = new Proposals(context);
    const budget = this.budget = new MemoryBudget(context, replicas, options.maxDataBytes);
    const expiryClock = this.expiryClock = new ExpiryClock(context);
    this.localReads = new LocalReads(context, replicas, expiryClock);
    this.revocations = new Revocations(context, (partition) => leaders.get(partition)?.reassign());
    this.batches = new WriteBatches(context, leaders);
    this.rounds = new ReplicationRounds({ clock, defer, leaders });
    this.transferLinks = new TransferLinks(
      clock,
      (addr) =>
        !hasFeature(context.state, "binaryRpc") ? undefined : rpc.request(addr, WALL_TIME, null),
    );
    this.transferShare = new TransferShare(clock, local.leaseMs);
    this.epochOf = options.epochOf;
    this.#checkHealth = options.checkHealth;
    this.database = options.storage && new Database(this, options.storage);
    this.evictor = new Evictor({ context, budget, assignments, leaders, stats: this.stats });
    this.#sweeper = new Sweeper({ clock, expiryClock, replicas, leaders });
    this.#follower = new Follower({
      ...options,
      assignments,
      proposals,
      budget,
      member: () => local.member,
      abandonLeadership: (partition) => context.leaderships.abandon(partition),
    });
    const handlers: PeerHandlers = {
      execute: ({ partition, version, body }, reply) => {
        if (assignments.has(partition, version)) this.#execute(partition, body, reply);
        else {assignments.await(partition, version, () => {
            // The caller may know that its store is persisted now.
            if (this.database && !assignments.has(partition, version)) {
              reply.resolve(REFUSED.notLeader);
            } else this.#execute(partition, body, reply);
          });}
      },
      replicate: ({ partition, version, body }, reply) => {
        if (assignments.has(partition, version)) this.#replicate(partition, body, reply);
        else assignments.await(partition, version, () => this.#replicate(partition, body, reply));
      },
    };
    rpc.serve(REPORT_PRESSURE, (pressure) => {
      budget.record(pressure.member, pressure);
      // The heartbeat expires the report, also on a member that knows of no data.
      if (this.#cancelHeartbeat === undefined && !this.#isClosed) this.#scheduleHeartbeat();
    });
    rpc.respond(SESSION, () => local.session);
    this.#peers = peersOf(rpc, handlers, () => this.#raiseLevel(levelFor("binaryRpc")));
    this.#peersV1 = peersV1({
      transport: context.protocols.transport("store"),
      clock,
      defer,
      timeoutMs: 2 * local.leaseMs,
      handlers,
      isFull: () => budget.own.full.includes(ALL_DATA),
      onFull: (id) => budget.record(parseReplicaId(id).member, { full: [ALL_DATA], throttled: [] }),
    });
  }

  get peers(): Peers {
    return hasFeature(this, "binaryRpc") ? this.#peers : this.#peersV1;
  }

  /** Why the member is degraded. */
  get healthReasons(): readonly string[] {
    const skewS = Math.round(this.expiryClock.skewMs / 1_000);
    const skew = `expiry is suspended, as this member's clock is ${Math.abs(skewS)} s ${
      skewS > 0 ? "ahead of" : "behind"
    } most members': synchronize it`;
    const own = this.assignments.member(this.context.local.member);
    // The failure cannot be committed if the Raft log is on the same disk.
    const disk = this.replicas.hasDiskFailed && !this.#isClosed && own?.disk === "works"
      ? [`the disk of ${own.name} takes no writes: see its log`]
      : [];
    return [
      ...this.budget.healthReasons,
      ...this.database?.healthReasons ?? [],
      ...disk,
      ...skewS === 0 ? [] : [skew],
    ];
  }

  /** This member's replica of a partition, if it is in sync. */
  replica(partition: number): Replica | undefined {
    const local = this.replicas.get(partition);
    return local?.isInSync === true ? local.replica : undefined;
  }

  /** This member's leader of a partition, which may not be ready. */
  leaderOf(partition: number): PartitionLeader | undefined {
    return this.#leaders.get(partition);
  }

  /** This member's leader of a partition, if it can serve. */
  leading(partition: number): PartitionLeader | undefined {
    const leader = this.#leaders.get(partition);
    return leader?.ready === true ? leader : undefined;
  }

  /** Whether the partition has ever been written to. If not, it moves without a snapshot. */
  hasData(partition: number): boolean {
    return this.assignments.state.partitions[partition]?.storeGeneration !== undefined;
  }

  isFull(partition: number): boolean {
    return this.#leaders.get(partition)?.isFull(OBJECTS_GROUP) === true;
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
  async settledLeader(partition: number, epoch: number): Promise<PartitionLeader | undefined> {
    if (this.epochOf(partition) !== epoch) return undefined;
    if (!this.hasData(partition)) await this.proposals.markStored(partition, epoch);
    if (this.database !== undefined) await this.database.loaded(partition);
    const leader = this.#leaders.get(partition);
    if (leader?.epoch !== epoch) return undefined;
    await leader.settled(); // also when it is ready: earlier work in this epoch may have left changes
    return leader.ready ? leader : undefined;
  }

  /** Sends an operation to the partition's current leader, once. The callback may be called at once. */
  route(partition: number, body: Operation, callback: Callback<Result>): void {
    if (this.database?.awaitsPolicy(body)) return callback.resolve(REFUSED.busy);
    const leader = this.assignments.leaderOf(partition);
    if (
      this.#leaders.has(partition) || leader === undefined ||
      leader.id === this.context.local.member
    ) {
      return this.#execute(partition, body, callback);
    }
    const version = this.assignments.state.partitions[partition]!.version;
    this.peers.execute(leader.addr, { partition, version, body }, callback);
  }

  /** Applies a new state, or the same one after this member's lease has lapsed or been renewed. */
  update(state: State): void {
    if (this.#isClosed) return;
    this.replicas.usage.readers?.invalidateAll();
    const previous = this.assignments.state;
    this.assignments.update(state);
    this.#raiseLevel(levelOf(state));
    this.database?.update(state);
    for (let partition = 0; partition < state.partitions.length; partition++) {
      const record = state.partitions[partition]!;
      const hasChanged = record !== previous.partitions[partition] ||
        state.members !== previous.members;
      if (!hasChanged && state !== previous) continue;
      if (
        record.storeGeneration === undefined && !this.replicas.get(partition) &&
        !this.#leaders.has(partition)
      ) continue;
      if (hasChanged) this.#follower.reconcile(partition);
      this.#updateLeader(partition, hasChanged);
      if (this.#cancelHeartbeat === undefined) this.#scheduleHeartbeat();
    }
    this.localReads.update(state);
    this.revocations.update(state);
    this.budget.update(state, this.level);
    this.dataChanged();
    this.assignments.resume(false);
  }

  /** Tells the controller which replicas are left of some partitions. */
  async report(query: ReplicaQuery): Promise<readonly ReplicaReport[]> {
    if (this.assignments.state.version < query.epoch) {
      throw new NoResponseError("This member's state lags behind");
    }
    const reports = this.#follower.report(query);
    await this.replicas.journal?.synced();
    return reports;
  }

  loaded(partition: number): void {
    this.#follower.reconcile(partition);
    this.#updateLeader(partition, true);
    this.dataChanged();
  }

  scheduleTick(): void {
    if (this.#cancelTick === undefined) {
      this.#cancelTick = this.context.clock.setTimer(TICK_MS, this.#tick);
    }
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
    this.database?.close();
    this.batches.flush();
    this.rounds.release();
    this.revocations.close();
    for (const leader of this.#leaders.values()) leader.step({ type: "close" });
    this.#cancelHeartbeat?.();
    this.#cancelTick?.();
    this.assignments.resume(true);
    for (const part of [this.#sweeper, this.expiryClock, this.transferShare, this.#peersV1]) {
      part.close();
    }
  }

  #raiseLevel(level: number): void {
    if (level <= this.level || this.assignments.state.cluster === "") return;
    this.level = level;
    this.replicas.journal?.upgrade();
    this.budget.update(this.assignments.state, level);
  }

  #execute(partition: number, operation: Operation, reply: Callback<Result>): void {
    if (this.assignments.state.restore !== undefined) return reply.resolve(REFUSED.restoring);
    const awaitsWrites = operation.type === "get" && operation.argument === AWAIT_COMMIT;
    const storing = awaitsWrites ? this.proposals.storing(partition) : undefined;
    if (storing !== undefined) {
      return void storing.then(() => this.#execute(partition, operation, reply));
    }
    const leader = this.#leaders.get(partition);
    if (leader !== undefined) {
      const isCall = operation.type === "call" || operation.type === "query";
      if (isCall && leader.core.executor.procedure === undefined) this.onLeader(partition, true);
      // A handoff has begun its last flush, which this write would miss.
      if (operation.leaderOnly && this.database && !this.context.leaderships.of(partition)) {
        operation = { ...operation, leaderOnly: false };
      }
      return leader.execute(operation, reply);
    }
    const epoch = this.epochOf(partition);
    if (epoch === undefined || this.hasData(partition)) return reply.resolve(REFUSED.notLeader);
    const result = EMPTY_RESULTS[operation.type];
    if (result !== undefined) return reply.resolve(result);
    void this.proposals.markStored(partition, epoch).then(() => {
      if (this.#leaders.has(partition)) this.#execute(partition, operation, reply);
      else reply.resolve(REFUSED.notLeader);
    });
  }

  #replicate(partition: number, request: ReplicaRequest, reply: Callback<ReplicaResponse>): void {
    const { journal, hasDiskFailed } = this.replicas;
    const isAvailable = !hasDiskFailed && !this.#isClosed && this.assignments.has(partition, 1);
    const response = isAvailable ? this.#follower.handle(partition, request) : undefined;
    if (response === undefined) {
      return reply.reject(new NoResponseError("This member accepts no data now"));
    }
    this.dataChanged();
    if (journal === undefined) reply.resolve(response);
    else journal.afterSync(() => reply.resolve(response));
  }

  #updateLeader(partition: number, hasChanged: boolean): void {
    const epoch = this.epochOf(partition);
    const local = this.replicas.get(partition);
    const current = this.#leaders.get(partition);
    const mayLead = epoch !== undefined &&
      epoch === this.assignments.state.partitions[partition]!.leader?.epoch &&
      local?.isInSync === true && local.replica.epoch <= epoch;
    if (mayLead && this.assignments.state.persistence !== undefined) {
      this.database!.writer.attach(partition, epoch, local.replica);
    }
    if (
      mayLead && current?.epoch === epoch && current.replica === local.replica &&
      !current.core.isClosed
    ) {
      return hasChanged ? current.reassign() : undefined;
    }
    this.#leaders.delete(partition);
    current?.step({ type: "close" });
    if (mayLead) {
      const leader = new PartitionLeader(this, partition, local);
      this.#leaders.set(partition, leader);
      leader.reassign();
    }
    if (mayLead || current !== undefined) this.onLeader(partition, false);
  }

  readonly #measure = (): void => {
    this.#isMeasureDue = false;
    if (this.#isClosed) return;
    this.budget.measure();
    this.evictor.enforce();
  };

  readonly #tick = (): void => {
    const nowMs = this.context.clock.now();
    this.#cancelTick = undefined;
    for (const leader of this.#leaders.values()) {
      if (leader.core.deadline < nowMs + TICK_MS / 2) leader.step({ type: "tick" });
      else if (leader.core.deadline < Infinity) this.scheduleTick();
    }
  };

  #scheduleHeartbeat(): void {
    this.#cancelHeartbeat = this.context.clock.setTimer(
      this.context.local.leaseMs / 4,
      () => this.#heartbeat(),
    );
  }

  #heartbeat(): void {
    this.#scheduleHeartbeat();
    let commitSum = 0;
    for (const [partition, local] of this.replicas.all) {
      const leader = this.#leaders.get(partition);
      leader?.step({ type: "heartbeat" });
      if (leader === undefined) this.replicas.trimLog(local);
      else leader.trimLog();
      commitSum += local.replica.log.commitIndex;
    }
    this.isBusy = commitSum !== this.#commitSum &&
      !this.assignments.state.members.some(({ leaving }) => leaving === "permanently");
    this.#commitSum = commitSum;
    this.#sweeper.start();
    this.#measure();
    this.budget.heartbeat();
    this.database?.heartbeat();
    if (this.#wasHealthy !== (this.#wasHealthy = this.healthReasons.length === 0)) {
      this.#checkHealth();
    }
  }
}
