/**
 * Linearizable reads and leadership checks. Those in one event loop turn share a ReadIndex request.
 * Lease reads are batched separately from those that need a heartbeat round.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import type { RaftInput } from "../core/contract.ts";
import type { Index } from "../core/entry.ts";
import type { ReadError } from "../errors.ts";
import { Deadlines } from "./pending.ts";
import { trimOldest } from "../../kit/pure/trim_oldest.ts";

export interface PendingRead {
  /** Whether the read waits until its index is applied. */
  readonly untilApplied: boolean;
  /** Whether a heartbeat round is required even if the leader holds a lease. */
  readonly byRound: boolean;
  /** Whether the read is retried after a leader change. */
  readonly retries: boolean;
  readonly doneBy: number;
  readonly done: (index: Index) => void;
  readonly failed: (reason: ReadError["reason"]) => void;
  settled: boolean;
}

/** Options of {@link Reads}. */
export interface ReadsOptions {
  readonly clock: Clock;
  readonly defer: (callback: () => void) => void;
  readonly feed: (input: RaftInput) => void;
  readonly token: () => number;
  /** The retry timeout of a request, which may be lost on its way to the leader. */
  readonly retryMs: number;
  readonly maxPending: number;
}

const MAX_OVERDUE_ROUNDS = 16;

interface Round {
  readonly reads: readonly PendingRead[];
  readonly retryAt: number;
}

/** The reads of one node. */
export class Reads {
  readonly #options: ReadsOptions;
  readonly #deadlines: Deadlines;
  /** Reads to submit in this turn. */
  #batch: PendingRead[] = [];
  #deferred = false;
  readonly #rounds = new Map<number, Round>();
  /** The reads of requests that were repeated. Where a round trip outlasts the retry timeout, only these get a response. */
  readonly #overdue = new Map<number, readonly PendingRead[]>();
  /** Reads to retry later. */
  #retries: PendingRead[] = [];
  #retryAt = Infinity;
  /** Reads waiting for their index to be applied. */
  #awaitingApply: { readonly index: Index; readonly reads: readonly PendingRead[] }[] = [];
  #appliedIndex: Index = 0;
  #pending = 0;
  #closed: ReadError["reason"] | undefined;

  constructor(options: ReadsOptions) {
    this.#options = options;
    this.#deadlines = new Deadlines(options.clock, (now) => this.#expire(now));
  }

  get pending(): number {
    return this.#pending;
  }

  add(read: PendingRead): void {
    if (this.#closed !== undefined) return read.failed(this.#closed);
    if (this.#pending >= this.#options.maxPending) return read.failed("overloaded");
    this.#pending++;
    this.#deadlines.add(read.doneBy);
    this.#enqueue([read]);
  }

  /** Cancels an aborted read. */
  forget(read: PendingRead): void {
    if (read.settled) return;
    read.settled = true;
    this.#pending--;
  }

  /** Handles the read index returned for a request. */
  ready(token: number, index: Index): void {
    const reads = this.#rounds.get(token)?.reads ?? this.#overdue.get(token) ?? [];
    this.#rounds.delete(token);
    this.#overdue.delete(token);
    const waiting: PendingRead[] = [];
    for (const read of reads) {
      if (index <= this.#appliedIndex || !read.untilApplied) this.#done(read, index);
      else waiting.push(read);
    }
    if (waiting.length > 0) this.#awaitingApply.push({ index, reads: waiting });
  }

  /** Retries or fails the reads of a rejected request. */
  refused(token: number, reason: "noLeader" | "lostLeadership" | "overloaded"): void {
    const round = this.#rounds.get(token);
    if (round === undefined) return;
    this.#rounds.delete(token);
    const toRetry: PendingRead[] = [];
    for (const read of round.reads) {
      if (read.retries) toRetry.push(read);
      else this.#fail(read, reason === "lostLeadership" ? "notLeader" : reason);
    }
    if (toRetry.length === 0) return;
    this.#retries.push(...toRetry);
    this.#retryAt = Math.min(this.#retryAt, this.#options.clock.now() + this.#options.retryMs / 4);
    this.#deadlines.add(this.#retryAt);
  }

  /** Retries immediately once a leader is known. */
  leaderKnown(): void {
    this.#retry();
  }

  /** Completes the reads that wait for `index` or less. */
  applied(index: Index): void {
    this.#appliedIndex = index;
    if (this.#awaitingApply.length === 0) return;
    const remaining = [];
    for (const group of this.#awaitingApply) {
      if (group.index > index) remaining.push(group);
      else for (const read of group.reads) this.#done(read, group.index);
    }
    this.#awaitingApply = remaining;
  }

  /** Fails all pending reads. */
  close(reason: ReadError["reason"]): void {
    this.#closed ??= reason;
    this.#deadlines.stop();
    for (const read of this.#all()) this.#fail(read, reason);
    this.#batch = [];
    this.#rounds.clear();
    this.#overdue.clear();
    this.#retries = [];
    this.#awaitingApply = [];
  }

  #enqueue(reads: readonly PendingRead[]): void {
    for (const read of reads) this.#batch.push(read);
    if (this.#deferred) return;
    this.#deferred = true;
    this.#options.defer(() => {
      this.#deferred = false;
      const batch = this.#batch.filter(({ settled }) => !settled);
      this.#batch = [];
      if (this.#closed !== undefined) return;
      this.#request(batch.filter((read) => read.byRound), true);
      this.#request(batch.filter((read) => !read.byRound), false);
    });
  }

  #request(reads: readonly PendingRead[], byRound: boolean): void {
    if (reads.length === 0) return;
    const { clock, retryMs, token, feed } = this.#options;
    const read = token();
    const retryAt = clock.now() + retryMs;
    this.#rounds.set(read, { reads, retryAt });
    this.#deadlines.add(retryAt);
    feed({ type: "readIndex", read, byRound });
  }

  #retry(): void {
    this.#retryAt = Infinity;
    if (this.#retries.length === 0) return;
    const toRetry = this.#retries;
    this.#retries = [];
    this.#enqueue(toRetry);
  }

  #done(read: PendingRead, index: Index): void {
    if (read.settled) return;
    read.settled = true;
    this.#pending--;
    read.done(index);
  }

  #fail(read: PendingRead, reason: ReadError["reason"]): void {
    if (read.settled) return;
    read.settled = true;
    this.#pending--;
    read.failed(reason);
  }

  #expire(now: number): number {
    for (const read of this.#all()) if (read.doneBy <= now) this.#fail(read, "timeout");
    for (const [token, { reads, retryAt }] of this.#rounds) {
      if (retryAt > now) continue;
      this.#rounds.delete(token);
      this.#overdue.set(token, reads);
      trimOldest(this.#overdue, MAX_OVERDUE_ROUNDS);
      this.#retries.push(...reads.filter(({ settled }) => !settled));
      if (this.#retries.length > 0) this.#retryAt = now;
    }
    if (this.#retryAt <= now) this.#retry();
    // Drop settled reads, or they would accumulate behind a stuck state machine.
    this.#awaitingApply = this.#awaitingApply.filter(({ reads }) =>
      reads.some(({ settled }) => !settled)
    );
    let next = this.#retryAt;
    for (const { retryAt } of this.#rounds.values()) next = Math.min(next, retryAt);
    for (const { settled, doneBy } of this.#all()) if (!settled) next = Math.min(next, doneBy);
    return next;
  }

  *#all(): Generator<PendingRead> {
    yield* this.#batch;
    for (const { reads } of this.#rounds.values()) yield* reads;
    yield* this.#retries;
    for (const { reads } of this.#awaitingApply) yield* reads;
  }
}
