/**
 * Remembers that evictions have left a cluster smaller than both `replicas` and its size before the
 * crash. The controller keeps the record on every member through `update` commands, whose fields
 * all releases copy, so it needs no protocol level and outlives any one member.
 *
 * @module
 */
import { listed } from "../../../../kit/pure/words.ts";
import type { Update } from "../commands.ts";
import {
  departureOf,
  memberNamed,
  type MemberRecord,
  type Shortfall,
  type State,
} from "../state.ts";

/** The most names in a record. */
const MAX_EVICTED = 16;

const NONE: Shortfall = Object.freeze({ revision: 0, evicted: [], members: 0, holders: 0 });

/** The evicted members that have not been replaced or removed. */
export function missingMembers(state: State): readonly string[] {
  return awaited(state, recorded(state)).filter((name) => memberNamed(state, name) === undefined);
}

/** Cause and remedy, if evicted members are missing. */
export function describeShortfall(state: State): string | undefined {
  const names = missingMembers(state);
  if (names.length === 0) return undefined;
  const quoted = listed(names.map((name) => `"${name}"`), ", ");
  const [verb, them] = names.length === 1 ? ["was", "it"] : ["were", "them"];
  return `${quoted} ${verb} evicted and not replaced: start a member, or remove ${them} to accept the smaller cluster`;
}

/** Whether a received value is a record. */
export function isShortfall(value: unknown): value is Shortfall {
  const { revision, evicted, members, holders } = Object(value);
  return [revision, members, holders].every(Number.isSafeInteger) && Array.isArray(evicted) &&
    evicted.length <= MAX_EVICTED && evicted.every((name) => typeof name === "string");
}

/** Decides on the record. The members' copies follow it. */
export class ShortfallTracker {
  #record = NONE;

  /** The record, while members are missing. */
  current(state: State): Shortfall | undefined {
    const record = this.#refresh(state);
    return record.evicted.length > 0 ? record : undefined;
  }

  /**
   * Precedes an eviction.
   *
   * @param crashMs When it crashed, at the earliest. Members that joined later are replacements.
   * @param togetherMs Members that started or crashed within this long of it did so together.
   * @param latestMs Members that joined from then on are replacements in any case.
   */
  evicting(
    state: State,
    gone: MemberRecord,
    crashMs: number,
    togetherMs: number,
    latestMs: number = Infinity,
  ): void {
    const before = this.#refresh(state);
    if (!counts(gone) || before.evicted.includes(gone.name)) return;
    const untilMs = Math.min(latestMs, Math.max(crashMs, (gone.joinedMs ?? 0) + togetherMs));
    const size = sizeOf(
      state.members.filter(({ joinedMs = 0, lastSeenMs = Infinity }) =>
        joinedMs < untilMs && lastSeenMs > crashMs - togetherMs
      ),
    );
    const record = {
      revision: before.revision + 1,
      evicted: [...before.evicted, gone.name].slice(-MAX_EVICTED),
      members: Math.max(before.members, size.members),
      holders: Math.max(before.holders, size.holders),
    };
    if (awaited(state, record).length > 0) this.#record = record;
  }

  /** Stops waiting for an evicted member. */
  dismiss(state: State, name: string): void {
    const before = this.#refresh(state);
    this.#revise(before.evicted.filter((one) => one !== name));
  }

  /** The command that brings one more of these members' copies up to date, if any differs. */
  next(state: State, members: readonly MemberRecord[] = state.members): Update | undefined {
    const shortfall = this.#refresh(state);
    const stale = members.find(({ shortfall: copy = NONE }) =>
      (shortfall.evicted.length > 0 || copy.evicted.length > 0) && isNewer(shortfall, copy)
    );
    return stale && { type: "update", name: stale.name, profile: { shortfall } };
  }

  #refresh(state: State): Shortfall {
    const stored = recorded(state);
    if (isNewer(stored, this.#record)) this.#record = stored;
    this.#revise(awaited(state, this.#record));
    return this.#record;
  }

  /** Keeps a subset of the names. */
  #revise(evicted: readonly string[]): void {
    const before = this.#record;
    if (evicted.length === before.evicted.length) return;
    const revision = before.revision + 1;
    this.#record = evicted.length > 0 ? { ...before, revision, evicted } : { ...NONE, revision };
  }
}

function recorded({ members }: State): Shortfall {
  return members.reduce(
    (latest, { shortfall }) => shortfall && isNewer(shortfall, latest) ? shortfall : latest,
    NONE,
  );
}

/** With `gossip()` two members can write the same revision, so the contents break the tie. */
function isNewer(a: Shortfall, b: Shortfall): boolean {
  const text = ({ evicted, members, holders }: Shortfall) => [members, holders, evicted].join();
  return a.revision === b.revision ? text(a) > text(b) : a.revision > b.revision;
}

/** The names in a record that are down or evicted, or none if enough members are live again. */
function awaited(state: State, { evicted, members, holders }: Shortfall): readonly string[] {
  if (evicted.length === 0) return evicted;
  const replicas = Math.max(1, ...state.members.map(({ replicas }) => replicas));
  const live = sizeOf(state.members.filter(({ session }) => session !== undefined));
  if (live.members >= Math.min(replicas, members) && live.holders >= Math.min(replicas, holders)) {
    return [];
  }
  return evicted.filter((name) => {
    const member = memberNamed(state, name);
    if (member !== undefined) return member.session === undefined;
    return (departureOf(state, name)?.reason ?? "evicted") === "evicted";
  });
}

function sizeOf(records: readonly MemberRecord[]): Pick<Shortfall, "members" | "holders"> {
  const members = records.filter(counts);
  return { members: members.length, holders: members.filter(({ weight }) => weight > 0).length };
}

function counts({ isNew, leaving }: MemberRecord): boolean {
  return !isNew && leaving !== "permanently";
}
