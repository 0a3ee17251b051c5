/**
 * Schedules, sends and receives snapshots.
 *
 * @module
 */
import { abortable } from "@std/async";
import type { Clock } from "../../kit/clock.ts";
import { pause } from "../../kit/scheduling/clock_waits.ts";
import type { RaftEffect, RaftInput } from "../core/contract.ts";
import type { ClusterConfig, Index, NodeId, SnapshotMeta } from "../core/entry.ts";
import type { LogStore, SnapshotSource, SnapshotStore } from "../log_store.ts";
import type { SnapshotMessage } from "../core/message.ts";
import type { SnapshotDestination } from "../transport/raft_transport.ts";
import type { Applier, Captured } from "./applier.ts";
import { Durations } from "../../kit/pure/durations.ts";
import { exponentialBackoffMs } from "../../kit/pure/backoff.ts";
import { wordOf } from "../../kit/pure/words.ts";
import { copyChunks } from "./snapshot_chunks.ts";
import type { TimedStore } from "./timed_store.ts";
import { retriedRead, watchedRead } from "./watched_read.ts";

/** Options of {@link Snapshots}. */
export interface SnapshotsOptions {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly store: Pick<SnapshotStore, "retain">;
  readonly timed: TimedStore;
  readonly log: LogStore;
  readonly applier: Pick<Applier<never>, "capture" | "position" | "waitingRestores">;
  readonly feed: (input: RaftInput) => void;
  readonly send: (
    message: SnapshotMessage,
    read: (offset: number) => Promise<SnapshotSource>,
  ) => Promise<void>;
  /** The configuration at the applied index. */
  readonly config: () => { readonly config: ClusterConfig; readonly configIndex: Index };
  /** The number of applied entries that triggers a snapshot. */
  readonly everyEntries: number;
  /** The number of applied bytes that triggers a snapshot. */
  readonly everyBytes: number;
  /** Entries retained before a snapshot, up to {@link trailingBytes}. */
  readonly trailingEntries: number;
  readonly trailingBytes: number;
  /** Whether an active follower's log ends before `index`. */
  readonly lacks: (id: NodeId, index: Index) => boolean;
  /** The number of snapshots to retain. */
  readonly retained: number;
  /** Reports a non-fatal failure. */
  readonly failed: (summary: string, error: unknown) => void;
  /** Called when a local or received snapshot is durable. */
  readonly stored: (meta: SnapshotMeta, from: NodeId | undefined) => void;
}

/**
 * The multiple of the usual threshold up to which a snapshot is postponed while a follower catches
 * up from the previous one. Under heavy writes, compaction would otherwise force that follower
 * through snapshots forever.
 */
const MAX_POSTPONED = 8;
/** While snapshots fail, the multiples of `everyBytes` at which the log takes no more proposals, and no more entries. */
const [MAX_PROPOSED, MAX_REPLICATED] = [8, 16];
/** About the memory that holds one entry, so that a log of tiny commands reaches those bounds too. */
const MIN_ENTRY_BYTES = 256;
/** Each has a file, and a stalled state machine restores none. */
const MAX_WAITING_RESTORES = 2;
/** The backoff after a failed snapshot, which may have cost as much as one that succeeds. */
const retryDelayMs = (count: number): number => exponentialBackoffMs(1_000, count, MAX_BACKOFF_MS);

/**
 * The backoff after a failed transfer, doubled on each failure. The receiver's disk may be full.
 */
const MIN_BACKOFF_MS = 100;
const MAX_BACKOFF_MS = 30_000;

/** The snapshots of one node. */
export class Snapshots {
  /** The time to store a snapshot. */
  readonly durations: Durations = new Durations();
  /** The time to send a snapshot. */
  readonly sendDurations: Durations = new Durations();
  readonly #options: SnapshotsOptions;
  #entries = 0;
  #bytes = 0;
  /** The apply time of the oldest entry after the latest snapshot. */
  #oldestAt: number | undefined;
  /** The apply time of the oldest entry after the snapshot in progress. */
  #newerAt: number | undefined;
  #taking: Promise<SnapshotMeta> | undefined;
  #latest: SnapshotMeta | undefined;
  /** The store's newest snapshot, from a failed read until it is replaced. */
  #unreadable: SnapshotMeta | undefined;
  readonly #sending = new Set<NodeId>();
  /** The backoff of each member whose last transfer failed. */
  readonly #backoffs = new Map<NodeId, { readonly ms: number; readonly until: number }>();
  /** Members that were sent a snapshot and may still be catching up. */
  readonly #catchingUp = new Set<NodeId>();
  /** Set from a failed snapshot until one succeeds or is received. */
  #failure:
    | { readonly text: string; readonly count: number; readonly cancelRetry: () => void }
    | undefined;
  readonly #stopped = new AbortController();
  readonly #counts = { taken: 0, received: 0, sent: 0, failed: 0 };

  /** @param latest The snapshot recovered at startup. */
  constructor(options: SnapshotsOptions, latest: SnapshotMeta | undefined) {
    this.#options = options;
    this.#latest = latest;
  }

  get counts(): Readonly<Record<"taken" | "received" | "sent" | "failed", number>> {
    return this.#counts;
  }

  get latest(): SnapshotMeta | undefined {
    return this.#latest;
  }

  /** Why the last snapshot failed, unless a later one has succeeded. */
  get error(): string | undefined {
    return this.#failure?.text;
  }

  /** Why the log may not grow by proposals, if it may not. */
  get refusal(): string | undefined {
    if (!this.#isFailingAt(MAX_PROPOSED)) return undefined;
    return `the log cannot be compacted, as snapshots fail with ${this.error}`;
  }

  /** Whether the log may not grow by a leader's entries either. That leader will send its own snapshot. */
  get isLogFull(): boolean {
    return this.#isFailingAt(MAX_REPLICATED);
  }

  get #closed(): boolean {
    return this.#stopped.signal.aborted;
  }

  /** See `RaftNodeStats.oldestEntryAgeMs`. */
  get oldestEntryAgeMs(): number {
    return this.#oldestAt === undefined ? 0 : this.#options.clock.now() - this.#oldestAt;
  }

  /** Counts applied entries and takes a snapshot when one is due. */
  applied(entries: number, bytes: number): void {
    this.#entries += entries;
    this.#bytes += bytes;
    this.#newerAt ??= this.#options.clock.now();
    this.#oldestAt ??= this.#newerAt;
    const { everyEntries, everyBytes } = this.#options;
    if (this.#taking !== undefined || this.#failure !== undefined || this.#closed) return;
    const due = Math.max(this.#entries / everyEntries, this.#bytes / everyBytes);
    if (due < 1 || (due < MAX_POSTPONED && this.#followerNeedsLog())) return;
    this.take().catch(() => {}); // already reported through `failed`
  }

  /**
   * Takes a snapshot, or joins the one in progress.
   * @throws {Error} When storing fails, which is not fatal.
   */
  take(): Promise<SnapshotMeta> {
    // An abort does not wait for the state machine or the store.
    this.#taking ??= abortable(this.#take(), this.#stopped.signal).finally(() => {
      this.#taking = undefined;
    });
    return this.#taking;
  }

  /** Performs a `sendSnapshot` effect. */
  async send({ to, term, atLeast }: Extract<RaftEffect, { type: "sendSnapshot" }>): Promise<void> {
    if (this.#sending.has(to)) return; // the current transfer will report its outcome
    const { id, clock, timed, send, feed, failed } = this.#options;
    const backoff = this.#backoffs.get(to);
    if (backoff !== undefined && clock.now() < backoff.until) {
      return feed({ type: "snapshotSent", node: to, ok: false }); // retried on a later heartbeat
    }
    this.#sending.add(to);
    this.#catchingUp.add(to);
    let ok = false;
    let isUnreadable = false;
    try {
      const stored = timed.latest(atLeast);
      const meta = stored === undefined || stored.id === this.#unreadable?.id
        ? await this.take()
        : stored;
      if (meta.index < atLeast) throw new Error(`There is no snapshot at or after ${atLeast}`);
      const message: SnapshotMessage = { type: "snapshot", from: id, to, term, meta };
      const startedAt = clock.now();
      const { taken } = this.#counts;
      await send(
        message,
        (offset) =>
          watchedRead(() => timed.read(meta.id, { offset }), (error) => {
            isUnreadable = true;
            // Otherwise another transfer has found the damage, and the file is replaced already.
            if (this.#counts.taken === taken) this.#replace(meta, error);
          }),
      );
      this.sendDurations.add(clock.now() - startedAt);
      this.#counts.sent++;
      this.#backoffs.delete(to);
      ok = true;
    } catch (error) {
      this.#counts.failed++;
      const ms = Math.min(MAX_BACKOFF_MS, backoff === undefined ? MIN_BACKOFF_MS : 2 * backoff.ms);
      this.#backoffs.set(to, { ms, until: clock.now() + ms });
      if (!this.#closed && !isUnreadable) failed(`could not send a snapshot to ${to}`, error);
    }
    this.#sending.delete(to);
    if (!this.#closed) feed({ type: "snapshotSent", node: to, ok });
  }

  /** Chooses the destination of an incoming snapshot. */
  async begin({ from, term, meta }: SnapshotMessage): Promise<SnapshotDestination> {
    const { timed, applier } = this.#options;
    if (this.#closed) return { type: "refused", detail: "The node is closed" };
    if (meta.index <= applier.position.index || timed.latest(meta.index)?.id === meta.id) {
      return { type: "held" };
    }
    if (applier.waitingRestores >= MAX_WAITING_RESTORES) {
      return { type: "refused", detail: "The state machine has yet to restore earlier snapshots" };
    }
    return { type: "sink", sink: await timed.receive(meta, { leader: from, term }) };
  }

  /** Reports that a received snapshot is durable. */
  received(message: SnapshotMessage): void {
    if (this.#closed) return;
    this.#counts.received++;
    this.#options.stored(message.meta, message.from);
    this.#options.feed({ type: "snapshotReceived", message });
  }

  /** Opens a received snapshot to restore it. */
  open({ id }: SnapshotMeta): Promise<SnapshotSource> {
    const { clock, timed, failed } = this.#options;
    return retriedRead(() => timed.read(id), this.#stopped.signal, (error, count) => {
      failed("could not read a received snapshot", error);
      return pause(clock, retryDelayMs(count), this.#stopped.signal);
    });
  }

  /** Records a completed restore. */
  restored(meta: SnapshotMeta): void {
    this.#retain(meta);
    this.#endFailure();
    this.#latest = meta;
    this.#entries = 0;
    this.#bytes = 0;
    this.#newerAt = undefined;
    this.#oldestAt = undefined;
  }

  /** Called once the log durably refers to a snapshot. */
  marked(meta: SnapshotMeta): void {
    // A received snapshot, and possibly an earlier one, may still need to be restored.
    if (meta.index <= this.#options.applier.position.index) this.#retain(meta);
  }

  /** Performs a `compact` effect. */
  async compact(through: Index): Promise<void> {
    await this.#cleanUp("could not compact the log", () => this.#options.log.compact(through));
  }

  /** Stops taking and sending snapshots. */
  close(): void {
    this.#failure?.cancelRetry();
    this.#options.timed.stop();
    this.#stopped.abort(new Error("Cannot take a snapshot as the node has stopped"));
  }

  #isFailingAt(multiple: number): boolean {
    if (this.#failure === undefined) return false;
    const bytes = Math.max(this.#bytes, this.#entries * MIN_ENTRY_BYTES);
    return bytes > multiple * this.#options.everyBytes;
  }

  /** Retries by a timer, since no entry may be applied until a snapshot has succeeded. */
  #noteFailure(error: unknown): void {
    const { clock, failed } = this.#options;
    const count = this.#failure?.count ?? 0;
    this.#failure?.cancelRetry();
    const retry = (): void => void this.take().catch(() => {});
    const cancelRetry = clock.setTimer(retryDelayMs(count), retry);
    this.#failure = { text: wordOf(error), count: count + 1, cancelRetry };
    failed("could not take a snapshot", error);
  }

  #endFailure(): void {
    this.#failure?.cancelRetry();
    this.#failure = undefined;
  }

  /**
   * Replaces a snapshot that cannot be read, at once, since a restart needs it too. The backoff of
   * transfers limits the rate. The file is not deleted, as the error may be transient.
   */
  #replace(meta: SnapshotMeta, error: unknown): void {
    const { timed, failed } = this.#options;
    if (this.#closed || timed.latest()?.id !== meta.id || this.#unreadable?.id === meta.id) return;
    this.#unreadable = meta;
    failed("could not read the latest snapshot, and takes a new one", error);
    this.take().catch(() => {}); // already reported through `failed`
  }

  /** Prunes snapshots older than a marked and applied one, subject to `retained`. */
  #retain({ index }: SnapshotMeta): void {
    const { store, retained } = this.#options;
    void this.#cleanUp("could not drop old snapshots", () => store.retain(retained, index));
  }

  async #cleanUp(failure: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!this.#closed) this.#options.failed(failure, error);
    }
  }

  /** Whether a follower that is catching up needs entries that a snapshot would compact. */
  #followerNeedsLog(): boolean {
    const { applier, trailingEntries, trailingBytes, lacks } = this.#options;
    const kept = Math.min(trailingEntries, trailingBytes * this.#entries / this.#bytes);
    const compactThrough = applier.position.index - kept;
    for (const id of this.#catchingUp) if (!lacks(id, compactThrough)) this.#catchingUp.delete(id);
    return this.#catchingUp.size > 0;
  }

  async #take(): Promise<SnapshotMeta> {
    const { applier, clock, config: appliedConfig, timed, feed, stored } = this.#options;
    const { captured, meta } = await new Promise<{ captured: Captured; meta: SnapshotMeta }>(
      (resolve) => {
        applier.capture((captured) => {
          this.#newerAt = undefined;
          const { index, term } = captured;
          const id = `${index.toString(16).padStart(14, "0")}-${term.toString(16)}`;
          const { config, configIndex } = appliedConfig();
          const meta = this.#unreadable?.index === index
            ? this.#unreadable // with the same ID, the new snapshot overwrites it
            : Object.freeze({ index, term, id, config, configIndex });
          resolve({ captured, meta });
        });
      },
    );
    const [entries, bytes] = [this.#entries, this.#bytes];
    const succeeded = (): void => {
      // A restore may have reset them meanwhile.
      this.#entries = Math.max(0, this.#entries - entries);
      this.#bytes = Math.max(0, this.#bytes - bytes);
      this.#endFailure();
    };
    if (this.#latest?.index === meta.index && meta !== this.#unreadable) {
      captured.release();
      succeeded();
      return this.#latest;
    }
    const startedAt = clock.now();
    try {
      const sink = await timed.create(meta);
      try {
        await sink.write(captured.head);
        const { signal } = this.#stopped;
        await copyChunks(captured.chunks, (chunk) => sink.write(chunk), { clock, signal });
        captured.release(); // commands need not wait for the sync
        await sink.commit();
        // The log would be compacted behind nothing.
        if (timed.latest(meta.index) === undefined) {
          throw new Error("the snapshot store does not list the snapshot that it has committed");
        }
      } catch (error) {
        captured.release(); // the store may hang in this too
        await sink.abort();
        throw error;
      }
    } catch (error) {
      captured.release();
      this.#counts.failed++;
      if (!this.#closed) this.#noteFailure(error);
      throw error;
    }
    succeeded();
    this.#counts.taken++;
    if (meta.index >= (this.#unreadable?.index ?? 0)) this.#unreadable = undefined;
    this.durations.add(clock.now() - startedAt);
    // A newer snapshot may have arrived from the leader meanwhile.
    if ((this.#latest?.index ?? 0) < meta.index) {
      this.#latest = meta;
      this.#oldestAt = this.#newerAt;
    }
    if (!this.#closed) {
      stored(meta, undefined);
      feed({ type: "snapshotTaken", meta });
    }
    return meta;
  }
}
