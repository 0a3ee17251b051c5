/**
 * Runs state machine jobs one at a time, off the protocol's critical path.
 *
 * @module
 */
import { microtask } from "../../kit/scheduling/microtask.ts";
import type { Clock } from "../../kit/clock.ts";
import type { Entry, Index, SnapshotMeta, Term } from "../core/entry.ts";
import type { AppliedCommand, StateMachine } from "../state_machine.ts";
import { type CommandSession, decodeCommand, type LoggedSession } from "./command.ts";
import { Durations } from "../../kit/pure/durations.ts";
import { LostResult } from "./lost_result.ts";
import { jsonResults, type SessionLimits, Sessions, type SessionSlot } from "./sessions.ts";
import { snapshotHead, splitSnapshot } from "./snapshot_layout.ts";
import { assertEmpty, chunksOf, isGeneratorFunction, isPromise } from "./state_machine_checks.ts";

/** The result of a command whose session was evicted. */
export const SESSION_EXPIRED: unique symbol = Symbol("session expired");

/** The state machine's result for a command, or the reason why there is none. */
export type CommandResult<Result> = Result | typeof SESSION_EXPIRED | LostResult;

/** The last applied entry. */
export interface AppliedPosition {
  readonly index: Index;
  readonly term: Term;
}

/** The chunks of a stored snapshot. */
export interface StateSource extends AsyncIterable<Uint8Array> {
  close?(): Promise<void>;
}

/** A point-in-time snapshot that is not stored yet. */
export interface Captured extends AppliedPosition {
  /** What the state machine returned, to be written after `head`. It throws what that threw. */
  readonly chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  /** The encoded session table. */
  readonly head: Uint8Array;
  /** Reports that `chunks` has ended or is abandoned. Later jobs may wait for it. Idempotent. */
  readonly release: () => void;
}

/** Options of {@link Applier}. */
export interface ApplierOptions<Result> {
  readonly clock: Clock;
  /** Schedules a callback in a later event loop turn. */
  readonly defer: (callback: () => void) => void;
  readonly stateMachine: StateMachine<Result>;
  /** The index through which the state machine already has all commands. @default {0} */
  readonly appliedOnDisk?: Index;
  /** The maximum number of commands per batch. */
  readonly maxBatchCommands: number;
  /** Overridden in tests only. The limits must match on all members. */
  readonly sessionLimits?: SessionLimits;
  /** Reports applied entries with one result each, which is `undefined` for non-commands. */
  applied(
    entries: readonly Entry[],
    results: readonly (CommandResult<Result> | undefined)[],
  ): void;
  /** Reports that a snapshot was restored. */
  readonly restored: (meta: SnapshotMeta) => void;
  /** Reports the result of a command with a session, whether applied or deduplicated. */
  sessionApplied(
    session: CommandSession,
    index: Index,
    result: CommandResult<Result>,
  ): void;
  /** Reports that the codec failed, so a duplicate of the command will get no result. */
  readonly unencodable: (error: unknown) => void;
  /** The state machine failed, so its state is undefined. */
  readonly onFailure: (error: unknown) => void;
}

type Job =
  | {
    readonly type: "apply";
    readonly entries: readonly Entry[];
    /** The number of entries already consumed. */
    next: number;
  }
  | {
    readonly type: "restore";
    readonly meta: SnapshotMeta;
    readonly chunks: () => Promise<StateSource>;
  };

/**
 * The time budget for applying before yielding to the event loop, so heartbeats are not delayed.
 */
const TURN_MS = 10;

/** Serializes the state machine's apply, restore and snapshot calls. */
export class Applier<Result> {
  /** The time to apply a batch. */
  readonly durations: Durations = new Durations();
  /** The time to restore a snapshot. */
  readonly restoreDurations: Durations = new Durations();
  readonly #options: ApplierOptions<Result>;
  readonly #sessions: Sessions<Result>;
  readonly #appliedOnDisk: Index;
  #jobs: Job[] = [];
  /** The queue's head index, since the backlog may be too long to shift. */
  #head = 0;
  #captures: ((captured: Captured) => void)[] = [];
  #busy = false;
  /** The state machine's method that the queue waits for. */
  awaited: { readonly method: string; readonly sinceMs: number } | undefined;
  /** The latest asynchronous apply or restore. */
  #write: Promise<void> | undefined;
  #scheduled = false;
  #closed = false;
  #position: AppliedPosition = { index: 0, term: 0 };
  #waiting = 0;
  /**
   * Time spent since the last yield. Starts exhausted, so the caller of `open` can add listeners
   * before a halt.
   */
  #spentMs = Infinity;

  /** The state machine must be in its initial state, or at `appliedOnDisk`. */
  constructor(options: ApplierOptions<Result>) {
    this.#options = options;
    this.#appliedOnDisk = options.appliedOnDisk ?? 0;
    this.#sessions = new Sessions(
      options.stateMachine.results ?? jsonResults(),
      options.sessionLimits,
    );
  }

  get position(): AppliedPosition {
    return this.#position;
  }

  /** The number of entries waiting to be applied. */
  get waiting(): number {
    return this.#waiting;
  }

  /** The number of restores that have not begun. */
  get waitingRestores(): number {
    return this.#jobs.slice(this.#head).filter(({ type }) => type === "restore").length;
  }

  /** Whether a snapshot waits for its turn. */
  get hasWaitingCapture(): boolean {
    return this.#captures.length > 0;
  }

  /** The number of client sessions. */
  get sessions(): number {
    return this.#sessions.size;
  }

  /** Restores a snapshot immediately, bypassing the queue. @throws {Error} When that fails. */
  async begin(meta: SnapshotMeta, open: () => Promise<StateSource>): Promise<void> {
    const { clock } = this.#options;
    const startedAt = clock.now();
    const source = await open();
    try {
      const { sessions, rest } = await splitSnapshot(source);
      if (meta.index > this.#appliedOnDisk) {
        const restored = this.#options.stateMachine.restore(rest, { index: meta.index });
        await (isPromise(restored) ? restored : assertEmpty(rest));
      }
      this.#sessions.restore(sessions);
    } finally {
      await source.close?.(); // a state machine need not read to the end
    }
    this.restoreDurations.add(clock.now() - startedAt);
    this.#position = { index: meta.index, term: meta.term };
  }

  /** Queues entries to apply. */
  push(entries: readonly Entry[]): void {
    this.#jobs.push({ type: "apply", entries, next: 0 });
    this.#waiting += entries.length;
    this.#schedule();
  }

  /** Queues a snapshot restore. */
  restore(meta: SnapshotMeta, chunks: () => Promise<StateSource>): void {
    this.#jobs.push({ type: "restore", meta, chunks });
    this.#schedule();
  }

  /** Captures the state between two batches, as soon as possible. */
  capture(done: (captured: Captured) => void): void {
    this.#captures.push(done);
    this.#schedule();
  }

  /** Drops pending jobs. */
  close(): void {
    this.#closed = true;
    this.#jobs = [];
    this.#captures = [];
  }

  /** Waits at most `timeoutMs` for an apply or restore that is in progress. Never rejects. */
  async settled(timeoutMs: number): Promise<void> {
    if (this.#write === undefined) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancel = this.#options.clock.setTimer(timeoutMs, resolve);
    this.#write.then(resolve, () => resolve());
    await promise;
    cancel();
  }

  /** Runs after the protocol work of this turn. */
  #schedule(): void {
    if (this.#busy || this.#scheduled) return;
    this.#scheduled = true;
    microtask(() => {
      this.#scheduled = false;
      this.#run();
    });
  }

  #run(): void {
    while (!this.#busy && !this.#closed) {
      // During a replay the state is ahead of the position and the session table.
      const isReplaying = this.#position.index < this.#appliedOnDisk;
      const capture = isReplaying ? undefined : this.#captures.shift();
      const job = this.#jobs[this.#head];
      try {
        if (capture !== undefined) this.#capture(capture);
        else if (job === undefined) return;
        else if (this.#spentMs > TURN_MS) this.#yield();
        else if (job.type === "apply") this.#apply(this.#batch());
        else {
          this.#advance();
          this.#write = this.#restore(job.meta, job.chunks);
          this.#pauseFor(this.#write, "restore");
        }
      } catch (error) {
        this.#fail(error);
      }
    }
  }

  /** Merges pending entries into a batch of up to `maxBatchCommands`. */
  #batch(): readonly Entry[] {
    const slices: (readonly Entry[])[] = [];
    for (let remaining = this.#options.maxBatchCommands; remaining > 0;) {
      const job = this.#jobs[this.#head];
      if (job?.type !== "apply") break;
      const { entries, next } = job;
      job.next = Math.min(entries.length, next + remaining);
      remaining -= job.next - next;
      const isWhole = next === 0 && job.next === entries.length;
      slices.push(isWhole ? entries : entries.slice(next, job.next));
      if (job.next === entries.length) this.#advance();
    }
    return slices.length === 1 ? slices[0]! : slices.flat();
  }

  /** Dequeues the first job. */
  #advance(): void {
    this.#head++;
    if (this.#head < this.#jobs.length && this.#head < 4_096) return;
    this.#jobs = this.#jobs.slice(this.#head);
    this.#head = 0;
  }

  #apply(entries: readonly Entry[]): void {
    const commands: AppliedCommand[] = [];
    const results: (CommandResult<Result> | undefined)[] = new Array(entries.length);
    /** The position in `results` of each command. */
    const positions: number[] = [];
    let sessions: SessionCommand[] | undefined;
    /** The position in `results` of each session slot. */
    const slots = new Map<SessionSlot, number>();
    for (let at = 0; at < entries.length; at++) {
      const { kind, data, index, term } = entries[at]!;
      if (kind !== "command") continue;
      const isOnDisk = index <= this.#appliedOnDisk;
      if (data[0] === 0) {
        if (isOnDisk) continue;
        positions.push(at);
        commands.push({ index, term, command: data.subarray(1) });
        continue;
      }
      const decoded = decodeCommand(data);
      if (decoded.type !== "session") continue;
      sessions ??= [];
      const { session } = decoded;
      const lookup = this.#sessions.lookUp(session, index);
      switch (lookup.type) {
        case "new":
          if (isOnDisk) {
            results[at] = lookup.slot.result = LostResult.SKIPPED;
            sessions.push({ session, at });
            break;
          }
          slots.set(lookup.slot, at);
          sessions.push({ session, at, slot: lookup.slot });
          positions.push(at);
          commands.push({ index, term, command: decoded.command });
          break;
        case "pending":
          // A duplicate within the batch gets the original's result.
          sessions.push({ session, at, sameAs: slots.get(lookup.slot)! });
          break;
        default:
          results[at] = lookup.type === "repeated" ? lookup.result : SESSION_EXPIRED;
          sessions.push({ session, at });
      }
    }
    const { clock, stateMachine } = this.#options;
    const startedAt = clock.now();
    const finish = (outcome: readonly Result[]) => {
      if (commands.length > 0) {
        const tookMs = clock.now() - startedAt;
        this.durations.add(tookMs);
        this.#spentMs += tookMs;
      }
      if (outcome?.length !== commands.length) {
        throw new RangeError(
          `Cannot apply as there must be one result per command: current value is ${outcome?.length} for ${commands.length}`,
        );
      }
      for (let i = 0; i < positions.length; i++) results[positions[i]!] = outcome[i]!;
      const last = entries[entries.length - 1]!;
      this.#position = { index: last.index, term: last.term };
      this.#waiting -= entries.length;
      if (sessions !== undefined) this.#reportSessionResults(sessions, entries, results);
      this.#options.applied(entries, results);
    };
    if (commands.length === 0) return finish([]);
    const outcome = stateMachine.apply(commands);
    if (!isPromise(outcome)) return finish(outcome);
    this.#write = outcome.then((results) => {
      if (!this.#closed) finish(results);
    });
    this.#pauseFor(this.#write, "apply");
  }

  #reportSessionResults(
    sessions: readonly SessionCommand[],
    entries: readonly Entry[],
    results: (CommandResult<Result> | undefined)[],
  ): void {
    for (const { session, at, sameAs, slot } of sessions) {
      if (sameAs !== undefined) results[at] = results[sameAs];
      const lost = slot && this.#sessions.storeResult(slot, results[at] as Result);
      if (lost !== undefined) this.#options.unencodable(lost.cause);
      this.#options.sessionApplied(
        session,
        entries[at]!.index,
        results[at] as CommandResult<Result>,
      );
    }
  }

  async #restore(
    meta: SnapshotMeta,
    open: () => Promise<StateSource>,
  ): Promise<void> {
    await this.begin(meta, open);
    if (!this.#closed) this.#options.restored(meta);
  }

  #capture(done: (captured: Captured) => void): void {
    const { stateMachine } = this.#options;
    const head = snapshotHead(this.#sessions.encode());
    const chunks = chunksOf(stateMachine);
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    // A generator has captured nothing yet: it reads the live state for each chunk.
    if (isGeneratorFunction(stateMachine.snapshot)) this.#pauseFor(released, "snapshot");
    done({ ...this.#position, head, chunks, release });
  }

  #yield(): void {
    this.#spentMs = 0;
    this.#pauseFor(new Promise((resolve) => this.#options.defer(resolve)));
  }

  /** Pauses the queue until an asynchronous job completes. */
  #pauseFor(job: Promise<void>, method?: string): void {
    this.#busy = true;
    if (method !== undefined) this.awaited = { method, sinceMs: this.#options.clock.now() };
    job.then(() => {
      this.awaited = undefined;
      this.#busy = false;
      this.#run();
    }, (error) => this.#fail(error));
  }

  #fail(error: unknown): void {
    if (this.#closed) return;
    this.close();
    this.#options.onFailure(error);
  }
}

interface SessionCommand {
  readonly session: LoggedSession;
  readonly at: number;
  /** The position of an earlier duplicate in the batch. */
  readonly sameAs?: number;
  /** Set for a command that is applied. */
  readonly slot?: SessionSlot;
}
