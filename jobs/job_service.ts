/**
 * One member's part in locks, duties and jobs: it decides for the partitions that it leads, and runs what it is given.
 *
 * @module
 */
import { setMaxListeners } from "node:events";
import { backendOf } from "../coordination/coordination.ts";
import { memberOf } from "../coordination/core/state.ts";
import type { DataContext } from "../store/partition_data.ts";
import { ClusterError } from "../coordination/errors.ts";
import { LogThrottle } from "../kit/logger.ts";
import { StoppedError } from "../kit/stopped_error.ts";
import type { ArbiterOptions } from "./scheduler.ts";
import { Arbiters } from "./schedulers.ts";
import { watchClockSkew } from "./clock_skew.ts";
import { scheduleWarnings } from "./core/cron_syntax.ts";
import type { Declaration, Plan } from "./core/declarations.ts";
import type { AnyTurn, Reply } from "./core/grant.ts";
import { Courier } from "./lock_client.ts";
import { type Hold, Holds } from "./grants.ts";
import { Line, TOPIC } from "./session_rpc.ts";
import { LockWaits } from "./lock_waits.ts";
import { backoffMs, type LeaderRequest, pause, type Question, within } from "./messages.ts";
import { Runner, type Work } from "./runner.ts";

/** Calls of one member that wait for a lock, at most. */
const MOST_WAITERS = 10_000;
const DRAIN_LOOK_MS = 10;
const WARN_EVERY_MS = 60_000;

/** The part of a member, which begins with the first call. */
export function jobServiceOf(context: DataContext): Participant {
  return context.service("jobs", () => new Participant(context));
}

/** A lock that this member has. */
export interface Lock extends Pick<Hold, "held"> {
  readonly release: () => void;
}

/** See the module. */
export class Participant {
  readonly #context: DataContext;
  readonly #line: Line;
  readonly #holds: Holds;
  readonly #runner: Runner;
  readonly #arbiters: Arbiters;
  readonly #couriers = new Map<number, Courier>();
  readonly #locks = new Map<number, Hold>();
  readonly #locksByName = new Map<string, Hold>();
  readonly #lockWaits: LockWaits;
  readonly #withdrawals = new Set<() => void>();
  readonly #closed = new AbortController();
  readonly #throttle = new LogThrottle(WARN_EVERY_MS);
  #skewWatch: Promise<void> | undefined;
  #finishing: Promise<void> | undefined;
  #lastId = 0;
  #waiters = 0;
  #isRetired = false;
  #hasCheckedPersistence = false;

  constructor(context: DataContext) {
    this.#context = context;
    setMaxListeners(0, this.#closed.signal);
    this.#line = new Line(context, (question) => this.answer(question));
    this.#holds = new Holds(context, this.#warn);
    this.#lockWaits = new LockWaits({ context, warn: this.#warn, signal: this.#closed.signal });
    this.#runner = new Runner(context, this.#holds);
    this.#arbiters = new Arbiters({
      context,
      line: this.#line,
      warn: this.#warn,
      endDuties: (partition) => this.#runner.endDuties(partition),
      finish: () => this.#finish(),
    });
    context.rpc.serve(TOPIC, (question) => this.answer(question));
    context.watchers.subscribe(() => this.#update(), () => {});
    context.drains.add(() => this.#finish());
    // Calls are stopped before the session is given up; watchers hear of the end only after that.
    context.calls.run("work", {}, (scope) => {
      scope.addEventListener("abort", () => this.#close());
      return new Promise(() => {});
    }).catch(() => this.#close());
  }

  /** Answers a member, be it this one. `null`: ask again. */
  async answer(asked: unknown): Promise<unknown> {
    const question = asked as Question;
    if (this.#closed.signal.aborted) return null;
    if (question.type === "offer") return await this.#offered(question.partition, question.turn);
    if (question.type !== "clock") return await this.#arbiters.answer(question);
    this.#watchSkew();
    return this.#context.wallMs();
  }

  /** Says that this member can run a job or a duty. @returns What takes that back. */
  declare(partition: number, declaration: Declaration, work: Work): () => void {
    if (this.#isRetired) return () => {};
    if (declaration.kind === "job") {
      this.#watchSkew();
      this.#checkPlan(declaration.name, declaration.plan);
    }
    const undo = [
      this.#courier(partition).declare(declaration),
      this.#runner.add(declaration, work),
    ];
    const withdraw = () => {
      if (this.#withdrawals.delete(withdraw)) undo.forEach((act) => act());
    };
    this.#withdrawals.add(withdraw);
    return withdraw;
  }

  /** Waits for a lock. @throws {ClusterError} `overloaded`, `noMajority`, `full`. What `signal` aborts with. */
  async lock(partition: number, name: string, signal: AbortSignal | undefined): Promise<Lock> {
    signal?.throwIfAborted();
    if (this.#isRetired) throw new StoppedError("take a lock");
    if (this.#waiters >= MOST_WAITERS) {
      const message = `Cannot take a lock as ${MOST_WAITERS} calls of this member wait: ask less`;
      throw new ClusterError("overloaded", message);
    }
    const id = ++this.#lastId;
    const courier = this.#courier(partition);
    const abort = () => courier.cancel(id, signal!.reason);
    signal?.addEventListener("abort", abort);
    this.#waiters++;
    const unwatch = this.#lockWaits.add(name, this.#locksByName.get(name));
    try {
      return await new Promise((resolve, fail) =>
        courier.wait(id, { name, fail, grant: (turn) => resolve(this.#take(partition, id, turn)) })
      );
    } finally {
      this.#waiters--;
      unwatch();
      signal?.removeEventListener("abort", abort);
    }
  }

  /** Asks whoever leads a partition. `null`: none answered within `patienceMs`, or before `signal` aborted. */
  async askLeader<T>(
    partition: number,
    request: LeaderRequest,
    { patienceMs, signal }: { readonly patienceMs: number; readonly signal: AbortSignal },
  ): Promise<T | null> {
    const context = this.#context;
    const untilMs = context.clock.now() + patienceMs;
    for (let failures = 0; !signal.aborted && context.clock.now() < untilMs; failures++) {
      const leader = context.state.partitions[partition]?.leader;
      if (leader !== undefined) {
        const question = { ...request, partition, reign: leader.token };
        const answer = await this.#line.ask<T>(leader.session, question);
        if (answer !== null && context.clock.now() < untilMs) return answer;
      }
      await pause(context, backoffMs(failures), signal);
    }
    return null;
  }

  #take(partition: number, id: number, turn: AnyTurn): Lock {
    const hold = this.#holds.take(partition, turn);
    this.#locks.set(id, hold);
    this.#locksByName.set(turn.name, hold);
    const release = () => {
      this.#locks.delete(id);
      if (this.#locksByName.get(turn.name) === hold) this.#locksByName.delete(turn.name);
      this.#holds.release(hold, "done");
    };
    return { held: hold.held, release };
  }

  #offered(partition: number, turn: AnyTurn): Promise<Reply> | Reply | null {
    if (turn.session !== this.#context.local.session) return null;
    if (turn.kind !== "lock") return this.#runner.offered(partition, turn);
    if (!this.#holds.lives(turn.session)) return null;
    this.#couriers.get(partition)?.take(turn.id)?.grant(turn);
    return this.#locks.get(turn.id)?.reply() ?? { outcome: "done" };
  }

  #courier(partition: number): Courier {
    if (!this.#couriers.has(partition)) {
      const options = { context: this.#context, ask: this.#line.ask, signal: this.#closed.signal };
      this.#couriers.set(partition, new Courier({ ...options, partition }));
    }
    return this.#couriers.get(partition)!;
  }

  readonly #warn: ArbiterOptions["warn"] = (message, fields) => {
    const heldBack = this.#throttle.pass(message + fields.name, this.#context.clock.now());
    if (heldBack !== undefined) this.#context.logger.warn(message, { ...fields, heldBack });
  };

  #checkPlan(name: string, plan: Plan): void {
    for (const message of scheduleWarnings(plan)) this.#warn(message, { name });
    if (plan.missed === "skip" || this.#hasCheckedPersistence) return;
    this.#hasCheckedPersistence = true;
    const { coordination, logger, state } = this.#context;
    const { dir, simulatedHost: place } = backendOf(coordination)!;
    if (dir !== undefined || place !== undefined || state.members.some(({ disk }) => disk)) return;
    logger.warn(
      `jobs are not persisted, so a run that is due while all members are down is lost: set 'dir' in ${coordination.name}(), or accept it with missed: "skip"`,
      { name },
    );
  }

  #watchSkew(): void {
    const { signal } = this.#closed;
    const options = { context: this.#context, line: this.#line, warn: this.#warn, signal };
    this.#skewWatch ??= watchClockSkew(options);
  }

  #update(): void {
    const { state, local } = this.#context;
    const own = memberOf(state, local.member);
    if (own?.leaving !== undefined && own.session?.number === local.session) this.#retire();
    this.#holds.update();
    this.#arbiters.update();
    this.#line.update();
    for (const courier of this.#couriers.values()) courier.update();
  }

  /** Begins nothing more. */
  #retire(): void {
    this.#isRetired = true;
    for (const withdraw of this.#withdrawals) withdraw();
    const stopped = new StoppedError("take a lock");
    for (const courier of this.#couriers.values()) courier.cancelAll(stopped);
  }

  #finish(): Promise<void> {
    return this.#finishing ??= this.#drain(this.#closed.signal);
  }

  /** Lets runs and locks come to their end, and the leaders hear of it. */
  async #drain(signal: AbortSignal): Promise<void> {
    const context = this.#context;
    const { clock, local: { leaseMs } } = context;
    this.#retire();
    while (this.#holds.size > 0 && !signal.aborted) await pause(context, DRAIN_LOOK_MS, signal);
    const untilMs = clock.now() + leaseMs;
    const released = [...this.#couriers.values()].map((courier) => courier.released());
    await within(context, leaseMs, Promise.all(released));
    while (this.#runner.hasUntold && clock.now() < untilMs && !signal.aborted) {
      await pause(context, DRAIN_LOOK_MS, signal);
    }
    await new Promise<void>((resolve) => context.defer(resolve));
    await within(context, leaseMs, this.#arbiters.saved());
  }

  #close(): void {
    this.#closed.abort();
    this.#retire();
    this.#runner.close();
    this.#holds.close(new StoppedError("go on"));
  }
}
