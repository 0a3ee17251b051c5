/**
 * Spreads clients again after members have arrived, as in a rolling restart. Each client ranks the
 * members at random, once, and only ever moves up its ranking. So the clients share out evenly
 * without knowing of each other, and none moves back and forth.
 *
 * @module
 */
import type { Clock } from "../../../kit/clock.ts";
import { detached } from "../../../kit/context.ts";
import { trimOldest } from "../../../kit/pure/trim_oldest.ts";
import { pauseAtMost } from "../../../kit/scheduling/clock_waits.ts";
import type { Roster } from "../../member/relay/protocol.ts";
import type { Link } from "./link.ts";

/** A new member gets this long to declare its objects. The jitter keeps clients from arriving together. */
const DELAY_MS = 3_000;
const JITTER_MS = 5_000;
const DIAL_INTERVAL_MS = 1_000;
/** A load balancer chooses the member, so finding a certain one takes some dials for each. */
const DIALS_PER_MEMBER = 3;
const MAX_DIALS = 20;
const MAX_RANKS = 1_024;

/** Options of {@link Spreader}. */
export interface SpreaderOptions {
  readonly clock: Clock;
  readonly random: () => number;
  readonly closed: AbortSignal;
  /** Returns the addresses at which to look for a better member. */
  readonly addresses: () => readonly string[];
  readonly current: () => Link | undefined;
  readonly dial: (addr: string) => Promise<Link>;
  readonly moveTo: (link: Link) => void;
}

/** Looks for a member that a session prefers to its current one, whenever a member has arrived. */
export class Spreader {
  readonly #options: SpreaderOptions;
  readonly #ranks = new Map<string, number>();
  #newestSession: number | undefined;
  #dialsLeft = 0;
  #isSearching = false;

  constructor(options: SpreaderOptions) {
    this.#options = options;
  }

  /** Takes the status of the current link. */
  observe({ roster }: Link): void {
    if (roster === undefined || roster.newestSession === this.#newestSession) return;
    const isFirst = this.#newestSession === undefined;
    this.#newestSession = roster.newestSession;
    if (isFirst) return this.#rankFirst(roster);
    this.#dialsLeft = Math.min(MAX_DIALS, DIALS_PER_MEMBER * roster.names.length);
    if (!this.#isSearching) void detached(() => this.#search());
  }

  demote({ roster }: Link): void {
    if (roster !== undefined) this.#ranks.set(roster.self, -1);
  }

  /** The first member was a random choice already, so it swaps ranks with the highest. */
  #rankFirst(roster: Roster): void {
    const best = this.#bestOf(roster), rank = this.#rankOf(best);
    this.#ranks.set(best, this.#rankOf(roster.self)).set(roster.self, rank);
  }

  #bestOf({ self, names }: Roster): string {
    return names.reduce((a, b) => this.#rankOf(b) > this.#rankOf(a) ? b : a, self);
  }

  #rankOf(name: string): number {
    const rank = this.#ranks.get(name) ?? this.#options.random();
    this.#ranks.delete(name);
    trimOldest(this.#ranks.set(name, rank), MAX_RANKS);
    return rank;
  }

  async #search(): Promise<void> {
    const { clock, random, closed, addresses, current } = this.#options;
    this.#isSearching = true;
    let untried: string[] = [];
    await pauseAtMost(clock, DELAY_MS + random() * JITTER_MS, closed);
    while (!closed.aborted && this.#dialsLeft-- > 0) {
      const link = current(), roster = link?.roster;
      if (link !== undefined && roster !== undefined) {
        if (this.#bestOf(roster) === roster.self) break;
        // The current address comes last, as only a load balancer can lead it elsewhere.
        if (untried.length === 0) {
          untried = addresses().toSorted((a, b) => +(a === link.addr) - +(b === link.addr));
        }
        if (untried.length > 0) await this.#try(untried.shift()!);
      }
      await pauseAtMost(clock, DIAL_INTERVAL_MS, closed);
    }
    this.#isSearching = false;
  }

  async #try(addr: string): Promise<void> {
    const { dial, current, moveTo } = this.#options;
    const link = await dial(addr).catch(() => undefined);
    const [from, to] = [current()?.roster, link?.roster];
    const isBetter = from !== undefined && to !== undefined && to.names.includes(to.self) &&
      this.#rankOf(to.self) > this.#rankOf(from.self);
    if (isBetter && link!.isUsable()) moveTo(link!);
    else link?.close();
  }
}
