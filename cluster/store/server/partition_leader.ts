import { blankOf } from "../../../kit/pure/blank.ts";
import { ClientRequest } from "../core/leader/executor.ts";
import type { PolicyCheck } from "../core/leader/limits.ts";
import { Envelope } from "../wire/methods.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import type { Callback } from "../../../transport/rpc/method.ts";
import { fitsMessage, type Write } from "../core/change.ts";
import { isCollectionKey } from "../core/keys.ts";
import {
  Leader,
  type LeaderEffect,
  type LeaderInput,
  type LeaderTime,
} from "../core/leader/leader.ts";
import {
  type Append,
  type Assignment,
  type ReplicaId,
  type ReplicaRequest,
  type ReplicaResponse,
} from "../core/replication/messages.ts";
import { type Operation, REFUSED, type Result } from "../core/operation.ts";
import type { Replica } from "../core/replica/replica.ts";
import { pagesOfGroup } from "../core/replica/tombstones.ts";
import type { WriteDelay } from "../core/replication/write_delay.ts";
import type { MemoryBudget } from "../memory/budget.ts";
import { PartitionLimits } from "../memory/partition_limits.ts";
import type { GroupEntries, PartitionData, Refusal } from "../partition_data.ts";
import type { Transfer } from "../transfer.ts";
import type { Peers } from "../wire/peers.ts";
import { type Assignments, parseReplicaId } from "./assignments.ts";
import type { ExpiryClock } from "./expiry_clock.ts";
import { runTransfer } from "./leader_transfer.ts";
import type { Proposals } from "./proposals.ts";
import type { LocalReplica, Replicas } from "./replicas.ts";
import type { ReplicationRounds, Round } from "./replication_rounds.ts";
import type { Revocations } from "./revocations.ts";
import type { TransferLinks } from "./transfer_links.ts";
import type { TransferShare } from "./transfer_share.ts";

type Caller = Pick<Callback<Result>, "resolve"> & Partial<Callback<Result>>;

/** What the leaders of one member share. */
export interface LeaderHost {
  readonly context: MemberContext;
  readonly replicas: Replicas;
  readonly assignments: Assignments;
  readonly proposals: Proposals;
  readonly budget: MemoryBudget;
  readonly policies: PolicyCheck;
  readonly expiryClock: ExpiryClock;
  readonly transfers: Set<Transfer>;
  readonly transferLinks: TransferLinks;
  readonly transferShare: TransferShare;
  readonly writeDelay: WriteDelay;
  readonly peers: Peers;
  readonly revocations: Revocations;
  readonly rounds: ReplicationRounds;
  readonly batches: { add(leader: PartitionLeader): void; guardHandoffs(): void };
  /** Whether clients are writing, and no member waits to leave. */
  readonly isBusy: boolean;
  /** The epoch in which this member leads a partition at this moment. */
  epochOf(partition: number): number | undefined;
  /** Makes sure that the timer for deadlines runs. */
  scheduleTick(): void;
  /** The size of the data may have changed. */
  dataChanged(): void;
}

/** Drives a `Leader` with the member's clock, disk and network. */
export class PartitionLeader implements PartitionData {
  readonly core: Leader<Caller>;
  readonly replica: Replica;
  readonly epoch: number;
  readonly limits: PartitionLimits;
  readonly #host: LeaderHost;
  readonly #partition: number;
  readonly #generation: number;
  readonly #local: LocalReplica;
  #addresses: ReadonlyMap<ReplicaId, string | undefined> = new Map();
  #isFlushDue = false;
  #isHeld = false;
  /** The change whose commit is being timed, or 0. */
  #timedIndex = 0;
  #timedSinceMs = 0;

  constructor(host: LeaderHost, partition: number, local: LocalReplica) {
    const { context, assignments, budget } = host;
    const assignment = assignmentOf(host, partition);
    const replica = this.replica = local.replica;
    const limits = this.limits = new PartitionLimits(
      budget,
      replica,
      partition,
      () => assignments.state,
    );
    this.epoch = assignment.epoch;
    this.#host = host;
    this.#partition = partition;
    this.#generation = assignments.generation;
    this.#local = local;
    this.core = new Leader(
      { replica, assignment, limits, leaseMs: context.local.leaseMs },
      context.clock.now(),
    );
    this.core.executor.policies = host.policies;
  }

  get ready(): boolean {
    return this.core.isReady && this.#host.epochOf(this.#partition) === this.epoch;
  }

  isFull(group: string): boolean {
    return this.limits.refuseGrowth(group) !== undefined;
  }

  get(key: string): string | undefined {
    return this.replica.entries.peek(key).text ?? undefined;
  }

  entries(group: string): GroupEntries {
    return this.pages(group, Infinity).next().value;
  }

  pages(group: string, maxKeys: number): Iterator<GroupEntries, GroupEntries> {
    return pagesOfGroup(this.replica.entries, group, maxKeys);
  }

  append(writes: readonly Write[]): Promise<boolean> | Refusal {
    if (!fitsMessage({ writes, result: null }, this.limits.maxChangeBytes)) return "tooLarge";
    let refused: Result | undefined;
    const committed = new Promise<boolean>((resolve) => {
      this.step({
        type: "write",
        writes,
        caller: { resolve: (result) => resolve((refused = result).type === "done") },
      });
    });
    if (refused === undefined) return committed;
    return refused === REFUSED.notLeader
      ? "elsewhere"
      : refused === REFUSED.busy
      ? "overloaded"
      : "full";
  }

  settled(): Promise<boolean> {
    return new Promise((resolve) => {
      this.step({ type: "barrier", caller: { resolve: ({ type }) => resolve(type === "done") } });
    });
  }

  execute(operation: Operation, caller: Caller): void {
    const now = this.#now();
    if (now.expiryMs === -Infinity && now.holdsLease && this.#needsTime(operation)) {
      return this.#host.expiryClock.afterCheck(() => this.execute(operation, caller));
    }
    if (operation.leaderOnly) this.#host.batches.guardHandoffs();
    this.step(new ClientRequest(operation, caller, now.monotonicMs), now);
  }

  /** Once one operation waits for the clock, all do, which keeps their order. */
  #needsTime({ type, key, ttlMs }: Operation): boolean {
    const isTimed = ttlMs > 0 || type === "call" || (type === "query" && !isCollectionKey(key));
    return isTimed || this.#host.expiryClock.isAwaited ||
      this.replica.entries.earliestExpiryMs < Infinity;
  }

  /** Applies the partition's current assignment. */
  reassign(): void {
    const { assignments } = this.#host;
    const assignment = assignmentOf(this.#host, this.#partition);
    const { nextLeader } = assignments.state.partitions[this.#partition]!;
    this.core.executor.isHandingOff = nextLeader !== undefined;
    for (const follower of this.replica.followers!.all) {
      follower.observeSession(
        assignments.member(parseReplicaId(follower.id).member)?.session?.number,
      );
    }
    this.#addresses = new Map(
      [...assignment.inSync, ...assignment.lagging].map((
        id,
      ) => [id, assignments.member(parseReplicaId(id).member)?.addr]),
    );
    this.step({ type: "assignment", assignment });
  }

  /** Frees what no follower needs of the log. */
  trimLog(): void {
    const { replicas, context } = this.#host;
    const local = this.#local;
    replicas.trimLog(
      local,
      local.hasLaggingPeer ? this.core.replicator.neededAfter(context.clock.now()) : Infinity,
    );
  }

  step(input: LeaderInput<Caller>, now: LeaderTime = this.#now()): void {
    // A tick under the lease would execute the operations that are queued for a key.
    if (input.type === "tick" && this.#host.expiryClock.isAwaited) {
      now = { ...now, holdsLease: false };
    }
    try {
      this.#step(input, now);
    } catch (error) {
      // The caller must not repeat the request, which could fail the next leader too.
      if (input.type === "request") input.caller.reject?.(error);
      this.#host.context.fail(error);
    }
  }

  #step(input: LeaderInput<Caller>, now: LeaderTime): void {
    const { core, replica: { log } } = this;
    const { commitIndex, uncommittedBytes } = log;
    const effects = core.step(input, now);
    if (log.commitIndex !== commitIndex) {
      this.#host.transferShare.committedBytes += Math.max(
        0,
        uncommittedBytes - log.uncommittedBytes,
      );
      this.trimLog();
      this.#host.dataChanged();
    }
    this.#timeCommits(now.monotonicMs);
    for (const effect of effects) this.#perform(effect);
    if (core.deadline < Infinity) this.#host.scheduleTick();
    if (core.hasBatch && !core.isClosed) this.#host.batches.add(this);
    if (this.#isFlushDue || !core.needsFlush) return;
    this.#isFlushDue = true;
    this.#host.rounds.add(this);
  }

  /** Times one change at a time, which costs the others nothing. */
  #timeCommits(nowMs: number): void {
    const { commitIndex, lastIndex } = this.replica.log;
    if (commitIndex < this.#timedIndex) return;
    if (this.#timedIndex > 0) {
      const { writeDelay, transfers } = this.#host;
      writeDelay.committed(nowMs - this.#timedSinceMs, transfers.size > 0, nowMs);
    }
    this.#timedIndex = lastIndex > commitIndex && this.core.isReady ? lastIndex : 0;
    this.#timedSinceMs = nowMs;
  }

  /** Replication needs neither the lease nor the wall clock, which are costly to read. */
  replicationStep(
    input: Extract<LeaderInput<Caller>, { type: "response" | "synced" }> | { type: "flush" },
  ): void {
    this.step(input, {
      monotonicMs: this.#host.context.clock.now(),
      wallMs: NaN,
      expiryMs: -Infinity,
      holdsLease: false,
    });
  }

  /**
   * Has the partition's next leader appointed above an epoch that has fenced a follower. If that epoch
   * is of another history, the state would never replace this leader by itself.
   */
  outrank(epoch: number): void {
    const { context } = this.#host;
    const isCurrent = () => this.#host.epochOf(this.#partition) === this.epoch;
    if (this.core.isClosed || !isCurrent()) return;
    context.propose({ type: "advance", past: epoch })
      .then(
        () => isCurrent() && context.leaderships.resign(this.#partition),
        () => {/* The member has closed. */},
      )
      .catch(context.fail);
  }

  /** Sends and syncs what was appended. */
  flush(): void {
    this.#isFlushDue = false;
    const { transferShare } = this.#host;
    if (!transferShare.isHolding || this.#local.hasLaggingPeer || !this.core.isReady) {
      return this.replicationStep({ type: "flush" });
    }
    if (this.#isHeld) return;
    this.#isHeld = true;
    transferShare.afterHold(() => {
      this.#isHeld = false;
      this.replicationStep({ type: "flush" });
    });
  }

  #now(): LeaderTime {
    return this.#host.expiryClock.now(this.#host.epochOf(this.#partition) === this.epoch);
  }

  #perform(effect: LeaderEffect<Caller>): void {
    switch (effect.type) {
      case "respond":
        return effect.caller.resolve(effect.result);
      case "append":
        return this.#send(effect, new AppendCallback(this, effect, this.#host.rounds));
      case "sync":
        return this.#host.replicas.journal!.afterSync(() =>
          this.replicationStep({ type: "synced", index: effect.index })
        );
      case "snapshot":
        return void runTransfer(this.#host, this, effect, {
          partition: this.#partition,
          addr: this.#addresses.get(effect.to),
          send: (request, callback) => this.#send(request, callback),
        }).catch(this.#host.context.fail);
      default:
        return this.#host.proposals.add(this.#partition, effect, this.core.replicator.assignment);
    }
  }

  #send(body: ReplicaRequest, callback: Callback<ReplicaResponse>): void {
    const addr = this.#addresses.get(body.to);
    if (addr === undefined || this.core.isClosed) {
      return callback.reject(new Error("the assignment has changed"));
    }
    const { version } = this.core.replicator.assignment;
    this.#host.peers.replicate(
      addr,
      new Envelope(this.#partition, version, body, this.#generation),
      body.type === "append" && body.inSync ? callback : this.#measured(callback),
    );
  }

  #measured(callback: Callback<ReplicaResponse>): Callback<ReplicaResponse> {
    const responded = this.#host.transferShare.measure();
    return {
      resolve(response) {
        const awaitsHooks = response.type === "ack" && response.handoffVersion === 0;
        if (!awaitsHooks) responded();
        callback.resolve(response);
      },
      reject: (error) => callback.reject(error),
    };
  }
}

function assignmentOf(
  { assignments, revocations, replicas }: LeaderHost,
  partition: number,
): Assignment {
  const isRevoking = revocations.isPending(assignments.state, partition);
  const timelines = replicas.get(partition)?.replica.timelines ?? [];
  return {
    ...assignments.of(partition),
    isRevoking,
    timelineSource: assignments.timelineSourceOf(partition, timelines),
  };
}

class AppendCallback implements Callback<ReplicaResponse> {
  static readonly blank: object = /* @__PURE__ */ blankOf(this, undefined, {});
  readonly #leader: PartitionLeader;
  readonly #append: Append;
  readonly #rounds: ReplicationRounds;
  readonly #round: Round | undefined;

  constructor(leader: PartitionLeader, append: Append, rounds: ReplicationRounds) {
    this.#leader = leader;
    this.#append = append;
    this.#rounds = rounds;
    this.#round = append.inSync ? rounds.sent(append.changes.length) : undefined;
  }

  resolve(response: ReplicaResponse | undefined): void {
    if (this.#round !== undefined) this.#rounds.answered(this.#round);
    if (response?.type === "fenced") this.#leader.outrank(response.epoch);
    this.#leader.replicationStep({ type: "response", append: this.#append, response });
  }

  reject(): void {
    this.resolve(undefined);
  }
}
