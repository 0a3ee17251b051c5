/**
 * A worker claims tasks for its free slots, runs them, and reports their outcomes. It claims
 * nothing in advance, so no task waits in a busy worker while another worker is idle.
 *
 * @module
 */
import { setMaxListeners } from "node:events";
import type { ClusterError } from "../../../coordination/errors.ts";
import type { ClaimLease } from "../core/claim_leases.ts";
import { type Claimed, MAX_CLAIM, type Report, suspectsOf } from "../core/commands.ts";
import type { Permit } from "../core/isolation.ts";
import { type LeaseTerms, parseTaskName } from "../core/records.ts";
import type { QueueCounters } from "../caller/counters.ts";
import type { WorkerHost } from "./worker_host.ts";
import { Timeouts } from "../../../../kit/scheduling/timeouts.ts";
import { detached } from "../../../../kit/context.ts";
import { LogThrottle } from "../../../../kit/logger.ts";
import { pauseAtMost } from "../../../../kit/scheduling/clock_waits.ts";
import { Attempt } from "./attempt.ts";
import { Backlogs } from "./backlogs.ts";
import { LeaseKeeper } from "./lease_keeper.ts";
import { Reports } from "./reports.ts";
import type { TaskHandler } from "./task_handler.ts";
import { usableMs } from "../../../coordination/core/timing.ts";
import { leaseExpired, paceSlot, type TaskRunner, TaskTimeout } from "./task_runner.ts";

/**
 * A claim request that takes longer than this gives up its slots, so that a stalled partition does
 * not keep the worker from the others.
 */
const SLOW_CLAIM_MS = 1_000;
const CLAIM_RETRY_MS = 250;
const LOG_INTERVAL_MS = 5_000;

/** The queue, handler and limits of one worker. */
export interface WorkerSettings {
  readonly queue: string;
  readonly handler: TaskHandler<unknown>;
  readonly concurrency: number;
  readonly timeoutMs: number;
  readonly stalledAfterMs: number;
}

/** The settings that can cross threads. */
export type WorkerLimits = Omit<WorkerSettings, "handler">;

/** One worker of a queue, which runs tasks up to its concurrency. */
export class TaskWorker {
  readonly #host: WorkerHost;
  readonly #settings: WorkerLimits;
  readonly #runner: TaskRunner;
  readonly #leases: LeaseKeeper;
  readonly #counters: QueueCounters | undefined;
  readonly #backlogs: Backlogs;
  readonly #reports: Reports;
  readonly #timeouts: Timeouts;
  readonly #running = new Map<Attempt, ClaimLease>();
  /**
   * The claim requests in flight, with the slots that they reserve. A partition has at most one.
   */
  readonly #claims = new Map<
    number,
    { readonly id: number; slots: number; readonly sentMs: number }
  >();
  readonly #closing = new AbortController();
  readonly #closed = Promise.withResolvers<void>();
  readonly #throttle = new LogThrottle(LOG_INTERVAL_MS);
  #claimedSlots = 0;
  #heldSlots = 0;
  #isUpdateDue = false;
  #isShuttingDown = false;

  constructor(host: WorkerHost, settings: WorkerLimits, runner: TaskRunner) {
    const { queue, stalledAfterMs } = this.#settings = settings;
    setMaxListeners(0, this.#closing.signal);
    this.#host = host;
    this.#runner = runner;
    this.#counters = host.link.countersOf?.(queue);
    if (this.#counters) this.#counters.workers++;
    this.#backlogs = new Backlogs(host, queue, this.#closing.signal, this.update);
    this.#reports = new Reports(host, queue, () => this.#finishClosing());
    this.#leases = new LeaseKeeper(host, {
      queue,
      stalledAfterMs,
      running: this.#running,
      checked: () => this.#checkClaims(),
    });
    this.#timeouts = new Timeouts(host.clock);
    host.isolation.workers.add(this);
    this.#updateSoon();
    host.link.open?.(this.#closing.signal, this.update);
  }

  get queue(): string {
    return this.#settings.queue;
  }

  /** The attempts whose handlers have not ended. */
  get running(): Iterable<Attempt> {
    return this.#running.keys();
  }

  /** The ids of the claims that wait for a response. */
  get claimIds(): Iterable<number> {
    return this.#claims.values().map(({ id }) => id);
  }

  /** Resolves once the worker has closed, but does not close it. */
  get closed(): Promise<void> {
    return this.#closed.promise;
  }

  get isBusy(): boolean {
    return this.#running.size + this.#claims.size + this.#reports.size > 0;
  }

  /** Sends reports, and claims for the free slots. */
  readonly update = (): void => {
    this.#isUpdateDue = false;
    if (!this.#host.link.canReportInClaim(this.#settings.queue)) this.#reports.flush();
    if (!this.#closing.signal.aborted) this.#claimForFreeSlots();
    this.#reports.flush();
    this.#finishClosing();
  };

  /** Changes the number of slots that the pacer keeps from claiming. */
  readonly holdSlots = (change: number): void => {
    this.#heldSlots += change;
    this.#updateSoon();
  };

  /** Aborts the attempts whose leases have ended, without waiting for the timer. */
  checkLeases(): void {
    this.#leases.check();
  }

  /** Takes no more tasks. Resolves once the running ones have ended and are reported. */
  close(): Promise<void> {
    if (!this.#closing.signal.aborted && this.#counters) this.#counters.workers--;
    this.#closing.abort();
    this.#finishClosing();
    return this.#closed.promise;
  }

  /** Closes the worker for a shutdown, during which a task that fails is released instead. */
  drain(): Promise<void> {
    this.#isShuttingDown = true;
    return this.close();
  }

  /** Aborts the running tasks, and returns them to the queue. */
  release(reason: Error): void {
    for (const attempt of this.running) {
      this.#end(attempt, [attempt.name, attempt.token, "released"]);
      attempt.abort(reason);
    }
    this.#reports.flush();
  }

  /** Ends the worker at once. Its member or client has closed, so nothing more can be reported. */
  stop(reason: Error): void {
    void this.close();
    this.release(reason);
    this.#dispose();
  }

  get #freeSlots(): number {
    return this.#settings.concurrency - this.#running.size - this.#claimedSlots - this.#heldSlots;
  }

  #claimForFreeSlots(): void {
    if (!this.#host.link.canClaim) return this.#leases.scheduleCheck();
    if (this.#freeSlots > 0) this.#backlogs.watch();
    if (this.#freeSlots > 0 && this.#backlogs.suspects.size > 0) this.#claimSuspect();
    while (this.#freeSlots > 0) {
      const freeSlots = Math.min(this.#freeSlots, MAX_CLAIM);
      const hasHints = this.#backlogs.size > 0;
      const [partition, count = 0] =
        (hasHints ? this.#backlogs : this.#reports).next(this.#claims) ?? [];
      // With a large backlog, a few free slots wait for the larger claim in flight. Otherwise the
      // requests would split into ever smaller ones.
      const isTooSmall = count > freeSlots && freeSlots < this.#claimedSlots;
      if (partition === undefined || isTooSmall) return;
      if (this.#host.isolation.holdsClaim(this.#host.clock.now())) {
        return this.#leases.scheduleCheck();
      }
      // A claim without a hint leaves half of the slots for the hints that arrive meanwhile.
      const share = Math.floor(freeSlots / (hasHints ? this.#backlogs.size : 2));
      this.#backlogs.delete(partition);
      this.#claim(partition, Math.min(freeSlots, Math.max(count, share))).catch(this.#host.fail);
    }
  }

  #claimSuspect(): void {
    const { isolation, clock } = this.#host;
    const { suspects } = this.#backlogs;
    const partition = suspects.values().find((one) => !this.#claims.has(one));
    if (partition === undefined) return;
    const permit = isolation.request(this, this.#settings.stalledAfterMs, clock.now());
    if (permit === undefined) return this.#leases.scheduleCheck();
    suspects.delete(partition);
    this.#claim(partition, 1, permit).catch(this.#host.fail);
  }

  async #claim(partition: number, limit: number, permit?: Permit): Promise<void> {
    const host = this.#host;
    const { clock } = host;
    const claimant = host.link.nextClaim();
    const { session, id, addr } = claimant;
    const claim = { id, slots: limit, sentMs: clock.now() };
    this.#claims.set(partition, claim);
    this.#claimedSlots += limit;
    const lease = this.#leases.open(claimant);
    const leaseMs = lease.lengthMs;
    const terms: LeaseTerms = addr === undefined ? [leaseMs] : [leaseMs, addr];
    const command = {
      type: "claim",
      queue: this.#settings.queue,
      session,
      id,
      limit,
      lease: terms,
      scope: permit?.scope ?? "ordinary",
    } as const;
    try {
      const response = await this.#reports.sendWithClaim(partition, command);
      // No `await` may separate these two calls, or another claim could take the freed slots.
      this.#freeSlotsOf(claim);
      this.#claimed(partition, lease, response!.split("\n"), permit);
    } catch (error) {
      this.#freeSlotsOf(claim);
      if (permit) host.isolation.end(permit, clock.now());
      if ((error as ClusterError).outcome === "unknown") {
        this.#reports.cancel(partition, claimant, leaseMs).catch(host.fail);
      }
      if (!this.#closing.signal.aborted) this.#log("warn", "tasks could not be claimed", { error });
      this.update();
      await pauseAtMost(clock, CLAIM_RETRY_MS, this.#closing.signal);
      if (permit) this.#backlogs.suspects.add(partition);
      else this.#backlogs.restore(partition);
    }
    this.#claims.delete(partition);
    this.#updateSoon();
  }

  #freeSlotsOf(claim: { slots: number }): void {
    this.#claimedSlots -= claim.slots;
    claim.slots = 0;
  }

  #claimed(partition: number, lease: ClaimLease, lines: readonly string[], permit?: Permit): void {
    const [tasks, remaining] = JSON.parse(lines[0]!) as Claimed;
    const { clock, isolation, logger } = this.#host;
    this.#backlogs.add(partition, remaining);
    if (permit) {
      if (tasks.length > 0) isolation.started(permit);
      else if (suspectsOf(remaining) === undefined) isolation.end(permit, clock.now());
      else isolation.drain(permit, clock.now());
    }
    const attempts: Attempt[] = [];
    tasks.forEach((claimed, index) => {
      const [name, , token] = claimed, data = lines[index + 1]!;
      if (data === "" || this.#freeSlots + this.#heldSlots <= 0) {
        return this.#report(partition, [name, token, "released"], permit);
      }
      const attempt = new Attempt(partition, claimed, data, logger);
      attempt.permit = permit;
      this.#running.set(attempt, lease);
      attempts.push(attempt);
    });
    this.#start(attempts, lease);
  }

  /** Starts the attempts of one claim, and releases those whose lease has ended meanwhile. */
  #start(attempts: readonly Attempt[], lease: ClaimLease): void {
    const { clock, pacer } = this.#host;
    let firstMs: number | undefined;
    let admittedMs = -Infinity;
    let holdsLease = false;
    const start = (attempt: Attempt): void => {
      if (!this.#running.has(attempt)) return;
      const nowMs = clock.now();
      // The handler of the previous task may have blocked.
      if (nowMs - admittedMs >= 1) {
        admittedMs = nowMs;
        holdsLease = this.#leases.admit(lease, nowMs - (firstMs ??= nowMs));
      }
      if (holdsLease && attempt.abortReason === undefined && !this.#closing.signal.aborted) {
        attempt.startedMs = nowMs;
        detached(() => this.#run(attempt)).catch(this.#host.fail);
      } else this.#end(attempt, [attempt.name, attempt.token, "released"]);
    };
    for (const attempt of attempts) pacer.startJob(start, attempt);
  }

  async #run(attempt: Attempt): Promise<void> {
    const { queue, timeoutMs, stalledAfterMs } = this.#settings;
    const { application, pacer, wallMs } = this.#host;
    const startByMs = application
      ? wallMs() - application.blockedMs + usableMs(stalledAfterMs)
      : Infinity;
    const onStart = timeoutMs === Infinity ? undefined : () => {
      if (!this.#running.has(attempt)) return;
      attempt.cancelTimeout = this.#timeouts.add(timeoutMs, () => {
        const error = new TaskTimeout(queue, timeoutMs);
        this.#fail(attempt, error);
        attempt.abort(error);
      });
    };
    let report: Report;
    try {
      report = await attempt.run(this.#runner, startByMs, onStart);
    } catch (error) {
      return this.#fail(attempt, error);
    } finally {
      if (!application) paceSlot(pacer, this.holdSlots);
    }
    this.#end(attempt, report);
  }

  #fail(attempt: Attempt, error: unknown): void {
    if (!this.#running.has(attempt)) return;
    const { name, token, number } = attempt;
    // The application may have closed what the handler needs, which is no fault of the task.
    if (this.#isShuttingDown || attempt.startedMs === undefined) {
      return this.#end(attempt, [name, token, "released"]);
    }
    this.#log("error", "a task failed", { id: parseTaskName(name).id, attempt: number, error });
    this.#end(attempt, attempt.failed(error));
  }

  #end(attempt: Attempt, report: Report): void {
    if (!this.#running.delete(attempt)) return;
    attempt.cancelTimeout?.();
    if (this.#counters && attempt.startedMs !== undefined) {
      const [, , outcome] = report;
      this.#counters.attempts[outcome]++;
      this.#counters.durations.add(this.#host.clock.now() - attempt.startedMs);
    }
    this.#report(attempt.partition, report, attempt.permit);
    this.#updateSoon();
  }

  /**
   * Reports an attempt. A suspect keeps its permit until its report is committed: its claim is
   * still stored until then, so a crash that another task caused would count against it.
   */
  #report(partition: number, report: Report, permit: Permit | undefined): void {
    if (permit === undefined) return this.#reports.add(partition, report);
    this.#reports.commit(partition, report).then(() => {
      this.#host.isolation.end(permit, this.#host.clock.now());
      this.#updateSoon();
    }).catch(this.#host.fail);
  }

  /**
   * Defers {@link update}, so that the tasks that end in one turn share a report and a claim
   * request.
   */
  #updateSoon(): void {
    if (this.#isUpdateDue) return;
    this.#isUpdateDue = true;
    this.#host.defer(this.update);
  }

  #checkClaims(): void {
    if ((this.#host.application?.blockedMs ?? 0) >= this.#settings.stalledAfterMs) {
      const error = leaseExpired();
      for (const attempt of this.running) {
        attempt.abort(error);
        this.#fail(attempt, error);
      }
    }
    for (const claim of this.#claims.values()) {
      if (this.#host.clock.now() - claim.sentMs >= SLOW_CLAIM_MS) this.#freeSlotsOf(claim);
    }
    if (this.#claims.size > 0) this.#leases.scheduleCheck();
    this.update();
  }

  #log(level: "warn" | "error", message: string, fields: object): void {
    const { logger, clock } = this.#host;
    const heldBack = this.#throttle.pass(message, clock.now());
    if (heldBack === undefined) return;
    logger[level](message, { queue: this.#settings.queue, ...fields, heldBack });
  }

  #finishClosing(): void {
    if (!this.#closing.signal.aborted) return;
    this.#host.isolation.withdraw(this);
    if (!this.isBusy) this.#dispose();
  }

  #dispose(): void {
    this.#host.isolation.workers.delete(this);
    this.#leases.close();
    this.#timeouts.close();
    this.#closed.resolve();
  }
}
