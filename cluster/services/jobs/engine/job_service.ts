/**
 * One member's side of locks, singletons and jobs.
 *
 * @module
 */
import { setMaxListeners } from "node:events";
import { backendOf } from "../../../coordination/coordination.ts";
import { CALL_TIMEOUT_MS } from "../../../coordination/core/timing.ts";
import type { DataContext } from "../../../store/partition_data.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import { LogThrottle } from "../../../../kit/logger.ts";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import { pauseAtMost, within } from "../../../../kit/scheduling/clock_waits.ts";
import { REQUEST } from "./codec.ts";
import type { SchedulerOptions } from "./scheduler.ts";
import { Schedulers } from "./schedulers.ts";
import { watchClockSkew } from "./clock_skew.ts";
import { scheduleWarnings } from "../core/cron_syntax.ts";
import type { Declaration, Plan } from "../core/declarations.ts";
import type { AnyGrant, Reply } from "../core/grant.ts";
import { LockClient } from "./lock_client.ts";
import { Grants, type HeldGrant } from "./grants.ts";
import { jobMetricsOf } from "./job_metrics.ts";
import { JOB_SERVICE, JOBS, type JobsInventory } from "./method.ts";
import { SessionRpc } from "./session_rpc.ts";
import { LockWaits } from "./lock_waits.ts";
import {
  backoffMs,
  type HeldLocksRequest,
  type LeaderRequest,
  leaderTimeoutError,
} from "../messages.ts";
import { RetiredGrants } from "./retired_grants.ts";
import { Runner, type Work } from "./runner.ts";
import { Timeouts } from "../../../../kit/scheduling/timeouts.ts";

/** Limits the calls of one member that wait for locks. */
const MAX_WAITERS = 10_000;
/** Cancels a waiter with `ifAvailable`. */
const TAKEN = Symbol("taken");
const DRAIN_POLL_MS = 10;
const WARN_INTERVAL_MS = 60_000;

/** The member's job service, created on first use. */
export function jobServiceOf(context: DataContext): JobService {
  return context.components.get(JOB_SERVICE, () => new JobService(context));
}

/** A lock that this member holds. */
export interface HeldLock extends Pick<HeldGrant, "held"> {
  readonly release: () => void;
}

/** Schedules for the partitions that this member leads, and runs the grants that it is offered. */
export class JobService {
  readonly #context: DataContext;
  readonly #sessions: SessionRpc;
  readonly #timeouts: Timeouts;
  readonly #grants: Grants;
  readonly #runner: Runner;
  readonly #schedulers: Schedulers;
  readonly #clients = new Map<number, LockClient>();
  readonly #locks = new Map<number, HeldGrant>();
  readonly #locksByName = new Map<string, HeldGrant>();
  readonly #lockWaits: LockWaits;
  readonly #withdrawals = new Set<() => void>();
  readonly #closed = new AbortController();
  readonly #throttle = new LogThrottle(WARN_INTERVAL_MS);
  #skewWatch: Promise<void> | undefined;
  #finishing: Promise<void> | undefined;
  #lastId = 0;
  #waiters = 0;
  #isDraining = false;
  #hasCheckedPersistence = false;

  constructor(context: DataContext) {
    this.#context = context;
    const { signal } = this.#closed;
    setMaxListeners(0, signal);
    this.#sessions = new SessionRpc(context);
    this.#timeouts = new Timeouts(context.clock);
    this.#grants = new Grants(context, this.#timeouts, this.#warn);
    this.#lockWaits = new LockWaits({ context, warn: this.#warn, signal });
    const retired = new RetiredGrants({ context, sessions: this.#sessions, signal });
    this.#runner = new Runner(context, this.#grants, retired);
    this.#schedulers = new Schedulers({
      context,
      sessions: this.#sessions,
      warn: this.#warn,
      timeouts: this.#timeouts,
      stopSingletons: (partition) => this.#runner.stopSingletons(partition),
      finish: () => this.#finish(),
    });
    context.rpc.respond(JOBS, (message) => this.handle(message));
    context.watchers.subscribe(() => this.#update(), () => {});
    this.#joinShutdown();
    context.drains.add(() => this.#finish());
    // Calls are aborted before the session is released; watchers are notified only afterwards.
    context.calls.onStop(() => this.#close());
  }

  get inventory(): JobsInventory {
    return {
      jobs: this.#schedulers.jobs,
      held: this.#grants.held,
      wanted: [...this.#clients.values()].flatMap(({ wanted }) => wanted),
      clientTickets: this.#schedulers.clientTickets,
    };
  }

  /** Handles a request from any member, including this one. `null` means retry. */
  async handle(received: unknown): Promise<unknown> {
    const message = REQUEST.decode(received);
    if (this.#closed.signal.aborted) return null;
    if ("grant" in message) {
      return await this.#offered(message.partition, message.grant, message.type === "poll");
    }
    if (message.type === "heldLocks") return await this.#heldLocks(message);
    if (message.type !== "clock") return await this.#schedulers.handle(message);
    this.#watchSkew();
    return this.#context.wallMs();
  }

  /**
   * Declares that this member can run a job or singleton. @returns Withdraws the declaration.
   */
  declare(partition: number, declaration: Declaration, work: Work): () => void {
    if (this.#isDraining || this.#context.shutdown.hasBegun) return () => {};
    if (declaration.kind === "job") {
      this.#watchSkew();
      this.#checkPlan(declaration.name, declaration.plan);
    }
    const undo = [
      this.#client(partition).declare(declaration),
      this.#runner.add(declaration, work),
    ];
    const withdraw = () => {
      if (this.#withdrawals.delete(withdraw)) undo.forEach((act) => act());
    };
    this.#withdrawals.add(withdraw);
    return withdraw;
  }

  /**
   * Acquires a lock. With `ifAvailable`, resolves to `undefined` if it is taken.
   *
   * @throws {ClusterError} `overloaded`, `noMajority`, `full`; or the reason of `signal`.
   */
  async lock(
    partition: number,
    name: string,
    signal: AbortSignal | undefined,
    ifAvailable = false,
  ): Promise<HeldLock | undefined> {
    signal?.throwIfAborted();
    if (this.#isDraining) throw this.#context.calls.errorOf("take a lock", false);
    if (ifAvailable && this.#locksByName.get(name)?.isAborted === false) return undefined;
    if (this.#waiters >= MAX_WAITERS) {
      const message =
        `Cannot take a lock as ${MAX_WAITERS} calls of this member are waiting: limit their concurrency`;
      throw new ClusterError("overloaded", message);
    }
    const id = ++this.#lastId;
    const client = this.#client(partition);
    const abort = () => client.cancel(id, signal!.reason);
    signal?.addEventListener("abort", abort);
    this.#waiters++;
    const endWait = jobMetricsOf(this.#context).startLockWait();
    const unwatch = this.#lockWaits.add(name, this.#locksByName.get(name));
    let check: AbortController | undefined;
    const cancelIfBlocked = async (session: number) => {
      check?.abort();
      const { signal } = check = new AbortController();
      const request = { type: "isBlocked", session, id } as const;
      const isBlocked = await this.requestLeader(partition, request, {
        timeoutMs: CALL_TIMEOUT_MS,
        signal,
      });
      if (!signal.aborted) {
        const at = { state: this.#context.state, partition };
        client.cancel(id, isBlocked ? TAKEN : leaderTimeoutError("take a lock", name, at));
      }
    };
    try {
      return await new Promise((resolve, reject) =>
        client.wait(id, {
          name,
          fail: (error) => error === TAKEN ? resolve(undefined) : reject(error),
          queued: ifAvailable ? cancelIfBlocked : undefined,
          granted: (grant, isInline) => resolve(this.#take(partition, id, grant, isInline)),
        })
      );
    } finally {
      this.#waiters--;
      endWait();
      check?.abort();
      unwatch();
      signal?.removeEventListener("abort", abort);
    }
  }

  /**
   * Sends a request to a partition's leader. `null`: no response within `timeoutMs`, or before
   * `signal` aborted.
   */
  async requestLeader<T>(
    partition: number,
    request: LeaderRequest,
    { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal: AbortSignal },
  ): Promise<T | null> {
    const context = this.#context;
    const untilMs = context.clock.now() + timeoutMs;
    for (let failures = 0; !signal.aborted && context.clock.now() < untilMs; failures++) {
      const leader = context.state.partitions[partition]?.leader;
      if (leader !== undefined) {
        const message = { ...request, partition, epoch: leader.epoch };
        const response = await this.#sessions.send<T>(leader.session, message);
        if (response !== null && context.clock.now() < untilMs) return response;
      }
      await pauseAtMost(context.clock, backoffMs(failures), signal);
    }
    return null;
  }

  #take(partition: number, id: number, grant: AnyGrant, isInline = false): HeldLock {
    const hold = this.#grants.take(partition, grant);
    this.#locks.set(id, hold);
    this.#locksByName.set(grant.name, hold);
    const release = () => {
      this.#locks.delete(id);
      if (this.#locksByName.get(grant.name) === hold) this.#locksByName.delete(grant.name);
      this.#grants.release(hold, "done");
      if (isInline) this.#client(partition).releaseLazily(id);
    };
    return { held: hold.held, release };
  }

  #offered(partition: number, grant: AnyGrant, isPoll: boolean): Promise<Reply> | Reply | null {
    if (grant.session !== this.#context.local.session) return null;
    if (grant.kind !== "lock") return this.#runner.offered(partition, grant);
    if (!this.#grants.holdsLease(grant.session)) return null;
    const client = this.#clients.get(partition);
    client?.take(grant.id)?.granted(grant);
    const hold = this.#locks.get(grant.id);
    if (hold !== undefined) return isPoll ? { outcome: "busy" } : hold.reply();
    client?.reported(grant.id);
    return { outcome: "done" };
  }

  #heldLocks(request: HeldLocksRequest): Promise<unknown> | readonly AnyGrant[] | null {
    const { partition, epoch, session, relay } = request;
    const { state, local } = this.#context;
    if (relay) return this.#sessions.send(session, { ...request, relay: false });
    // Until it knows of this leader, the member could still get grants from an earlier one.
    if (session !== local.session || state.partitions[partition]?.leader?.epoch !== epoch) {
      return null;
    }
    this.#clients.get(partition)?.discardResponse();
    return [...this.#locks.values()]
      .filter((hold) => hold.partition === partition && hold.grant.session === session)
      .map(({ grant }) => grant);
  }

  #client(partition: number): LockClient {
    if (!this.#clients.has(partition)) {
      const options = {
        context: this.#context,
        send: this.#sessions.send,
        signal: this.#closed.signal,
      };
      this.#clients.set(partition, new LockClient({ ...options, partition }));
    }
    return this.#clients.get(partition)!;
  }

  readonly #warn: SchedulerOptions["warn"] = (message, fields) => {
    const heldBack = this.#throttle.pass(message + fields.name, this.#context.clock.now());
    if (heldBack !== undefined) this.#context.logger.warn(message, { ...fields, heldBack });
  };

  #checkPlan(name: string, plan: Plan): void {
    for (const message of scheduleWarnings(plan)) this.#warn(message, { name });
    if (plan.missed === "skip" || this.#hasCheckedPersistence) return;
    this.#hasCheckedPersistence = true;
    const { backupFile, coordination, logger, state } = this.#context;
    const { dir, persists, simulatedHost } = backendOf(coordination)!;
    if (persists || (dir ?? backupFile ?? simulatedHost) !== undefined) return;
    if (state.members.some(({ disk }) => disk)) return;
    logger.warn(
      `jobs are not persisted, so a run that is due while all members are down is lost: set 'dir' in ${coordination.name}(), or accept it with missed: "skip"`,
      { name },
    );
  }

  #watchSkew(): void {
    const { signal } = this.#closed;
    const options = { context: this.#context, sessions: this.#sessions, warn: this.#warn, signal };
    this.#skewWatch ??= watchClockSkew(options).catch((error) =>
      this.#context.tolerate("comparing clocks", error)
    );
  }

  #joinShutdown(): void {
    const { shutdown } = this.#context;
    shutdown.add("standby", { isRunning: () => this.#runner.hasRunningJob });
    shutdown.add("callbacks", {
      stop: () => this.#withdrawAll(),
      isRunning: () => this.#runner.isBusy,
    });
    let held: readonly HeldGrant[] = [];
    shutdown.add("locks", {
      stop: () => {
        held = [...this.#locks.values()];
        // The only work that is left does not wait for its own lock, so those waiters are new work.
        if (held.length !== 1 || shutdown.isRunning("handlers")) return;
        const { partition, grant } = held[0]!;
        this.#client(partition).cancelAll(new StoppedError("take a lock"), grant.name);
      },
      isRunning: () => held.some(({ hasEnded }) => !hasEnded),
    });
    shutdown.add("lastLocks", {
      stop: () => this.#stopAccepting(),
      isRunning: () => this.#locks.size > 0,
    });
  }

  #update(): void {
    if (this.#context.shutdown.hasBegun) this.#withdrawAll();
    this.#grants.update();
    this.#schedulers.update();
    this.#sessions.update();
    for (const client of this.#clients.values()) client.update();
  }

  #withdrawAll(): void {
    for (const withdraw of this.#withdrawals) withdraw();
  }

  /** Withdraws all declarations and rejects all waiters. */
  #stopAccepting(): void {
    this.#isDraining = true;
    this.#withdrawAll();
    const stopped = this.#context.calls.errorOf("take a lock", false);
    for (const client of this.#clients.values()) client.cancelAll(stopped);
  }

  #finish(): Promise<void> {
    return this.#finishing ??= this.#drain(this.#closed.signal);
  }

  /** Waits for runs and locks to end, and for their leaders to learn of it. */
  async #drain(signal: AbortSignal): Promise<void> {
    const context = this.#context;
    const { clock, local: { leaseMs } } = context;
    this.#stopAccepting();
    while (this.#grants.size > 0 && !signal.aborted) {
      await pauseAtMost(context.clock, DRAIN_POLL_MS, signal);
    }
    const untilMs = clock.now() + leaseMs;
    const released = [...this.#clients.values()].map((client) => client.released());
    await within(context.clock, leaseMs, Promise.all(released));
    while (this.#runner.hasUnreported && clock.now() < untilMs && !signal.aborted) {
      await pauseAtMost(context.clock, DRAIN_POLL_MS, signal);
    }
    await new Promise<void>((resolve) => context.defer(resolve));
    await within(context.clock, leaseMs, this.#schedulers.saved());
  }

  #close(): void {
    this.#closed.abort();
    this.#stopAccepting();
    this.#runner.close();
    this.#grants.close(this.#context.calls.errorOf("continue"));
    this.#timeouts.close();
  }
}
