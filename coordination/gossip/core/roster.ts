import { type Facts, type Layout, readFacts } from "./announcement.ts";
import type { Known } from "./state.ts";

/** What gossip has of a member. */
export interface Heard {
  readonly name: string;
  /** Whether it was silent for too long. */
  readonly down: boolean;
  /** Its facts as text; `undefined`: it said nothing yet. */
  readonly text: string | undefined;
}

/** What is remembered of a member. */
interface Remembered {
  readonly facts: Facts;
  /** Since when it is silent; `undefined`: it is heard. */
  readonly silentMs: number | undefined;
  readonly offlineMs: number | undefined;
}

/** Who belongs to the cluster, as one member sees it. */
export class Roster {
  readonly #evictAfterMs: number;
  #records = new Map<string, Remembered>();
  /** Names of those that share out keys in another way, and are passed over. */
  strangers: readonly string[] = [];

  /** @param evictAfterMs How long a silent member stays. */
  constructor(evictAfterMs: number) {
    this.#evictAfterMs = evictAfterMs;
  }

  /** When the next silent member has been so for too long. `Infinity`: none is silent. */
  deadline(nowMs: number): number {
    const ends = [...this.#records.values()].map(({ silentMs = Infinity }) =>
      silentMs + this.#evictAfterMs
    );
    return Math.min(Infinity, ...ends.filter((ms) => ms > nowMs));
  }

  /**
   * The members now.
   *
   * @param all Those that did not say goodbye, sorted by name.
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
      const live = said !== undefined && !down; // a new life has said nothing at first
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
