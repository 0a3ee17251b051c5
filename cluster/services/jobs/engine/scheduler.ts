import { backendOf } from "../../../coordination/coordination.ts";
import { memberWithSession } from "../../../coordination/core/state.ts";
import type { JobStatus } from "../../../../dashboard/core/job_status.ts";
import type { DataContext } from "../../../store/partition_data.ts";
import { DeadlineTimer } from "../../../../kit/scheduling/deadline_timer.ts";
import type { LogFields } from "../../../../kit/logger.ts";
import { pauseAtMost, within } from "../../../../kit/scheduling/clock_waits.ts";
import { Claims } from "../core/claims.ts";
import { ClientSequences } from "../core/client_sequences.ts";
import type { Assignments } from "../core/declarations.ts";
import { Singletons } from "../core/singletons.ts";
import { keyOf, Locks, type LocksInput, type TicketId } from "../core/locks.ts";
import { Runs, type RunsInput, type RunsOptions } from "../core/runs.ts";
import { MAX_LEASED_TICKETS } from "../core/ticket_leases.ts";
import type { AnyGrant, Effect, Reply, Saved } from "../core/grant.ts";
import { scheduleOf } from "./cron.ts";
import { heldLocksOf } from "./held_locks.ts";
import { jobMetricsOf } from "./job_metrics.ts";
import type { RunQueue, RunSource } from "./run_queue.ts";
import type { StateStore } from "./state_store.ts";
import type { SessionRpc } from "./session_rpc.ts";
import {
  backoffMs,
  type LeaderRequest,
  type LeaseRequest,
  type LeaseResponse,
} from "../messages.ts";

/** Options of {@link Scheduler}. */
export interface SchedulerOptions extends Pick<RunsOptions, "isStaying"> {
  readonly context: DataContext;
  readonly sessions: SessionRpc;
  readonly store: StateStore;
  readonly queue: RunQueue;
  readonly saved: Saved;
  readonly partition: number;
  readonly epoch: number;
  /** Stops the scheduler. */
  readonly signal: AbortSignal;
  /** Called when a core has thrown, so that its state cannot be trusted. It must abort `signal`. */
  readonly halted: (error: unknown) => void;
  readonly warn: (message: string, fields: LogFields & { readonly name: string }) => void;
}

/** The wall clock can jump, so it is polled while a job waits. */
const CHECK_INTERVAL_MS = 1_000;
/**
 * A member that declines is about to withdraw its declaration, or to learn that its session has
 * ended.
 */
const DECLINED_PAUSE_MS = 20;
/** In place of what a run threw. */
const ERROR_NOT_STORED = "…";

/** Drives the cores of one partition, for one leadership. */
export class Scheduler implements RunSource {
  readonly #options: SchedulerOptions;
  readonly #locks: Locks;
  readonly #singletons: Singletons;
  readonly #runs: Runs;
  readonly #claims: Claims;
  readonly #clients: ClientSequences;
  readonly #timer: DeadlineTimer;
  readonly #startedMs: number;
  /** Ends the long poll of a client's ticket, by its key. */
  readonly #polls = new Map<string, () => void>();
  /** The commit of the latest `revoke`. */
  #revoked: Promise<boolean> | true = true;
  #isHalted = false;
  /** The latest assignments, while they have new jobs that wait for room. */
  #deferred: Assignments | undefined;

  constructor(options: SchedulerOptions) {
    const { context: { clock, local }, saved, epoch, signal, isStaying, queue } = this.#options =
      options;
    this.#startedMs = clock.now();
    // With etcd or PostgreSQL, a member can keep its lease while no other member reaches it.
    const canAskHolders = backendOf(options.context.coordination)!.servers === undefined;
    this.#locks = new Locks(saved, { epoch, canAskHolders });
    this.#singletons = new Singletons(saved, epoch, local.session);
    const memberNameOf = (number: number) => memberWithSession(options.context.state, number)?.name;
    const graceMs = () => local.failoverMs;
    const hasPlace = () => queue.isClear;
    this.#runs = new Runs(saved, { epoch, graceMs, scheduleOf, isStaying, hasPlace, memberNameOf });
    this.#claims = new Claims(saved, clock.now());
    this.#clients = new ClientSequences(saved, clock.now());
    this.#timer = new DeadlineTimer({ clock, expired: () => this.#tick(), fired: () => {} });
    queue.sources.add(this);
    signal.addEventListener("abort", () => {
      queue.sources.delete(this);
      queue.update();
      this.#timer.cancel();
      for (const wake of this.#polls.values()) wake();
    });
    const { schedulers } = jobMetricsOf(options.context);
    const progress = () => this.#runs.progress(this.#wallMs);
    schedulers.add(progress);
    signal.addEventListener("abort", () => schedulers.delete(progress));
    this.#stepLocks({ type: "begin" });
    for (const session of this.#locks.unreported) {
      this.#recoverLocks(session).catch(this.#options.context.fail);
    }
    for (const core of [this.#singletons, this.#runs]) {
      this.#perform(() => core.step({ type: "begin" }, this.#wallMs));
    }
  }

  get jobs(): readonly JobStatus[] {
    return this.#runs.list(this.#wallMs);
  }

  get clientTickets(): Locks["clientTickets"] {
    return this.#locks.clientTickets;
  }

  get running(): number {
    return this.#runs.running;
  }

  get waitingSinceMs(): number {
    return this.#runs.waitingSinceMs;
  }

  startNext(): void {
    this.#stepRuns({ type: "place" });
    this.#arm();
  }

  /** Applies new assignments. */
  assign(assignments: Assignments): void {
    const { store, warn } = this.#options;
    const { singletons } = assignments;
    const jobs = new Map(assignments.jobs);
    for (const name of store.isFull ? jobs.keys() : []) {
      if (this.#runs.has(name)) continue;
      jobs.delete(name);
      warn("a new job waits, as a member is full: delete data, or add members", { name });
    }
    this.#deferred = jobs.size < assignments.jobs.size ? assignments : undefined;
    this.#perform(() => this.#singletons.step({ type: "assigned", sessions: singletons }));
    this.#stepRuns({ type: "assigned", jobs });
    this.#arm();
  }

  /** Responds once all state that the response depends on is committed. `null` means retry. */
  async handle(request: LeaderRequest): Promise<unknown> {
    const { store, signal } = this.#options;
    if (signal.aborted) return null;
    const response = request.type === "acquire"
      ? await this.#acquire(request)
      : this.#decide(request);
    return await store.committed() && !this.#isHalted ? response : null;
  }

  #decide(request: Exclude<LeaderRequest, { readonly type: "acquire" }>): unknown {
    const { store, context } = this.#options;
    switch (request.type) {
      case "stats":
        return this.#runs.stats(request.name);
      case "run": {
        this.#stepRuns(request);
        const outcome = this.#runs.manualRun(request.name, request.by);
        // Members declare their jobs to each new leader.
        const mayBeDeclared = context.clock.now() - this.#startedMs < context.local.leaseMs;
        return outcome === "undeclared" && mayBeDeclared ? null : outcome;
      }
      case "reliesOn":
        return this.#runs.reliesOn(request.session, request.name);
      case "isBlocked":
        return this.#isBlocked(request);
      case "renew":
        if (this.#locks.tokenOf(request) !== request.token) return "lost";
        this.#stepLocks(request);
        return "done";
      case "release":
        this.#record(request.order);
        this.#stepLocks({ ...request, type: "cancel" });
        this.#arm();
        return "done";
      case "claim":
        if (store.isFull) return "full";
        this.#perform(() => this.#claims.step(request, context.clock.now()));
        this.#arm();
        return this.#claims.holder(request.name) === request.by;
      case "wishes": {
        const { session, waits, cancels } = request;
        for (const id of cancels) this.#stepLocks({ type: "cancel", session, id });
        if (store.isFull) return "full";
        const { deadline } = this.#locks;
        for (const [id, name] of waits) {
          this.#stepLocks({ type: "wait", session, id, name, inline: true });
        }
        if (this.#locks.deadline < deadline) this.#arm();
        return waits.map(([id]) => this.#locks.grantedToken({ session, id }) ?? null);
      }
    }
  }

  /** A ticket that is `taken` stays until its client releases it, as this may be a late copy of a request that succeeded. */
  async #acquire(
    { name, session, id, leaseMs, waitMs, ifAvailable, order }: LeaseRequest & {
      readonly type: "acquire";
    },
  ): Promise<LeaseResponse | null> {
    const { context: { clock, local }, store, signal } = this.#options;
    const locks = this.#locks, ticket = { session, id };
    if (locks.tokenOf(ticket) === undefined) {
      if (order !== undefined && this.#clients.isLate(order)) return "late";
      if (store.isFull) return "full";
      if (locks.leasedTickets >= MAX_LEASED_TICKETS) return "overloaded";
      this.#record(order);
    }
    this.#stepLocks({ type: "wait", ...ticket, name, inline: false, leaseMs });
    this.#arm();
    if (ifAvailable && await this.#isBlocked(ticket)) return "taken";
    if (locks.grantedToken(ticket) === undefined && !signal.aborted) {
      const key = keyOf(ticket), { promise, resolve } = Promise.withResolvers<void>();
      this.#polls.get(key)?.();
      this.#polls.set(key, resolve);
      // A request to a leader times out after one of the member's leases.
      await within(clock, Math.min(waitMs, local.timing.attemptMs), promise);
      if (this.#polls.get(key) === resolve) this.#polls.delete(key);
    }
    // A stopped scheduler no longer saves what it decides.
    return signal.aborted ? null : locks.grantedToken(ticket) ?? "queued";
  }

  /** Polls the holder, whose release may not have been reported yet. An unreachable holder blocks until its lease expires. */
  async #isBlocked(ticket: TicketId): Promise<true | null> {
    const { context, sessions, store, partition, signal } = this.#options;
    while (!signal.aborted) {
      const holder = this.#locks.blockerOf(ticket);
      if (holder === undefined || !await store.committed()) break;
      if (holder.leaseMs !== undefined) {
        if (this.#locks.blockerOf(ticket) === holder) return true;
        continue;
      }
      const polled = sessions.send<Reply>(holder.session, {
        type: "poll",
        partition,
        grant: holder,
      });
      const reply = await within(context.clock, context.local.timing.responseMs, polled) ??
        { outcome: sessions.hasEnded(holder.session) ? "lost" : "busy" };
      if (this.#locks.blockerOf(ticket) !== holder) continue; // the release came in an update
      if (reply.outcome === "busy") return true;
      this.#replied(holder, reply);
    }
    return null;
  }

  async #recoverLocks(session: number): Promise<void> {
    const held = await heldLocksOf(session, this.#options);
    if (held === undefined) return;
    this.#stepLocks({ type: "reported", session, held });
    this.#arm();
  }

  #record(order: LeaseRequest["order"]): void {
    if (order === undefined) return;
    this.#perform(() => this.#clients.record(order, this.#options.context.clock.now()));
  }

  #stepLocks(input: LocksInput): void {
    this.#perform(() => this.#locks.step(input, this.#options.context.clock.now()));
  }

  #stepRuns(input: RunsInput): void {
    this.#perform(() => this.#runs.step(input, this.#wallMs));
    this.#options.queue.update();
  }

  get #wallMs(): number {
    return Math.floor(this.#options.context.wallMs());
  }

  #tick(): void {
    if (this.#deferred && !this.#options.store.isFull) this.assign(this.#deferred);
    this.#stepRuns({ type: "time" });
    this.#stepLocks({ type: "time", isFull: this.#options.store.isFull });
    this.#perform(() => this.#claims.step({ type: "time" }, this.#options.context.clock.now()));
    this.#perform(() => this.#clients.expire(this.#options.context.clock.now()));
    this.#arm();
  }

  #arm(): void {
    const { context, signal } = this.#options;
    if (signal.aborted) return;
    const retryMs = this.#deferred ? CHECK_INTERVAL_MS : Infinity;
    const leftMs = Math.min(this.#runs.deadline - this.#wallMs, retryMs);
    const checkMs = leftMs === Infinity
      ? leftMs
      : context.clock.now() + Math.min(CHECK_INTERVAL_MS, leftMs);
    this.#timer.arm(
      Math.min(checkMs, this.#claims.deadline, this.#locks.deadline, this.#clients.deadline),
    );
  }

  #perform(step: () => readonly Effect[]): void {
    const { store, warn, signal, halted } = this.#options;
    let effects: readonly Effect[];
    try {
      effects = step();
    } catch (error) {
      this.#isHalted = true;
      return halted(error);
    }
    if (signal.aborted) return;
    for (const effect of effects) {
      if (effect.type === "save") store.save(effect.key, effect.value);
      else if (effect.type === "deleteLazily") store.deleteLazily(effect.key);
      else if (effect.type === "warn") warn(effect.message, { name: effect.name });
      else if (effect.type === "revoke") {
        store.save(effect.key, undefined);
        this.#revoked = store.committed(effect.key);
        this.#polls.get(effect.key)?.();
      } else if (effect.grant.kind === "lock" && effect.grant.leaseMs !== undefined) {
        this.#polls.get(keyOf(effect.grant))?.();
      } else this.#offer(effect.grant, effect.after).catch(this.#options.context.fail);
    }
  }

  async #offer(grant: AnyGrant, after: string): Promise<void> {
    const { context, sessions, store, partition, signal } = this.#options;
    const revoked = this.#revoked;
    if (!await store.committed(after) || (revoked !== true && !await revoked)) return;
    for (let failures = 0; !signal.aborted; failures++) {
      const reply = await sessions.send<Reply>(grant.session, {
        type: "offer",
        partition,
        grant,
      });
      if (reply?.outcome === "declined") {
        await pauseAtMost(context.clock, DECLINED_PAUSE_MS, signal);
      }
      if (reply !== null) return this.#replied(grant, reply);
      if (sessions.hasEnded(grant.session)) return this.#replied(grant, { outcome: "lost" });
      await pauseAtMost(context.clock, backoffMs(failures), signal);
    }
  }

  #replied(grant: AnyGrant, reply: Reply): void {
    const input = { ...reply, type: "replied" } as const;
    if (grant.kind === "lock") return this.#stepLocks({ ...input, grant });
    if (grant.kind === "duty") {
      return this.#perform(() => this.#singletons.step({ ...input, grant }));
    }
    const cut = reply.error !== undefined && this.#options.store.isFull &&
      { error: ERROR_NOT_STORED };
    this.#stepRuns({ ...input, ...cut, grant });
    this.#arm();
  }
}
