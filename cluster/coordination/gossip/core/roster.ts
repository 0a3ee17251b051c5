import { isOldPeer } from "../../core/migration.ts";
import { type Announcement, type Layout, parseAnnouncement } from "./announcement.ts";
import type { KnownMember } from "./state.ts";

/** A member as the gossip layer reports it. */
export interface GossipPeer {
  readonly name: string;
  /** Whether the failure detector considers it down. */
  readonly down: boolean;
  /** Its encoded announcement, if it has made one. */
  readonly text: string | undefined;
}

/** What is remembered of a member. */
interface Remembered {
  readonly announcement: Announcement;
  /** Since when it is unreachable, if it is. */
  readonly downSinceMs: number | undefined;
  readonly offlineMs: number | undefined;
  /** When it was first seen live, if it ever was. */
  readonly joinedMs: number | undefined;
}

/** One member's view of the membership. */
export class MemberRoster {
  readonly #evictAfterMs: number;
  #records = new Map<string, Remembered>();
  /** Members that are ignored because their partitioning differs. */
  incompatible: readonly string[] = [];
  /** Live members that are ignored because they speak only an earlier protocol. */
  old: readonly { readonly name: string; readonly addr: string }[] = [];

  /** @param evictAfterMs How long an unreachable member stays. */
  constructor(evictAfterMs: number) {
    this.#evictAfterMs = evictAfterMs;
  }

  /** When the next eviction is due, or `Infinity`. */
  deadline(nowMs: number): number {
    const ends = [...this.#records.values()].map(({ downSinceMs = Infinity }) =>
      downSinceMs + this.#evictAfterMs
    );
    return Math.min(Infinity, ...ends.filter((ms) => ms > nowMs));
  }

  /** When a member was first seen live, and since when it is unreachable. Both are monotonic. */
  timesOf(name: string): { readonly joinedMs: number; readonly lastSeenMs: number } {
    const { joinedMs = Infinity, downSinceMs = Infinity } = this.#records.get(name) ?? {};
    return { joinedMs, lastSeenMs: downSinceMs };
  }

  /**
   * Returns the current members.
   *
   * @param all Peers that have not left, sorted by name.
   * @param nowMs Monotonic.
   */
  update(all: readonly GossipPeer[], layout: Layout, nowMs: number): readonly KnownMember[] {
    const records = new Map<string, Remembered>();
    const incompatible: string[] = [];
    const old: MemberRoster["old"][number][] = [];
    const members = all.flatMap(({ name, down, text }): readonly KnownMember[] => {
      const before = this.#records.get(name);
      const announced = parseAnnouncement(text);
      const announcement = announced ?? before?.announcement;
      if (announcement === undefined) return [];
      if (isOldPeer(announcement)) {
        if (!down) old.push({ name, addr: announcement.addr });
        return [];
      }
      if (announcement.partitions !== layout.partitions || announcement.hash !== layout.hash) {
        incompatible.push(name);
        return [];
      }
      const live = announced !== undefined && !down; // a new incarnation has no announcement at first
      const since = before?.downSinceMs;
      const offlineMs = since === undefined ? before?.offlineMs : nowMs - since;
      const downSinceMs = live ? undefined : since ?? nowMs;
      const joinedMs = before?.joinedMs ?? (live ? nowMs : undefined);
      records.set(name, { announcement, downSinceMs, offlineMs, joinedMs });
      if (downSinceMs === undefined) return [{ name, live, announcement, offlineMs }];
      return nowMs - downSinceMs < this.#evictAfterMs ? [{ name, live, announcement }] : [];
    });
    this.#records = records;
    this.incompatible = incompatible;
    this.old = old;
    return members;
  }
}
