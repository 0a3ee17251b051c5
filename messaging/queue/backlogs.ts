import { hasSessionEnded, memberOf, type State } from "../../coordination/core/state.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import type { Backlog } from "../../jobs/queue/core/commands.ts";
import { Hints } from "../../jobs/queue/core/hints.ts";
import { WATCH } from "../../jobs/queue/method.ts";
import { pauseAtMost } from "../../kit/pause.ts";

const RETRY_MS = 100;

interface Watched {
  readonly session: number;
  readonly addr: string;
  version: number;
  isWatching: boolean;
}

/**
 * A worker's hints of where tasks wait. Leaders only ever add hints, and the worker deletes one
 * before it claims, so no order of responses loses a wake-up. A stale hint costs an empty claim.
 */
export class Backlogs {
  readonly #context: MemberContext;
  readonly #queue: string;
  readonly #signal: AbortSignal;
  readonly #changed: () => void;
  readonly #hints = new Hints();
  /** The members that lead partitions, by session. */
  readonly #leaders = new Map<number, Watched>();
  #state: State | undefined;

  /** @param changed Called when a watch has ended, with or without hints. */
  constructor(context: MemberContext, queue: string, signal: AbortSignal, changed: () => void) {
    this.#context = context;
    this.#queue = queue;
    this.#signal = signal;
    this.#changed = changed;
  }

  get size(): number {
    return this.#hints.size;
  }

  add(partition: number, backlog: Backlog): void {
    this.#hints.add(partition, backlog);
  }

  delete(partition: number): void {
    this.#hints.delete(partition);
  }

  /** The partition to claim from. */
  next(
    except: { has(partition: number): boolean },
  ): [partition: number, count: number] | undefined {
    return this.#hints.next(except);
  }

  /** Makes sure that a watch waits at each leader. */
  watch(): void {
    if (this.#state !== this.#context.state) this.#findLeaders(this.#state = this.#context.state);
    for (const leader of this.#leaders.values()) if (!leader.isWatching) void this.#watch(leader);
  }

  #findLeaders(state: State): void {
    const leaders = this.#leaders;
    for (const session of leaders.keys()) {
      if (hasSessionEnded(state, session)) leaders.delete(session);
    }
    for (const { leader } of state.partitions) {
      if (leader === undefined || leaders.has(leader.session)) continue;
      const { session } = leader;
      const addr = memberOf(state, leader.member)?.addr;
      if (addr !== undefined) {
        leaders.set(session, { session, addr, version: 0, isWatching: false });
      }
    }
  }

  async #watch(leader: Watched): Promise<void> {
    const { rpc, clock } = this.#context;
    const { session, version } = leader;
    const request = { queue: this.#queue, session, version };
    leader.isWatching = true;
    const ready = await rpc.request(leader.addr, WATCH, request).catch(() => null);
    if (ready === null) await pauseAtMost(clock, RETRY_MS, this.#signal);
    leader.isWatching = false;
    leader.version = ready?.version ?? version;
    for (const [partition, backlog] of ready?.partitions ?? []) this.add(partition, backlog);
    this.#changed();
  }
}
