/**
 * Computes the cluster state locally from the members' announcements.
 *
 * @module
 */
import { stringKey } from "../../../../shard/key.ts";
import {
  type Departed,
  type MemberId,
  memberId,
  type MemberRecord,
  type Move,
  NO_STATE,
  type PartitionRecord,
  type RebalanceRecord,
  type Replica,
  type State,
} from "../../core/state.ts";
import { type Announcement, isComplete, type Layout } from "./announcement.ts";
import { tableOf } from "./table.ts";
import { commonLevel } from "../../core/levels.ts";

/** The session of this member, in its own view; all others have the next number. */
export const OWN_SESSION = 1;

/** A member, as this one knows it. */
export interface KnownMember {
  readonly name: string;
  /** Whether it is reachable. */
  readonly live: boolean;
  readonly announcement: Announcement;
  /** How long it was offline before it returned. */
  readonly offlineMs?: number | undefined;
}

/** What a state is made from. */
export interface StateInput {
  /** Sorted by name, this one included. Their layout is that of the cluster. */
  readonly members: readonly KnownMember[];
  readonly departed: readonly Departed[];
  readonly layout: Layout;
  /** Wall time. */
  readonly nowMs: number;
}

/** Distinct versions per second. */
const VERSIONS_PER_SECOND = 2 ** 20;

/** A member's id. This strategy does not track incarnations. */
export const idOf = (name: string): MemberId => memberId(name, 0);

/** Builds one member's successive states. */
export class StateBuilder {
  readonly #self: string;
  #state: State = NO_STATE;
  #seen = "";
  #table: { readonly eligible: string; readonly rows: readonly (readonly string[])[] } | undefined;

  /** @param self The local member's name. */
  constructor(self: string) {
    this.#self = self;
  }

  /** The state now; the same object while nothing changes. */
  of({ members, departed, layout, nowMs }: StateInput): State {
    const seen = JSON.stringify(
      members.map(({ name, live, announcement }) => [name, live, announcement]),
    );
    if (seen === this.#seen) return this.#state;
    this.#seen = seen;
    const before = this.#state;
    const version = versionOf(seen, before.version, nowMs);
    const partitions = this.#partitions(members, layout, version);
    const rebalance = rebalanceOf(before, partitions, { number: version, nowMs });
    const records = new Map(before.members.map((record) => [record.name, record]));
    return this.#state = Object.freeze({
      ...NO_STATE,
      cluster: "gossip",
      version,
      hash: layout.hash,
      level: commonLevel(members.map(({ announcement }) => announcement)),
      members: Object.freeze(
        members.map((member) => kept(records.get(member.name), this.#recordOf(member))),
      ),
      partitions: Object.freeze(partitions),
      departed: Object.freeze(departed),
      ...(rebalance !== undefined && { rebalance }),
    });
  }

  #recordOf({ name, live, announcement, offlineMs }: KnownMember): MemberRecord {
    const { completeReplicas: _, leaving, partitions: __, hash: ___, ...profile } = announcement;
    const number = this.#sessionOf(name);
    return Object.freeze({
      ...profile,
      id: idOf(name),
      name,
      ...(live && { session: Object.freeze({ number, processId: "" }) }),
      ...(offlineMs !== undefined && { offlineMs }),
      ...(leaving && { leaving: "permanently" as const }),
    });
  }

  #sessionOf(name: string): number {
    return name === this.#self ? OWN_SESSION : OWN_SESSION + 1;
  }

  /** A new replica is in sync once its member announces that. Until then the old replicas stay. */
  #partitions(
    members: readonly KnownMember[],
    { partitions }: Layout,
    version: number,
  ): readonly PartitionRecord[] {
    const live = members.filter((member) => member.live);
    const announcement = new Map(live.map((member) => [member.name, member.announcement]));
    return this.#tableOf(live, partitions).map((row, partition) => {
      const lagging = row.filter((name) => !isComplete(announcement.get(name)!, partition));
      const inSync = row.filter((name) => !lagging.includes(name));
      if (lagging.length > 0) {
        for (const { name, announcement } of live) {
          if (
            announcement.hasAppData && isComplete(announcement, partition) && !row.includes(name)
          ) {
            inSync.push(name);
          }
        }
      }
      const before = this.#state.partitions[partition];
      const places = new Map([...before?.inSync ?? [], ...before?.lagging ?? []]
        .map((replica) => [replica.member, replica]));
      const replicas = (names: readonly string[]): readonly Replica[] =>
        Object.freeze(names.map((name) => {
          const member = idOf(name);
          return places.get(member) ?? Object.freeze({ member, addedVersion: version });
        }));
      const [first] = inSync;
      return kept<PartitionRecord>(
        before,
        Object.freeze({
          version: 0, // there are no conditional changes
          inSync: replicas(inSync),
          lagging: replicas(lagging),
          ...(first !== undefined && {
            leader: Object.freeze({
              member: idOf(first),
              session: this.#sessionOf(first),
              epoch: 0,
            }),
          }),
        }),
      );
    });
  }

  #tableOf(live: readonly KnownMember[], partitions: number): readonly (readonly string[])[] {
    const eligible = live.filter(({ announcement }) =>
      announcement.weight > 0 && !announcement.leaving
    )
      .map(({ name, announcement: { zone, weight, replicas } }) => ({
        name,
        zone,
        weight,
        replicas,
      }));
    const key = JSON.stringify(eligible);
    if (this.#table?.eligible !== key) {
      this.#table = { eligible: key, rows: tableOf(eligible, partitions) };
    }
    return this.#table.rows;
  }
}

/** Increases, and is equal on two members only if their views are. */
function versionOf(seen: string, before: number, nowMs: number): number {
  const mark = Number(stringKey(seen) % BigInt(VERSIONS_PER_SECOND));
  const version = Math.floor(nowMs / 1_000) * VERSIONS_PER_SECOND + mark;
  return version > before
    ? version
    : (Math.floor(before / VERSIONS_PER_SECOND) + 1) * VERSIONS_PER_SECOND + mark;
}

/** Reuses the previous object if it is equal, for comparisons by identity. */
function kept<T>(before: T | undefined, after: T): T {
  return JSON.stringify(before) === JSON.stringify(after) ? before! : after;
}

/** The current or latest rebalance. */
function rebalanceOf(
  before: State,
  after: readonly PartitionRecord[],
  { number, nowMs }: { readonly number: number; readonly nowMs: number },
): RebalanceRecord | undefined {
  const last = before.rebalance;
  const goesOn = last !== undefined && last.durationMs === undefined;
  const holders = ({ inSync, lagging }: PartitionRecord) =>
    [...inSync, ...lagging].map(({ member }) => member);
  const moves = before.partitions.flatMap((old, partition): readonly Move[] => {
    if (old === after[partition]) return [];
    const [had, has] = [holders(old), holders(after[partition]!)];
    const from = had.filter((id) => !has.includes(id));
    return has.filter((id) => !had.includes(id)).map((to, i) =>
      Object.freeze({ partition, to, ...(from[i] !== undefined && { from: from[i] }) })
    );
  });
  if (moves.length === 0 && !goesOn) return last;
  const startedMs = goesOn ? last.startedMs : nowMs;
  return Object.freeze({
    version: goesOn ? last.version : number,
    startedMs,
    moves: Object.freeze([...goesOn ? last.moves : [], ...moves]),
    ...(after.every(({ lagging }) => lagging.length === 0) && { durationMs: nowMs - startedMs }),
  });
}
