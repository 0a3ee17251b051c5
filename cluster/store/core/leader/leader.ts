/**
 * The leader of one partition for one unbroken lease, as a pure state machine.
 *
 * A write is evaluated and appended by the `Executor`, sent to the followers by the `Replicator`,
 * committed once every in-sync replica has acknowledged it, and then answered.
 *
 * @module
 */
import { blankOf } from "../../../../kit/pure/blank.ts";
import { assert } from "../../../../kit/pure/assert.ts";
import type { Write } from "../change.ts";
import type { Now } from "./evaluate.ts";
import { type ClientRequest, Executor } from "./executor.ts";
import type { Limits } from "./limits.ts";
import { LogTail } from "./log_tail.ts";
import type {
  Append,
  Assignment,
  ReplicaResponse,
  SnapshotStart,
} from "../replication/messages.ts";
import { done, REFUSED, type Result } from "../operation.ts";
import { Queue } from "../../../../kit/pure/queue.ts";
import type { Replica } from "../replica/replica.ts";
import { Replicator, type ReplicatorEffect } from "../replication/replicator.ts";
import { encodeTimeline, type LeaderHistory } from "../replication/timelines.ts";
import { intervalOf } from "../../../coordination/core/timing.ts";

/** How often reservations are checked, and how long a commit waits for an append to announce it. */
export const TICK_MS = 50;
/** A commit of more than this is announced at once, so that followers can free its memory. */
const ANNOUNCE_BYTES = 64 * 1024;
/** Leader-only writes wait for a batch only while less than this is uncommitted. */
const MAX_BATCH_BYTES = 32 * 1024;
/** Responses that wait for a commit. Retries of reads would otherwise pile up while nothing commits. */
const MAX_WAITING = 65_536;
/** An idle log's time advances at most this often. */
const IDLE_TIME_STEP_MS = 10_000;

/** The time of a step. */
export interface LeaderTime extends Now {
  /** Whether the member holds the lease of this epoch, so that no other member can lead. */
  readonly holdsLease: boolean;
}

/** What happens to a leader. */
export type LeaderInput<Caller> =
  | ClientRequest<Caller>
  /** Appends an atomic change. */
  | { readonly type: "write"; readonly writes: readonly Write[]; readonly caller: Caller }
  /** Deletes expired or evicted keys, except those with an uncommitted change or a pending hit. */
  | { readonly type: "discard"; readonly keys: readonly string[] }
  /** Responds once everything that was accepted is committed. */
  | { readonly type: "barrier"; readonly caller: Caller }
  | {
    readonly type: "response";
    readonly append: Append;
    readonly response: ReplicaResponse | undefined;
  }
  | { readonly type: "synced"; readonly index: number }
  | { readonly type: "assignment"; readonly assignment: Assignment }
  | {
    readonly type: "transferred";
    readonly start: SnapshotStart;
    readonly outcome: "chunk" | "complete" | "failed";
  }
  /** `flush` ends a turn of the event loop in which `needsFlush` became true, or the wait of a batch. `tick` is due at the deadline. */
  | { readonly type: "flush" | "tick" | "heartbeat" | "close" };

class Respond<Caller> {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  readonly type = "respond";
  readonly caller: Caller;
  readonly result: Result;
  readonly afterIndex: number;

  constructor(caller: Caller, result: Result, afterIndex: number) {
    this.caller = caller;
    this.result = result;
    this.afterIndex = afterIndex;
  }
}

/** What the driver must do, in order. After `sync` it reports `synced`. */
export type LeaderEffect<Caller> = ReplicatorEffect | Respond<Caller> | {
  readonly type: "sync";
  readonly index: number;
};

/** Options of {@link Leader}. */
export interface LeaderOptions {
  readonly replica: Replica;
  readonly assignment: Assignment;
  readonly limits: Limits;
  readonly leaseMs: number;
}

const MAX_HELD_REQUESTS = 256;
const NO_EFFECTS: readonly never[] = [];

/** Orders one partition's writes, replicates them, and decides when they are committed. */
export class Leader<Caller> {
  readonly replicator: Replicator;
  readonly tail: LogTail;
  readonly executor: Executor<Caller>;
  isClosed: boolean = false;
  /** The monotonic time of the next `tick`. */
  deadline: number = Infinity;
  readonly #replica: Replica;
  readonly #firstIndex: number;
  /** Sorted by `afterIndex`. */
  readonly #waiting = new Queue<Respond<Caller>>();
  /** The requests that wait while it {@link mayYield}. After a refusal, their callers would back off. */
  readonly #held: Extract<LeaderInput<Caller>, { caller: Caller }>[] = [];
  #effects: LeaderEffect<Caller>[] | undefined;
  #flushedIndex = 0;
  /** Followers are told without delay of commits up to here. */
  #announceIndex = 0;
  #tickedIndex = 0;
  /** The changes after the first position, up to the second, are leader-only writes that may wait for a batch. */
  #batchAfter = 0;
  #batchEnd = 0;

  constructor({ replica, assignment, limits, leaseMs }: LeaderOptions, nowMs: number) {
    assert(replica.isComplete, "only a complete replica leads");
    replica.fence(assignment.epoch);
    this.#replica = replica;
    const { isUncompared } = replica;
    const firstIndex = this.#firstIndex = replica.log.lastIndex + 1;
    this.replicator = new Replicator(
      replica,
      assignment,
      intervalOf(leaseMs, "demotionMs"),
      this.#emit,
    );
    const tail = this.tail = new LogTail(replica, assignment.epoch, nowMs);
    // Committing a change of this epoch commits all that earlier leaders left. The replicator adds it after a comparison.
    if (!isUncompared && !this.#beginTimeline(nowMs)) tail.append([], nowMs);
    this.executor = new Executor({ tail, limits, leaseMs, firstIndex, respond: this.#respond });
    this.#commit();
  }

  /** Whether the entries include everything that earlier leaders committed. */
  get isReady(): boolean {
    return !this.isClosed && this.executor.isReady;
  }

  /** Whether a late follower may still replace the values of this log, so that reads would flip. */
  mayYield(nowMs: number): boolean {
    return this.replicator.awaitsLateFollower(this.#firstIndex, nowMs);
  }

  /** What other replicas are compared with. There is none while the log may still yield to another. */
  get history(): LeaderHistory | undefined {
    const { epoch, timelines, loadedEnd } = this.#replica;
    const isOwn = !this.isClosed && epoch === this.replicator.assignment.epoch;
    return isOwn && loadedEnd === undefined && timelines.length > 0
      ? { epoch, timelines }
      : undefined;
  }

  get needsFlush(): boolean {
    const { lastIndex, commitIndex } = this.#replica.log;
    const dueIndex = this.hasBatch ? this.#batchAfter : lastIndex;
    return !this.isClosed &&
      (this.#flushedIndex < dueIndex ||
        this.replicator.hasUnsent(Math.min(this.#announceIndex, commitIndex), dueIndex));
  }

  /** Whether the log ends in unsent writes for which no response waits. They need a `flush` soon, but not in this turn. */
  get hasBatch(): boolean {
    const { log } = this.#replica;
    const waiting = this.#waiting;
    return this.#batchEnd === log.lastIndex && log.uncommittedBytes < MAX_BATCH_BYTES &&
      (waiting.size === 0 || waiting.at(waiting.size - 1)!.afterIndex <= this.#batchAfter);
  }

  step(input: LeaderInput<Caller>, now: LeaderTime): readonly LeaderEffect<Caller>[] {
    const { hits } = this.executor;
    // Once a later leader has reached this replica, the log is that leader's.
    if (this.#replica.epoch > this.replicator.assignment.epoch || !this.#replica.isComplete) {
      hits.clear();
      this.#close(now);
    }
    if (input.type === "request" || input.type === "write" || input.type === "barrier") {
      if (this.#held.length > 0) this.#release(now);
      this.#serve(input, now);
    } else {
      if (!this.isClosed) this.#handle(input, now);
      if (this.#held.length > 0) this.#release(now);
    }
    if (now.monotonicMs >= hits.dueMs) hits.flush(now.monotonicMs);
    const hasTimers = this.#tickedIndex < this.#replica.log.commitIndex ||
      this.executor.queues.size > 0 || !hits.isEmpty;
    if (this.deadline === Infinity && hasTimers && !this.isClosed) {
      this.deadline = now.monotonicMs + TICK_MS;
    }
    const effects = this.#effects ?? NO_EFFECTS;
    this.#effects = undefined;
    return effects;
  }

  #release(now: LeaderTime): void {
    if (!this.isClosed && this.mayYield(now.monotonicMs)) return;
    for (const input of this.#held.splice(0)) this.#serve(input, now);
  }

  #serve(input: Extract<LeaderInput<Caller>, { caller: Caller }>, now: LeaderTime): void {
    const { caller } = input;
    if (this.isClosed || !now.holdsLease) return this.#respond(caller, REFUSED.notLeader, 0);
    if (this.#replica.isUncompared) return this.#serveUncompared(input.type, caller);
    if (input.type === "request" && this.mayYield(now.monotonicMs)) {
      if (this.#held.length < MAX_HELD_REQUESTS) return void this.#held.push(input);
      return this.#respond(caller, REFUSED.busy, 0);
    }
    if (input.type === "request") return this.#execute(input, now);
    if (input.type === "barrier") {
      this.executor.hits.flush(now.monotonicMs);
      return this.#respond(caller, done(null), this.#replica.log.lastIndex);
    }
    const change = this.executor.append(
      { writes: input.writes, result: undefined },
      undefined,
      now,
    );
    if ("reason" in change) this.#respond(caller, change, 0);
    else this.#respond(caller, done(null), change.position);
  }

  /** The log may lack acknowledged writes, so no result may depend on it. */
  #serveUncompared(type: "request" | "write" | "barrier", caller: Caller): void {
    if (type === "barrier") this.#respond(caller, done(null), this.#firstIndex);
    else this.#respond(caller, REFUSED.busy, 0);
  }

  #execute(input: ClientRequest<Caller>, now: LeaderTime): void {
    const { log } = this.#replica;
    const { lastIndex } = log;
    this.executor.execute(input, now);
    if (!input.operation.leaderOnly || log.lastIndex === lastIndex) return;
    if (this.#batchEnd !== lastIndex) this.#batchAfter = lastIndex;
    this.#batchEnd = log.lastIndex;
  }

  #handle(input: Exclude<LeaderInput<Caller>, { caller: Caller }>, now: LeaderTime): void {
    const { replicator, tail, executor: { hits } } = this;
    switch (input.type) {
      case "flush":
        return this.#flush(now.monotonicMs);
      case "response":
        if (input.response?.type === "fenced") return this.#close(now);
        replicator.receive(input.append, input.response, now.monotonicMs);
        return this.#commit();
      case "synced":
        replicator.syncedIndex = Math.max(replicator.syncedIndex, input.index);
        return this.#commit();
      case "discard": {
        const writes = input.keys.filter((key) => tail.pendingIndex(key) === 0 && !hits.has(key))
          .map((key): Write => [key, null]);
        if (writes.length > 0 && now.holdsLease && !this.#replica.isUncompared) {
          this.#announceIndex = tail.append(writes, now.monotonicMs).position;
        }
        return;
      }
      case "transferred":
        return replicator.transferred(input.start, input.outcome, now.monotonicMs);
      case "assignment":
        hits.flush(now.monotonicMs);
        replicator.update(input.assignment);
        this.#commit();
        return this.#heartbeat(now);
      case "heartbeat":
        return this.#heartbeat(now);
      case "tick":
        return this.#tick(now);
      case "close":
        return this.#close(now);
    }
  }

  /** Begins a timeline if there is none, or the partition may have gone back in time since the last began. */
  #beginTimeline(nowMs: number): boolean {
    const { timelines, mayBeOutdated } = this.#replica;
    const timeline = this.replicator.nextTimeline;
    if (timeline === undefined) return false;
    if (timelines.at(-1)?.version === timeline.version && !mayBeOutdated) return false;
    this.tail.append([], nowMs, undefined, encodeTimeline(timeline));
    return true;
  }

  #flush(nowMs: number): void {
    const { log: { lastIndex, commitIndex }, persist } = this.#replica;
    this.replicator.send(Math.min(this.#announceIndex, commitIndex), nowMs);
    if (persist !== undefined && lastIndex > this.#flushedIndex) {
      this.#emit({ type: "sync", index: lastIndex });
    }
    this.#flushedIndex = lastIndex;
    this.#batchEnd = 0;
    this.#commit();
  }

  /** Commits only from this epoch's first change on, as in Raft (§5.4.2), and releases the responses. */
  #commit(): void {
    const { log } = this.#replica;
    const { replicatedIndex } = this.replicator;
    const index = this.#replica.database?.limit(replicatedIndex) ?? replicatedIndex;
    if (index < this.#firstIndex || index <= log.commitIndex) return;
    assert(!(index > replicatedIndex), "a commit is on every in-sync replica");
    assert(!(index > log.lastIndex), "a leader commits only changes of its log");
    const { uncommittedBytes } = log;
    this.tail.commit(index);
    assert(!(log.commitIndex < index), "a change is committed before its response is sent");
    if (uncommittedBytes - log.uncommittedBytes > ANNOUNCE_BYTES) {
      this.#announceIndex = Math.max(this.#announceIndex, index);
    }
    const waiting = this.#waiting;
    while (waiting.size > 0 && waiting.at(0)!.afterIndex <= index) this.#emit(waiting.shift());
  }

  #tick(now: LeaderTime): void {
    const { commitIndex } = this.#replica.log;
    const { queues } = this.executor;
    // A busy partition announces its commits with the next append.
    if (commitIndex === this.#tickedIndex) {
      this.#announceIndex = Math.max(this.#announceIndex, commitIndex);
    }
    this.deadline = commitIndex === this.#tickedIndex ? Infinity : now.monotonicMs + TICK_MS;
    this.#tickedIndex = commitIndex;
    if (queues.size === 0 || !now.holdsLease) return;
    this.executor.resume(
      queues.expire(now.monotonicMs, (key) => this.tail.pendingIndex(key) > 0),
      now,
    );
  }

  #heartbeat(now: LeaderTime): void {
    if (!now.holdsLease) return this.#close(now);
    const { log, deduplication, timeMs, isUncompared } = this.#replica;
    const { tail } = this;
    tail.compact(this.executor.hits);
    this.#replica.followers?.writeOrder.expire(now.monotonicMs);
    if (this.#replica.timelines.length === 0 && !isUncompared) this.#beginTimeline(now.monotonicMs);
    // Deduplication records age with the log's time, which only changes advance.
    const dueMs = Math.max(deduplication.earliestExpiryMs, timeMs + IDLE_TIME_STEP_MS);
    const isIdle = log.commitIndex === log.lastIndex && !isUncompared;
    if (isIdle && tail.logicalTimeMs(now.monotonicMs) >= dueMs) tail.append([], now.monotonicMs);
    this.replicator.heartbeat(now.monotonicMs);
    this.#commit();
  }

  #close(now: LeaderTime): void {
    // After a lapse of the lease, this replica may lead again.
    this.executor.hits.flush(now.monotonicMs);
    this.isClosed = true;
    this.deadline = Infinity;
    while (this.#waiting.size > 0) {
      this.#respond(this.#waiting.shift().caller, REFUSED.interrupted, 0);
    }
    for (const { caller } of this.executor.queues.expire(Infinity, () => false)) {
      this.#respond(caller, REFUSED.notLeader, 0);
    }
  }

  readonly #emit = (effect: LeaderEffect<Caller>): void => {
    if (this.#effects === undefined) this.#effects = [effect];
    else this.#effects.push(effect);
  };

  readonly #respond = (caller: Caller, result: Result, afterIndex: number): void => {
    const effect = new Respond(caller, result, afterIndex);
    if (afterIndex <= this.#replica.log.commitIndex) return this.#emit(effect);
    const waiting = this.#waiting;
    let at = waiting.size;
    const isNewChange = at === 0 || waiting.at(at - 1)!.afterIndex < afterIndex;
    if (at >= MAX_WAITING && !isNewChange) return this.#respond(caller, REFUSED.interrupted, 0);
    while (at > 0 && waiting.at(at - 1)!.afterIndex > afterIndex) at--;
    waiting.insert(at, effect);
  };
}
