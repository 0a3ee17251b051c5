/**
 * This member's partition leaderships: their lifetime, their tasks and their handoff.
 *
 * @module
 */
import { microtask } from "../../kit/scheduling/microtask.ts";
import { callbackAbortController } from "./callback_signal.ts";
import { detached } from "../../kit/context.ts";
import type { Clock } from "../../kit/clock.ts";
import type { Faults } from "../../kit/faults.ts";
import type { Logger } from "../../kit/logger.ts";
import { memberOf, type State } from "./core/state.ts";
import { changedPartitions } from "./core/replicas/changed_partitions.ts";
import { runStep } from "../../kit/faults.ts";

/** Exclusive ownership of a leadership, lock or singleton. */
export interface Held {
  /**
   * Fencing token, larger than every previous owner's. Pass it to external systems and have them
   * reject smaller ones.
   */
  readonly token: number;
  /** Aborts before another owner can take over. */
  readonly signal: AbortSignal;
}

/** A lock that is held. Frozen. */
export interface HeldLock extends Held {
  /**
   * Aborts when the holder should finish and release the lock: at a member's SIGTERM or SIGINT, or at
   * `close()`. It has aborted already if the lock was granted after that. Only `signal` says whether
   * the lock is lost.
   */
  readonly closing: AbortSignal;
}

/** A task that runs under a leadership until its signal aborts. */
export type LeaderWork = (partition: number, held: Held) => unknown;

/** In a shutdown, the tasks of a leadership stop in this order, so that each tier can use the later ones. */
export type Tier = "application" | "objects" | "services";

/** Options of {@link Leaderships}. */
export interface LeadershipsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly fail: Faults["fail"];
  readonly drainTimeoutMs: number;
  /** The local session, while its lease is valid. */
  readonly session: () => number | undefined;
  /** When the lease expires unless renewed. */
  readonly untilMs: () => number;
  readonly isShuttingDown: () => boolean;
  /** With the application on another thread: resolves once it has seen all aborts. */
  readonly caughtUp?: (() => Promise<void>) | undefined;
  /** Commits the release of leaderships. */
  readonly release: (epochs: readonly (readonly [partition: number, epoch: number])[]) => void;
}

/** One tier of a leadership. */
interface Scope {
  readonly held: Held;
  readonly abort: AbortController;
  /** Its running tasks. */
  readonly tasks: Set<Promise<void>>;
}

interface Leadership {
  readonly epoch: number;
  /** Created on first use. */
  readonly scopes: Partial<Record<Tier, Scope>>;
  /** Set while a requested handoff waits for {@link Leaderships.prepareHandoff}. */
  preparing?: Promise<void> | undefined;
  /** Whether a handoff must skip that wait. */
  isUrgent?: boolean;
  /** Set while its tiers stop one after another. */
  cancelWindDown?: () => void;
}

const END_MESSAGE = "Another member leads this partition, or will";

/** The leaderships of one member. */
export class Leaderships {
  /** Delays a voluntary handoff for a bounded time, in which all tiers keep working. */
  prepareHandoff: ((partition: number) => void | Promise<void>) | undefined;
  /** Reports that a handoff was cancelled while {@link prepareHandoff} delayed it. */
  cancelHandoff: ((partition: number) => void | Promise<void>) | undefined;
  readonly #options: LeadershipsOptions;
  readonly #led = new Map<number, Leadership>();
  /** Tokens that were given up and whose release is not committed yet. */
  readonly #givenUp = new Map<number, { readonly epoch: number; requested: boolean }>();
  /** Tasks that are still running after their leadership ended. */
  readonly #ending = new Map<number, Promise<unknown>>();
  readonly #work = new Map<LeaderWork, Tier>();
  readonly #stoppedTiers = new Set<Tier>();
  readonly #counts: number[] = [];
  #state: State | undefined;
  /** The local session at the last update. */
  #session: number | undefined;
  #cancel: () => void = () => {};

  constructor(options: LeadershipsOptions) {
    this.#options = options;
  }

  /** The number of partitions led. */
  get size(): number {
    return this.#led.size;
  }

  /** Whether a leadership has begun and was not given up. Unlike {@link of}, it ignores the lease. */
  has(partition: number): boolean {
    return this.#led.has(partition);
  }

  /** The leadership of a partition, if it is held and the lease is valid now. */
  of(partition: number, tier: Tier = "services"): Held | undefined {
    const leadership = this.#led.get(partition);
    if (leadership === undefined || this.#options.session() === undefined) return undefined;
    const { held } = this.#scope(partition, leadership, tier);
    return held.signal.aborted ? undefined : held;
  }

  /** The epoch under which this member may write, also while tasks drain during a handoff. */
  epochOf(partition: number): number | undefined {
    return this.#state && this.#epochIn(this.#options.session(), partition);
  }

  /** {@link epochOf} for many partitions at one instant. It checks the lease only once, which reads two clocks. */
  currentEpochs(): (partition: number) => number | undefined {
    const session = this.#options.session();
    return (partition) => this.#epochIn(session, partition);
  }

  #epochIn(session: number | undefined, partition: number): number | undefined {
    const leader = this.#state?.partitions[partition]?.leader;
    if (leader === undefined || leader.session !== session) return undefined;
    const isOwn = this.#led.has(partition) || this.#givenUp.get(partition)?.requested === false;
    return isOwn ? leader.epoch : undefined;
  }

  /**
   * How many leader epochs of a partition this member has seen. Unlike watchers, it skips no state.
   */
  countOf(partition: number): number {
    return this.#counts[partition] ?? 0;
  }

  /**
   * Runs a task under every current and future leadership. Returns a function that unregisters it.
   */
  add(work: LeaderWork, tier: Tier = "services"): () => void {
    this.#work.set(work, tier);
    for (const [partition, leadership] of this.#led) this.#begin(partition, leadership, work);
    return () => this.#work.delete(work);
  }

  /** Applies a change of the state or of the lease. */
  update(state: State): void {
    const former = this.#state?.partitions;
    this.#state = state;
    const session = this.#options.session();
    const isSameSession = session === this.#session;
    this.#session = session;
    changedPartitions(isSameSession ? former : undefined, state.partitions).forEach((partition) => {
      const { leader, nextLeader } = state.partitions[partition]!;
      if (leader !== undefined && leader.epoch !== former?.[partition]?.leader?.epoch) {
        this.#counts[partition] = this.countOf(partition) + 1;
      }
      const own = leader !== undefined && leader.session === session ? leader.epoch : undefined;
      const before = this.#led.get(partition);
      if (before !== undefined && before.epoch !== own) this.#end(partition, before);
      const given = this.#givenUp.get(partition);
      if (given !== undefined && given.epoch !== leader?.epoch) this.#givenUp.delete(partition);
      if (own === undefined || given?.epoch === own) return;
      if (nextLeader !== undefined) this.#requestHandoff(partition, own);
      else if (!this.#led.has(partition)) this.#hold(partition, own);
      else this.#cancelPreparing(partition, before!);
    });
    this.#watch();
  }

  /** Stops leading a partition at once, before a command that takes it from this member. */
  abandon(partition: number): void {
    const leadership = this.#led.get(partition);
    if (leadership === undefined) return;
    this.#givenUp.set(partition, { epoch: leadership.epoch, requested: true });
    this.#end(partition, leadership);
  }

  /** Releases a leadership, so that the partition gets a new epoch. */
  resign(partition: number): void {
    const leadership = this.#led.get(partition);
    if (leadership !== undefined) this.#giveUp(partition, leadership.epoch);
  }

  /** Lets nothing delay the handoff of a partition that this member cannot serve. */
  markUrgent(partition: number): void {
    const leadership = this.#led.get(partition);
    if (leadership === undefined) return;
    leadership.isUrgent = true;
    if (leadership.preparing === undefined) return;
    // The caller is in the middle of a step, which must not run the listeners of signals.
    this.#handOffAfter(partition, leadership, Promise.resolve());
  }

  /** Gives up all leaderships for shutdown. */
  releaseAll(): void {
    for (const [partition, { epoch }] of [...this.#led]) this.#giveUp(partition, epoch);
  }

  /** Aborts one tier of all current and future leaderships, for shutdown. */
  stop(tier: Tier): void {
    this.#stoppedTiers.add(tier);
    for (const { scopes } of this.#led.values()) scopes[tier]?.abort.abort(new Error(END_MESSAGE));
  }

  /** Whether a current leadership has a running task in a tier. */
  isRunning(tier: Tier): boolean {
    return this.#led.values().some(({ scopes }) => scopes[tier]?.tasks.size);
  }

  #hold(partition: number, epoch: number): void {
    const leadership = { epoch, scopes: {} };
    this.#led.set(partition, leadership);
    for (const work of this.#work.keys()) this.#begin(partition, leadership, work);
  }

  #scope(partition: number, { epoch, scopes }: Leadership, tier: Tier): Scope {
    if (scopes[tier] !== undefined) return scopes[tier];
    const abort = callbackAbortController(this.#options.logger, partition);
    if (this.#stoppedTiers.has(tier)) abort.abort(new Error(END_MESSAGE));
    const held = Object.freeze({ token: epoch, signal: abort.signal });
    return scopes[tier] = { held, abort, tasks: new Set() };
  }

  /** Starts a task once the previous leadership's tasks have ended. */
  #begin(partition: number, leadership: Leadership, work: LeaderWork): void {
    const { held, tasks } = this.#scope(partition, leadership, this.#work.get(work)!);
    const run = async () => {
      await this.#ending.get(partition);
      if (!held.signal.aborted) await work(partition, held);
    };
    const running = detached(run).catch((error) => {
      this.#options.logger.error("leaderElected failed", { partition, error });
    }).finally(() => tasks.delete(running));
    tasks.add(running);
  }

  #end(partition: number, { scopes, cancelWindDown }: Leadership): void {
    this.#led.delete(partition);
    cancelWindDown?.();
    const reason = new Error(END_MESSAGE);
    for (const { abort } of Object.values(scopes)) abort.abort(reason);
    const tasks = Object.values(scopes).flatMap(({ tasks }) => [...tasks]);
    if (tasks.length === 0) return;
    const before = this.#ending.get(partition);
    const ending = Promise.all([before, ...tasks]).then(() => {
      if (this.#ending.get(partition) === ending) this.#ending.delete(partition);
    });
    this.#ending.set(partition, ending);
  }

  #requestHandoff(partition: number, epoch: number): void {
    const leadership = this.#led.get(partition);
    if (leadership === undefined || !this.#isVoluntary(partition, leadership)) {
      return this.#handOff(partition, epoch);
    }
    if (leadership.preparing !== undefined || leadership.cancelWindDown !== undefined) return;
    const preparing = this.#prepare(partition);
    if (preparing === undefined) this.#handOff(partition, epoch);
    else this.#handOffAfter(partition, leadership, preparing);
  }

  #isVoluntary(partition: number, { isUrgent }: Leadership): boolean {
    const state = this.#state!;
    const own = memberOf(state, state.partitions[partition]!.leader!.member);
    return !isUrgent && own?.disk !== "fails" && own?.quarantine === undefined;
  }

  /** The call rejects if the application's thread has ended, which leaves nothing to wait for. */
  #prepare(partition: number): Promise<void> | undefined {
    return this.prepareHandoff?.(partition)?.catch(() => {});
  }

  /** A handoff whose tiers have begun to stop goes on. */
  #cancelPreparing(partition: number, leadership: Leadership): void {
    if (leadership.preparing === undefined || leadership.cancelWindDown !== undefined) return;
    leadership.preparing = undefined;
    this.cancelHandoff?.(partition)?.catch(() => {});
  }

  #handOffAfter(partition: number, leadership: Leadership, preparing: Promise<void>): void {
    leadership.preparing = preparing;
    preparing.then(() => {
      if (this.#led.get(partition) !== leadership || leadership.preparing !== preparing) return;
      this.#handOff(partition, leadership.epoch);
    }).catch(this.#options.fail);
  }

  #handOff(partition: number, epoch: number): void {
    const leadership = this.#led.get(partition);
    // Locks must be served while an application on another thread is blocked.
    const isGradual = this.#options.isShuttingDown() || this.#options.caughtUp !== undefined;
    if (leadership === undefined || !isGradual) this.#giveUp(partition, epoch);
    else if (leadership.cancelWindDown === undefined) {
      this.#windDown(partition, leadership).catch(this.#options.fail);
    }
  }

  /** Stops the tiers one after another, then gives the leadership up. */
  async #windDown(partition: number, leadership: Leadership): Promise<void> {
    leadership.cancelWindDown = this.#afterDrainTimeout(() => {
      for (const { tasks } of Object.values(leadership.scopes)) tasks.clear();
      this.#giveUp(partition, leadership.epoch);
    });
    for (const tier of ["application", "objects"] as const) {
      const { abort, tasks } = this.#scope(partition, leadership, tier);
      abort.abort(new Error(END_MESSAGE));
      if (tasks.size === 0) continue;
      await Promise.all(tasks);
      if (tier === "objects" || this.#led.get(partition) !== leadership) continue;
      // Objects have served while the application's tasks ended, so handlers may be running again.
      const preparing = this.#options.isShuttingDown() &&
        this.#isVoluntary(partition, leadership) &&
        this.#prepare(partition);
      if (preparing) await preparing;
    }
    if (this.#led.get(partition) === leadership) this.#giveUp(partition, leadership.epoch);
  }

  /** Stops leading, waits for the tasks to drain, and releases the leadership. */
  #giveUp(partition: number, epoch: number): void {
    this.#givenUp.set(partition, { epoch, requested: false });
    const leadership = this.#led.get(partition);
    if (leadership !== undefined) this.#end(partition, leadership);
    const ending = this.#ending.get(partition);
    if (ending === undefined) {
      this.#releaseSoon();
      return;
    }
    const release = () => {
      cancel();
      this.#ending.delete(partition);
      this.#releaseSoon();
    };
    const cancel = this.#afterDrainTimeout(release);
    ending.then(release).catch(this.#options.fail);
  }

  /** Work that ignores its signal is abandoned, but not work that a blocked thread has yet to abort. */
  #afterDrainTimeout(act: () => void): () => void {
    const { clock, drainTimeoutMs, caughtUp } = this.#options;
    if (caughtUp === undefined) return clock.setTimer(drainTimeoutMs, act);
    let isCancelled = false;
    const cancel = clock.setTimer(
      drainTimeoutMs,
      () => caughtUp().then(() => isCancelled || act()).catch(this.#options.fail),
    );
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  #releasing = false;

  /** Batches the releases of one turn into one command. */
  #releaseSoon(): void {
    if (this.#releasing) return;
    this.#releasing = true;
    microtask(() => runStep(() => this.#release(), this.#options.fail));
  }

  #release(): void {
    this.#releasing = false;
    const epochs: [number, number][] = [];
    for (const [partition, given] of this.#givenUp) {
      if (given.requested || this.#ending.has(partition)) continue;
      given.requested = true;
      epochs.push([partition, given.epoch]);
    }
    if (epochs.length > 0) this.#options.release(epochs);
  }

  /** Ends all leaderships when the lease expires. */
  #watch(): void {
    const { clock, untilMs } = this.#options;
    this.#cancel();
    if (this.#led.size === 0) return;
    this.#cancel = clock.setTimer(Math.max(0, untilMs() - clock.now()), () => {
      if (this.#state !== undefined) this.update(this.#state);
    });
  }

  /** Ends all leaderships without draining. */
  close(): void {
    this.#cancel();
    for (const [partition, leadership] of [...this.#led]) this.#end(partition, leadership);
  }
}
