import { type Backlog, suspectsOf } from "../core/commands.ts";
import { Hints } from "../core/hints.ts";
import type { WorkerHost } from "./worker_host.ts";
import { pauseAtMost } from "../../../../kit/scheduling/clock_waits.ts";

const RETRY_MS = 100;

interface Watched {
  readonly session: number;
  version: number;
  isWatching: boolean;
}

/**
 * Collects a worker's hints, by keeping a watch at each leader.
 *
 * Responses only ever add hints, and the worker deletes a hint before it claims. No order of
 * responses can therefore lose a wake-up, and an outdated hint costs only an empty claim.
 */
export class Backlogs {
  /** The partitions with suspects, in the order in which they are tried. */
  readonly suspects: Set<number> = new Set();
  readonly #host: WorkerHost;
  readonly #queue: string;
  readonly #signal: AbortSignal;
  readonly #changed: () => void;
  readonly #hints = new Hints();
  /** The members that lead partitions, by session. */
  readonly #leaders = new Map<number, Watched>();
  #sessions: readonly number[] | undefined;

  /** @param changed Called when a watch has ended, with or without hints. */
  constructor(host: WorkerHost, queue: string, signal: AbortSignal, changed: () => void) {
    this.#host = host;
    this.#queue = queue;
    this.#signal = signal;
    this.#changed = changed;
  }

  get size(): number {
    return this.#hints.size;
  }

  add(partition: number, backlog: Backlog): void {
    const suspects = suspectsOf(backlog);
    if (suspects !== undefined) this.suspects.add(partition);
    if (suspects !== "only") this.#hints.add(partition, backlog);
  }

  delete(partition: number): void {
    this.#hints.delete(partition);
  }

  restore(partition: number): void {
    this.#hints.restore(partition, this.#host.wallMs());
  }

  /** See {@link Hints.next}. */
  next(
    except: { has(partition: number): boolean },
  ): [partition: number, count: number] | undefined {
    return this.#hints.next(except);
  }

  /** Makes sure that a watch waits at each leader. */
  watch(): void {
    const { leaders } = this.#host.link;
    if (this.#sessions !== leaders) this.#setLeaders(this.#sessions = leaders);
    for (const leader of this.#leaders.values()) {
      if (!leader.isWatching) this.#watch(leader).catch(this.#host.fail);
    }
  }

  #setLeaders(sessions: readonly number[]): void {
    const leaders = this.#leaders;
    for (const session of leaders.keys()) if (!sessions.includes(session)) leaders.delete(session);
    for (const session of sessions) {
      if (!leaders.has(session)) leaders.set(session, { session, version: 0, isWatching: false });
    }
  }

  async #watch(leader: Watched): Promise<void> {
    const { clock } = this.#host;
    const { session, version } = leader;
    const request = { queue: this.#queue, session, version };
    leader.isWatching = true;
    const ready = await this.#host.link.watch(request, this.#signal);
    if (ready === null) await pauseAtMost(clock, RETRY_MS, this.#signal);
    leader.isWatching = false;
    leader.version = ready?.version ?? version;
    for (const [partition, backlog] of ready?.partitions ?? []) this.add(partition, backlog);
    this.#changed();
  }
}
