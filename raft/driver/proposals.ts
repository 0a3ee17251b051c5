/**
 * Tracks proposals from the queue until they are applied.
 *
 * ```txt
 * queued ──► submitted to core ──► appended at an index ──► applied with the same term: committed
 *    │             └► rejected: not-proposed       ├► another entry applied there: dropped
 *    └► not-proposed                               └► covered by a snapshot, or timed out: unknown
 * ```
 *
 * Proposals stay pending after leadership is lost, since the outcome is usually known soon and
 * "unknown" helps a caller least. They also stay pending after truncation: a later leader may
 * still have and commit them (Figure 8). Only the entry applied at an index decides the outcome.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import type { RaftInput, RejectReason } from "../core/contract.ts";
import type { Entry, Index, Term } from "../core/entry.ts";
import type { ProposalFailure, ProposalOutcome } from "../errors.ts";
import { Durations } from "../../kit/pure/durations.ts";
import { Deadlines, type Pending } from "./pending.ts";

/** Options of {@link Proposals}. */
export interface ProposalsOptions {
  readonly clock: Clock;
  /** Schedules a callback in a later event loop turn. */
  readonly defer: (callback: () => void) => void;
  readonly feed: (input: RaftInput) => void;
  /** Returns a new request ID. */
  readonly token: () => number;
  /** Why no command may be added now, if none may. */
  readonly refusal?: () => string | undefined;
  /** Maximum queued bytes; further proposals fail as overloaded. */
  readonly maxQueuedBytes: number;
  /** Maximum bytes appended but not yet applied; further proposals stay queued. */
  readonly maxUnappliedBytes: number;
  readonly maxBatchBytes: number;
  readonly maxBatchCommands: number;
  /** The maximum wait for a batch to fill. */
  readonly lingerMs: number;
}

interface Batch<Result> {
  readonly items: readonly Pending<Result>[];
  readonly bytes: number;
  readonly submittedAt: number;
  firstIndex: Index;
  term: Term;
  /** The number of `items` already processed. */
  next: number;
}

/** Maps the core's rejection reasons to public ones. */
const FAILURES: Readonly<Record<RejectReason, ProposalFailure>> = {
  notLeader: "notLeader",
  transferring: "transferring",
  overloaded: "overloaded",
  tooLarge: "tooLarge",
  configPending: "configPending",
  configIllegal: "configIllegal",
  configChanged: "configChanged",
  halted: "halted",
};

const noop = () => {};

/** The proposals of one node. */
export class Proposals<Result> {
  /** The time from submitting a batch until it is fully applied. */
  readonly durations: Durations = new Durations();
  readonly #options: ProposalsOptions;
  readonly #deadlines: Deadlines;
  #queue: Pending<Result>[] = [];
  /** The index of the first queued proposal. */
  #head = 0;
  #queuedBytes = 0;
  #isScheduled = false;
  /** Ends the linger early for a full batch. */
  #endLinger: () => void = noop;
  readonly #submitted = new Map<number, Batch<Result>>();
  /** Sorted by `firstIndex`. */
  #appended: Batch<Result>[] = [];
  /** Batches truncated from the local log, unordered. */
  #truncated: Batch<Result>[] = [];
  #unappliedBytes = 0;
  /** Backpressure: submission pauses until an entry is applied. */
  #isPaused = false;
  #closed: { readonly reason: ProposalFailure } | undefined;

  constructor(options: ProposalsOptions) {
    this.#options = options;
    this.#deadlines = new Deadlines(options.clock, (now) => this.#expire(now));
  }

  /** The number of proposals not yet submitted to the core. */
  get queued(): number {
    return this.#queue.length - this.#head;
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Bytes submitted to the core but not yet applied. */
  get unappliedBytes(): number {
    return this.#unappliedBytes;
  }

  /** Queues a proposal, batching it with others from this event loop turn. */
  add(pending: Pending<Result>): void {
    if (this.#closed !== undefined) {
      return failProposal(pending, "not-proposed", this.#closed.reason);
    }
    const refusal = this.#options.refusal?.();
    if (refusal !== undefined) return failProposal(pending, "not-proposed", "overloaded", refusal);
    const bytes = pending.data.length;
    if (this.#queuedBytes > 0 && this.#queuedBytes + bytes > this.#options.maxQueuedBytes) {
      return failProposal(pending, "not-proposed", "overloaded");
    }
    this.#queue.push(pending);
    this.#queuedBytes += bytes;
    this.#deadlines.add(Math.min(pending.enqueueBy, pending.doneBy));
    this.#scheduleSubmit();
    const { maxBatchBytes, maxBatchCommands } = this.#options;
    if (this.queued >= maxBatchCommands || this.#queuedBytes >= maxBatchBytes) this.#endLinger();
  }

  /** Submits a configuration change directly to the core, without batching. */
  submitAlone(pending: Pending<Result>, input: (proposal: number) => RaftInput): void {
    if (this.#closed !== undefined) {
      return failProposal(pending, "not-proposed", this.#closed.reason);
    }
    const token = this.#options.token();
    this.#track(token, [pending], 0);
    this.#deadlines.add(pending.doneBy);
    pending.appended = true; // assumed, since the input may be queued behind a step
    this.#options.feed(input(token));
  }

  /** The core appended a batch. */
  proposed(token: number, firstIndex: Index, term: Term): void {
    const batch = this.#take(token);
    if (batch === undefined) return;
    batch.firstIndex = firstIndex;
    batch.term = term;
    for (const pending of batch.items) pending.appended = true;
    this.#appended.push(batch);
  }

  /** The core rejected a batch. */
  rejected(token: number, reason: RejectReason, detail: string): void {
    const batch = this.#take(token);
    if (batch === undefined) return;
    this.#unappliedBytes -= batch.bytes;
    if (reason === "overloaded" && batch.bytes > 0) {
      // Requeue at the front until an entry is applied or the proposals time out.
      const waiting = batch.items.filter(({ settled }) => !settled);
      this.#queue = [...waiting, ...this.#queue.slice(this.#head)];
      this.#head = 0;
      for (const { data } of waiting) this.#queuedBytes += data.length;
      this.#isPaused = this.#appended.length > 0 || this.#submitted.size > 0;
      if (this.#isPaused) return;
    }
    for (const pending of batch.items) {
      failProposal(pending, "not-proposed", FAILURES[reason], detail);
    }
    this.#resume();
  }

  /** Sets truncated proposals aside until their indexes are applied. */
  truncated(from: Index): void {
    while (this.#appended.length > 0) {
      const batch = this.#appended[this.#appended.length - 1]!;
      const kept = Math.max(0, from - batch.firstIndex);
      if (kept >= batch.items.length) break;
      this.#truncated.push({ ...batch, bytes: 0, next: Math.max(kept, batch.next) });
      this.#appended.pop();
      // Keep the prefix of a partly truncated batch.
      if (kept > batch.next) {
        this.#appended.push({ ...batch, items: batch.items.slice(0, kept) });
        break;
      }
      this.#unappliedBytes -= batch.bytes;
    }
    this.#resume();
  }

  /** Completes the proposals at the applied indexes. `results` has one element per entry. */
  applied(entries: readonly Entry[], results: readonly (Result | undefined)[]): void {
    let done = 0;
    while (done < this.#appended.length) {
      const batch = this.#appended[done]!;
      if (!completeApplied(batch, entries, results)) break;
      this.durations.add(this.#options.clock.now() - batch.submittedAt);
      this.#unappliedBytes -= batch.bytes;
      done++;
    }
    if (done > 0) this.#appended.splice(0, done);
    if (this.#truncated.length > 0) {
      this.#truncated = this.#truncated.filter((batch) =>
        !completeApplied(batch, entries, results)
      );
    }
    this.#resume();
  }

  /** Handles a snapshot through `index` that replaced the whole log. */
  restored(index: Index): void {
    this.truncated(index + 1); // this node may lead again, and append there
    const remainsPending = (batch: Batch<Result>) => {
      while (batch.next < batch.items.length && batch.firstIndex + batch.next <= index) {
        failProposal(batch.items[batch.next++]!, "unknown", "snapshot");
      }
      if (batch.next < batch.items.length) return true;
      this.#unappliedBytes -= batch.bytes;
      return false;
    };
    this.#appended = this.#appended.filter(remainsPending);
    this.#truncated = this.#truncated.filter(remainsPending);
    this.#resume();
  }

  /** Fails all proposals, with outcome `unknown` if they may be in a log. */
  close(reason: ProposalFailure): void {
    this.#closed ??= { reason };
    this.#deadlines.stop();
    this.#endLinger();
    for (const pending of this.#all()) {
      failProposal(pending, pending.appended ? "unknown" : "not-proposed", reason);
    }
    this.#queue = [];
    this.#head = 0;
    this.#queuedBytes = 0;
    this.#submitted.clear();
    this.#appended = [];
    this.#truncated = [];
  }

  #resume(): void {
    this.#isPaused = false;
    if (this.queued > 0) this.#scheduleSubmit();
  }

  #track(token: number, items: readonly Pending<Result>[], bytes: number): void {
    const submittedAt = this.#options.clock.now();
    this.#submitted.set(token, { items, bytes, submittedAt, firstIndex: 0, term: 0, next: 0 });
  }

  #take(token: number): Batch<Result> | undefined {
    const batch = this.#submitted.get(token);
    this.#submitted.delete(token);
    return batch;
  }

  #scheduleSubmit(): void {
    if (this.#isScheduled || this.#isPaused) return;
    this.#isScheduled = true;
    const { clock, defer, lingerMs } = this.#options;
    const submit = () => {
      this.#isScheduled = false;
      this.#endLinger = noop;
      this.#submit();
    };
    if (lingerMs === 0) return defer(submit);
    const cancel = clock.setTimer(lingerMs, submit);
    this.#endLinger = () => {
      cancel();
      this.#endLinger = noop;
      defer(submit);
    };
  }

  /** Submits queued proposals up to `maxUnappliedBytes`. */
  #submit(): void {
    const { maxUnappliedBytes, maxBatchBytes, maxBatchCommands, token, feed } = this.#options;
    while (this.queued > 0 && !this.#isPaused && this.#closed === undefined) {
      const items: Pending<Result>[] = [];
      const commands: Uint8Array[] = [];
      let bytes = 0;
      while (this.#head < this.#queue.length && items.length < maxBatchCommands) {
        const pending = this.#queue[this.#head]!;
        const { length } = pending.data;
        if (!pending.settled) {
          if (bytes > 0 && bytes + length > maxBatchBytes) break;
          const unapplied = this.#unappliedBytes + bytes;
          if (unapplied > 0 && unapplied + length > maxUnappliedBytes) {
            this.#isPaused = true; // released when an in-flight batch is applied
            break;
          }
          items.push(pending);
          commands.push(pending.data);
          bytes += length;
        }
        this.#queuedBytes -= length;
        this.#head++;
      }
      if (this.#head === this.#queue.length) {
        this.#queue = [];
        this.#head = 0;
      } else if (this.#head > 4_096) {
        this.#queue = this.#queue.slice(this.#head);
        this.#head = 0;
      }
      if (items.length === 0) return;
      const proposal = token();
      this.#unappliedBytes += bytes;
      this.#track(proposal, items, bytes);
      feed({ type: "propose", proposal, commands });
    }
  }

  #expire(now: number): number {
    let next = Infinity;
    const check = (pending: Pending<Result>, deadline: number, reason: ProposalFailure) => {
      if (pending.settled) return;
      if (deadline > now) next = Math.min(next, deadline);
      else failProposal(pending, pending.appended ? "unknown" : "not-proposed", reason);
    };
    for (let i = this.#head; i < this.#queue.length; i++) {
      const pending = this.#queue[i]!;
      if (pending.doneBy <= pending.enqueueBy) check(pending, pending.doneBy, "timeout");
      else check(pending, pending.enqueueBy, "enqueueTimeout");
    }
    for (const { items } of this.#submitted.values()) {
      for (const pending of items) check(pending, pending.doneBy, "timeout");
    }
    for (const { items, next: from } of [...this.#appended, ...this.#truncated]) {
      for (let i = from; i < items.length; i++) check(items[i]!, items[i]!.doneBy, "timeout");
    }
    // A removed node may never apply these indexes.
    this.#truncated = this.#truncated.filter(({ items }) => items.some(({ settled }) => !settled));
    return next;
  }

  *#all(): Generator<Pending<Result>> {
    yield* this.#queue.slice(this.#head);
    for (const { items } of this.#submitted.values()) yield* items;
    for (const { items, next } of [...this.#appended, ...this.#truncated]) yield* items.slice(next);
  }
}

/** Completes a batch's applied proposals. @returns Whether the whole batch is complete. */
function completeApplied<Result>(
  batch: Batch<Result>,
  entries: readonly Entry[],
  results: readonly (Result | undefined)[],
): boolean {
  const { items, firstIndex, term } = batch;
  const first = entries[0]!.index;
  while (batch.next < items.length) {
    const index = firstIndex + batch.next;
    const at = index - first;
    if (at >= entries.length) return false;
    const pending = items[batch.next++]!;
    if (pending.settled) continue;
    if (entries[at]?.term !== term) failProposal(pending, "dropped", "superseded");
    else {
      pending.settled = true;
      pending.sink.committed(index, results[at] as Result);
    }
  }
  return true;
}

/** Fails a proposal unless it has already completed. */
export function failProposal<Result>(
  pending: Pending<Result>,
  outcome: ProposalOutcome,
  reason: ProposalFailure,
  detail = "",
): void {
  if (pending.settled) return;
  pending.settled = true;
  pending.sink.failed(outcome, reason, detail);
}
