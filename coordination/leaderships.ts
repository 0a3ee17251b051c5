/**
 * What this member leads: for how long, who works under it, and how it is handed on.
 *
 * @module
 */
import { callbackAbortController } from "./callback_signal.ts";
import { detached } from "../kit/context.ts";
import type { Clock } from "../kit/clock.ts";
import type { Logger } from "../kit/logger.ts";
import type { State } from "./core/state.ts";

/** What one holder has at a time: a leadership, a lock, a duty. */
export interface Held {
  /** Larger than that of every holder before. Give it to outside systems, and have them refuse smaller ones. */
  readonly token: number;
  /** Aborts before anybody else can hold it. */
  readonly signal: AbortSignal;
}

/** Works under a leadership until its signal aborts. */
export type LeaderWork = (partition: number, held: Held) => unknown;

/** Options of {@link Leaderships}. */
export interface LeadershipsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly drainTimeoutMs: number;
  /** The own session, if it lives for certain. */
  readonly session: () => number | undefined;
  /** Until when it does, if nothing renews it. */
  readonly untilMs: () => number;
  /** Has leaderships given up for good. */
  readonly release: (tokens: readonly (readonly [partition: number, token: number])[]) => void;
}

interface Leadership {
  readonly held: Held;
  readonly abort: AbortController;
  /** What works under it. */
  readonly works: Set<Promise<void>>;
}

/** The leaderships of one member. */
export class Leaderships {
  readonly #options: LeadershipsOptions;
  readonly #led = new Map<number, Leadership>();
  /** Tokens that were given up, and are to be released until that is committed. */
  readonly #givenUp = new Map<number, { readonly token: number; asked: boolean }>();
  /** What still works under a leadership that is over. */
  readonly #ending = new Map<number, Promise<unknown>>();
  readonly #work = new Set<LeaderWork>();
  readonly #counts: number[] = [];
  #state: State | undefined;
  /** The own session at the last update. */
  #session: number | undefined;
  #cancel: () => void = () => {};
  /** Whether everything was given up, as the member ends. */
  isEnding: boolean = false;

  constructor(options: LeadershipsOptions) {
    this.#options = options;
  }

  /** How many there are. */
  get size(): number {
    return this.#led.size;
  }

  /** The leadership of a partition, if it is held now. Looks at the clock. */
  of(partition: number): Held | undefined {
    const leadership = this.#led.get(partition);
    return leadership !== undefined && this.#options.session() !== undefined
      ? leadership.held
      : undefined;
  }

  /** The token under which this member may write now: also while what works under a leadership that was asked back comes to its end. */
  tokenOf(partition: number): number | undefined {
    const leader = this.#state?.partitions[partition]?.leader;
    if (leader === undefined || leader.session !== this.#options.session()) return undefined;
    const isOwn = this.#led.has(partition) || this.#givenUp.get(partition)?.asked === false;
    return isOwn ? leader.token : undefined;
  }

  /** How many leaderships of a partition this member has seen, of any member. Watchers skip tables; this does not. */
  countOf(partition: number): number {
    return this.#counts[partition] ?? 0;
  }

  /** Adds work for every leadership: those that are held already, and all that come. Returns what takes it back. */
  add(work: LeaderWork): () => void {
    this.#work.add(work);
    for (const [partition, leadership] of this.#led) this.#begin(partition, leadership, work);
    return () => this.#work.delete(work);
  }

  /** Takes a new state, or another belief in the own session. */
  update(state: State): void {
    const former = this.#state?.partitions;
    this.#state = state;
    const session = this.#options.session();
    const isSameBelief = session === this.#session;
    this.#session = session;
    state.partitions.forEach((record, partition) => {
      if (isSameBelief && record === former?.[partition]) return;
      const { leader, next } = record;
      if (leader !== undefined && leader.token !== former?.[partition]?.leader?.token) {
        this.#counts[partition] = this.countOf(partition) + 1;
      }
      const own = leader !== undefined && leader.session === session ? leader.token : undefined;
      const before = this.#led.get(partition);
      if (before !== undefined && before.held.token !== own) this.#end(partition, before);
      const given = this.#givenUp.get(partition);
      if (given !== undefined && given.token !== leader?.token) this.#givenUp.delete(partition);
      if (own === undefined || given?.token === own) return;
      if (next !== undefined) this.#giveUp(partition, own);
      else if (!this.#led.has(partition)) this.#hold(partition, own);
    });
    this.#watch();
  }

  /** Gives everything up, for good: the member ends. */
  releaseAll(): void {
    this.isEnding = true;
    for (const [partition, { held }] of [...this.#led]) this.#giveUp(partition, held.token);
  }

  #hold(partition: number, token: number): void {
    const abort = callbackAbortController(this.#options.logger, partition);
    const held = Object.freeze({ token, signal: abort.signal });
    const leadership = { held, abort, works: new Set<Promise<void>>() };
    this.#led.set(partition, leadership);
    for (const work of this.#work) this.#begin(partition, leadership, work);
  }

  /** Begins some work once what worked here before has ended. */
  #begin(partition: number, { held, works }: Leadership, work: LeaderWork): void {
    const run = async () => {
      await this.#ending.get(partition);
      if (!held.signal.aborted) await work(partition, held);
    };
    const running = detached(run).catch((error) => {
      this.#options.logger.error("leaderElected failed", { partition, error });
    }).finally(() => works.delete(running));
    works.add(running);
  }

  #end(partition: number, { abort, works }: Leadership): void {
    this.#led.delete(partition);
    abort.abort(new Error("Another member leads this partition, or will"));
    if (works.size === 0) return;
    const before = this.#ending.get(partition);
    const ending = Promise.all([before, ...works]).then(() => {
      if (this.#ending.get(partition) === ending) this.#ending.delete(partition);
    });
    this.#ending.set(partition, ending);
  }

  /** Stops leading, waits for what works under it, and releases it. */
  #giveUp(partition: number, token: number): void {
    this.#givenUp.set(partition, { token, asked: false });
    const leadership = this.#led.get(partition);
    if (leadership !== undefined) this.#end(partition, leadership);
    const ending = this.#ending.get(partition);
    if (ending === undefined) {
      this.#releaseSoon();
      return;
    }
    const { clock, drainTimeoutMs } = this.#options;
    const release = () => {
      cancel();
      this.#ending.delete(partition);
      this.#releaseSoon();
    };
    const cancel = clock.setTimer(drainTimeoutMs, release);
    void ending.then(release);
  }

  #releasing = false;

  /** What is given up in one turn is released by one command. */
  #releaseSoon(): void {
    if (this.#releasing) return;
    this.#releasing = true;
    queueMicrotask(() => {
      this.#releasing = false;
      const tokens: [number, number][] = [];
      for (const [partition, given] of this.#givenUp) {
        if (given.asked || this.#ending.has(partition)) continue;
        given.asked = true;
        tokens.push([partition, given.token]);
      }
      if (tokens.length > 0) this.#options.release(tokens);
    });
  }

  /** Ends everything before the belief in the session does. */
  #watch(): void {
    const { clock, untilMs } = this.#options;
    this.#cancel();
    if (this.#led.size === 0) return;
    this.#cancel = clock.setTimer(Math.max(0, untilMs() - clock.now()), () => {
      if (this.#state !== undefined) this.update(this.#state);
    });
  }

  /** Ends all at once: the process does. */
  close(): void {
    this.#cancel();
    for (const [partition, leadership] of [...this.#led]) this.#end(partition, leadership);
  }
}
