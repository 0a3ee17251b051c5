/**
 * Claims tasks for its free slots, runs them, and reports their outcomes. It claims
 * nothing ahead, so a task is active only while it runs.
 *
 * @module
 */
import { ClusterError } from "../../coordination/errors.ts";
import { levelOf } from "../../coordination/protocol.ts";
import { type Claimed, MAX_CLAIM, type Report } from "../../jobs/queue/core/commands.ts";
import { parseTaskName } from "../../jobs/queue/core/records.ts";
import { type QueueCounters, queueCountersOf } from "../../jobs/queue/counters.ts";
import { sendCommand } from "../../jobs/queue/send.ts";
import { Timeouts } from "../../jobs/timeouts.ts";
import { detached } from "../../kit/context.ts";
import { LogThrottle } from "../../kit/logger.ts";
import { pauseAtMost } from "../../kit/pause.ts";
import type { StoreContext } from "../../store/client/member.ts";
import { Attempt } from "./attempt.ts";
import { Backlogs } from "./backlogs.ts";
import { Reports, type SharedByWorkers } from "./reports.ts";
import type { TaskHandler } from "./types.ts";

/** Polled, because a suspend shows only in the wall clock, which timers do not follow. */
const CHECK_INTERVAL_MS = 100;
/** A claim that takes longer gives up its slots, so that a stalled partition blocks no other. */
const SLOW_CLAIM_MS = 1_000;
const CLAIM_RETRY_MS = 250;
const LOG_INTERVAL_MS = 5_000;

/** What a worker does. */
export interface WorkerSettings {
  readonly queue: string;
  readonly handler: TaskHandler<unknown>;
  readonly concurrency: number;
  readonly timeoutMs: number;
}

/** See the module. */
export class TaskWorker {
  readonly #context: StoreContext;
  readonly #settings: WorkerSettings;
  readonly #nextClaimId: () => number;
  readonly #counters: QueueCounters;
  readonly #backlogs: Backlogs;
  readonly #reports: Reports;
  readonly #timeouts: Timeouts;
  readonly #running = new Set<Attempt>();
  /** At most one for each partition. */
  readonly #claims = new Map<
    number,
    { readonly id: number; slots: number; readonly sentMs: number }
  >();
  readonly #closing = new AbortController();
  readonly #closed = Promise.withResolvers<void>();
  readonly #throttle = new LogThrottle(LOG_INTERVAL_MS);
  #claimedSlots = 0;
  #isUpdateDue = false;
  #isShuttingDown = false;
  #cancelCheck: (() => void) | undefined;

  constructor(context: StoreContext, settings: WorkerSettings, shared: SharedByWorkers) {
    const { queue } = this.#settings = settings;
    this.#context = context;
    this.#nextClaimId = shared.nextClaimId;
    this.#counters = queueCountersOf(context).of(queue);
    this.#counters.workers++;
    this.#backlogs = new Backlogs(context, queue, this.#closing.signal, this.update);
    this.#reports = new Reports(context, queue, shared, () => this.#finishClosing());
    this.#timeouts = new Timeouts(context.clock);
    this.#updateSoon();
  }

  /** The attempts whose handlers have not ended. */
  get running(): Iterable<Attempt> {
    return this.#running;
  }

  /** The ids of the claims that wait for a response. */
  get claimIds(): Iterable<number> {
    return this.#claims.values().map(({ id }) => id);
  }

  /** Sends reports, and claims for the free slots. */
  readonly update = (): void => {
    const { state, local } = this.#context;
    this.#isUpdateDue = false;
    this.#reports.flush();
    if (this.#closing.signal.aborted) return this.#finishClosing();
    if (levelOf(state) < 2 || state.restore !== undefined) return;
    if (!local.holdsLease) return this.#scheduleCheck();
    if (this.#freeSlots > 0) this.#backlogs.watch();
    while (this.#freeSlots > 0) {
      const freeSlots = Math.min(this.#freeSlots, MAX_CLAIM);
      const [partition, count = 0] = this.#backlogs.next(this.#claims) ?? [];
      // Behind a backlog, slots wait for the claim in flight, or claims would get ever smaller.
      const isTooSmall = count > freeSlots && freeSlots < this.#claimedSlots;
      if (partition === undefined || isTooSmall) return;
      const share = Math.floor(freeSlots / this.#backlogs.size);
      this.#backlogs.delete(partition);
      void this.#claim(partition, Math.min(freeSlots, Math.max(count, share)));
    }
  };

  /** Takes no more tasks. Resolves once the running ones have ended and are reported. */
  close(): Promise<void> {
    if (!this.#closing.signal.aborted) this.#counters.workers--;
    this.#closing.abort();
    this.#finishClosing();
    return this.#closed.promise;
  }

  /** Closes for the member's shutdown, during which no failure counts as an attempt. */
  drain(): Promise<void> {
    this.#isShuttingDown = true;
    return this.close();
  }

  /** Aborts the running tasks, and returns them to the queue. */
  release(reason: Error): void {
    for (const attempt of this.#running) {
      this.#end(attempt, [attempt.name, attempt.token, "released"]);
      attempt.abort(reason);
    }
    this.#reports.flush();
  }

  /** The member has closed, so nothing more can be reported. */
  stop(reason: Error): void {
    void this.close();
    this.release(reason);
    this.#dispose();
  }

  get #freeSlots(): number {
    return this.#settings.concurrency - this.#running.size - this.#claimedSlots;
  }

  async #claim(partition: number, limit: number): Promise<void> {
    const context = this.#context;
    const { clock, local: { session } } = context;
    const id = this.#nextClaimId();
    const claim = { id, slots: limit, sentMs: clock.now() };
    this.#claims.set(partition, claim);
    this.#claimedSlots += limit;
    this.#scheduleCheck();
    const command = { type: "claim", queue: this.#settings.queue, session, id, limit } as const;
    try {
      const response = await sendCommand(context, partition, command);
      // With no `await` between, or another claim could take the slots.
      this.#freeSlotsOf(claim);
      this.#claimed(partition, session, response!.split("\n"));
    } catch (error) {
      this.#freeSlotsOf(claim);
      if ((error as ClusterError).outcome === "unknown") {
        void this.#reports.cancel(partition, session, id);
      }
      if (!this.#closing.signal.aborted) this.#log("warn", "tasks could not be claimed", { error });
      this.update();
      await pauseAtMost(clock, CLAIM_RETRY_MS, this.#closing.signal);
      this.#backlogs.add(partition, [1, context.wallMs()]);
    }
    this.#claims.delete(partition);
    this.#updateSoon();
  }

  #freeSlotsOf(claim: { slots: number }): void {
    this.#claimedSlots -= claim.slots;
    claim.slots = 0;
  }

  #claimed(partition: number, session: number, lines: readonly string[]): void {
    const [tasks, remaining] = JSON.parse(lines[0]!) as Claimed;
    const holdsLease = this.#holdsLease(session);
    this.#backlogs.add(partition, remaining);
    tasks.forEach((claimed, index) => {
      const data = lines[index + 1]!;
      if (holdsLease && data !== "" && this.#freeSlots > 0 && !this.#closing.signal.aborted) {
        const attempt = new Attempt(partition, session, claimed, this.#context.logger);
        void detached(() => this.#run(attempt, data));
      } else this.#reports.add(partition, [claimed[0], claimed[2], "released"]);
    });
  }

  async #run(attempt: Attempt, data: string): Promise<void> {
    const { queue, handler, timeoutMs } = this.#settings;
    attempt.startedMs = this.#context.clock.now();
    this.#running.add(attempt);
    if (timeoutMs < Infinity) {
      attempt.cancelTimeout = this.#timeouts.add(timeoutMs, () => {
        const error = new TaskTimeout(queue, timeoutMs);
        this.#fail(attempt, error);
        attempt.abort(error);
      });
    }
    try {
      const returned = await handler(attempt.task(data));
      // A handler that stops early for its signal may well return normally.
      if (attempt.abortReason !== undefined) throw attempt.abortReason;
      this.#end(attempt, attempt.done(returned));
    } catch (error) {
      this.#fail(attempt, error);
    }
  }

  #fail(attempt: Attempt, error: unknown): void {
    if (!this.#running.has(attempt)) return;
    const { name, token, number } = attempt;
    // The application may have closed what the handler needs, which is no fault of the task.
    if (this.#isShuttingDown) return this.#end(attempt, [name, token, "released"]);
    this.#log("error", "a task failed", { id: parseTaskName(name).id, attempt: number, error });
    this.#end(attempt, attempt.failed(error));
  }

  #end(attempt: Attempt, report: Report): void {
    if (!this.#running.delete(attempt)) return;
    attempt.cancelTimeout?.();
    this.#counters.attempts[report[2]]++;
    this.#counters.durations.add(this.#context.clock.now() - attempt.startedMs);
    this.#reports.add(attempt.partition, report);
    this.#updateSoon();
  }

  /** Tasks that end in one turn share a report and a claim. */
  #updateSoon(): void {
    if (this.#isUpdateDue) return;
    this.#isUpdateDue = true;
    this.#context.defer(this.update);
  }

  #holdsLease(session: number): boolean {
    const { local } = this.#context;
    return local.session === session && local.holdsLease;
  }

  #scheduleCheck(): void {
    const { clock, local } = this.#context;
    const leftMs = local.leaseExpiresMs - clock.now();
    const waitMs = leftMs > 0 ? Math.min(CHECK_INTERVAL_MS, leftMs) : CHECK_INTERVAL_MS;
    this.#cancelCheck ??= clock.setTimer(waitMs, this.#check);
  }

  /** An attempt without a lease is reported only when its handler ends, in case the session survives. */
  readonly #check = (): void => {
    this.#cancelCheck = undefined;
    for (const attempt of this.#running) {
      if (attempt.abortReason !== undefined || this.#holdsLease(attempt.session)) continue;
      attempt.abort(new ClusterError("gone", "This member's lease has expired"));
    }
    for (const claim of this.#claims.values()) {
      if (this.#context.clock.now() - claim.sentMs >= SLOW_CLAIM_MS) this.#freeSlotsOf(claim);
    }
    if (this.#running.size + this.#claims.size > 0) this.#scheduleCheck();
    this.update();
  };

  #log(level: "warn" | "error", message: string, fields: object): void {
    const { logger, clock } = this.#context;
    const heldBack = this.#throttle.pass(message, clock.now());
    if (heldBack === undefined) return;
    logger[level](message, { queue: this.#settings.queue, ...fields, heldBack });
  }

  #finishClosing(): void {
    const isBusy = this.#running.size + this.#claims.size + this.#reports.size > 0;
    if (this.#closing.signal.aborted && !isBusy) this.#dispose();
  }

  #dispose(): void {
    this.#cancelCheck?.();
    this.#timeouts.close();
    this.#closed.resolve();
  }
}

class TaskTimeout extends Error {
  override readonly name = "TimeoutError";

  constructor(queue: string, timeoutMs: number) {
    super(
      `A task of "${queue}" timed out after ${timeoutMs} ms: find what hangs, or raise 'timeoutMs'`,
    );
  }
}
