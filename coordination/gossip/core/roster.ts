import { type Facts, type Layout, readFacts } from "./announcement.ts";
import type { Known } from "./state.ts";

/** A member as the gossip layer reports it. */
export interface Heard {
  readonly name: string;
  /** Whether the failure detector considers it down. */
  readonly down: boolean;
  /** Its encoded announcement, if it has made one. */
  readonly text: string | undefined;
}

/** What is remembered of a member. */
interface Remembered {
  readonly facts: Facts;
  /** Since when it is unreachable, if it is. */
  readonly silentMs: number | undefined;
  readonly offlineMs: number | undefined;
}

/** One member's view of the membership. */
export class Roster {
  readonly #evictAfterMs: number;
  #records = new Map<string, Remembered>();
  /** Members that are ignored because their partitioning differs. */
  strangers: readonly string[] = [];

  /** @param evictAfterMs How long an unreachable member stays. */
  constructor(evictAfterMs: number) {
    this.#evictAfterMs = evictAfterMs;
  }

  /** When the next eviction is due, or `Infinity`. */
  deadline(nowMs: number): number {
    const ends = [...this.#records.values()].map(({ silentMs = Infinity }) =>
      silentMs + this.#evictAfterMs
    );
    return Math.min(Infinity, ...ends.filter((ms) => ms > nowMs));
  }

  /**
   * Returns the current members.
   *
   * @param all Peers that have not left, sorted by name.
   * @param nowMs Monotonic.
   */
  update(all: readonly Heard[], layout: Layout, nowMs: number): readonly Known[] {
    const records = new Map<string, Remembered>();
    const strangers: string[] = [];
    const members = all.flatMap(({ name, down, text }): readonly Known[] => {
      const before = this.#records.get(name);
      const said = readFacts(text);
      const facts = said ?? before?.facts;
      if (facts === undefined) return [];
      if (facts.partitions !== layout.partitions || facts.hash !== layout.hash) {
        strangers.push(name);
        return [];
      }
      const live = said !== undefined && !down; // a new incarnation has no announcement at first
      const since = before?.silentMs;
      const offlineMs = since === undefined ? before?.offlineMs : nowMs - since;
      const silentMs = live ? undefined : since ?? nowMs;
      records.set(name, { facts, silentMs, offlineMs });
      if (silentMs === undefined) return [{ name, live, facts, offlineMs }];
      return nowMs - silentMs < this.#evictAfterMs ? [{ name, live, facts }] : [];
    });
    this.#records = records;
    this.strangers = strangers;
    return members;
  }
}
