/**
 * Members, partitions and moves of a status. Each field is picked by name, so that nothing else of the state can reach a page.
 *
 * @module
 */
import { heldReplicasOf } from "../../../coordination/core/replicas/probation.ts";
import type {
  MemberState,
  MemberStatus,
  PartitionStatus,
  Status,
} from "../../../../dashboard/status.ts";
import type { Round } from "../../../../dashboard/survey.ts";
import { type MemberRecord, nameOf, type State } from "../../../coordination/core/state.ts";

/** A member that can be polled. */
export interface Addressed {
  readonly name: string;
  readonly addr: string;
}

/** Inputs other than the replicated state. */
export interface Observations {
  readonly known: readonly Addressed[];
  readonly round: Round;
  /** Wall time. */
  readonly atMs: number;
}

type Moves = Pick<Status, "moves" | "rebalance">;
type Tables =
  & Moves
  & Pick<Status, "hash" | "wantedReplicas" | "members" | "partitions" | "pausedForMs" | "held">;

/** Builds the status tables from a state and the members' reports. */
export function tablesOf(state: State, found: Observations): Tables {
  const partitions = state.partitions.map(({ leader, inSync, lagging }, id): PartitionStatus => {
    const first = leader && nameOf(leader.member);
    return {
      id,
      leader: first,
      token: leader?.epoch,
      replicas: inSync.map(({ member }) => nameOf(member))
        .sort((a, b) => Number(b === first) - Number(a === first)),
      behind: lagging.map(({ member }) => nameOf(member)),
    };
  });
  const holders = state.members.filter(({ weight, isNew }) => weight > 0 && !isNew);
  const pausedForMs = Math.round((state.pausedUntilMs ?? 0) - found.atMs);
  const held = heldReplicasOf(state);
  return {
    hash: state.hash || undefined,
    wantedReplicas: Math.min(
      holders.length,
      Math.max(1, ...state.members.map((one) => one.replicas)),
    ),
    members: membersOf(state, partitions, found),
    partitions,
    ...movesOf(state, found.round),
    pausedForMs: pausedForMs > 0 ? pausedForMs : undefined,
    held: held.length > 0 ? held : undefined,
  };
}

function membersOf(
  state: State,
  partitions: readonly PartitionStatus[],
  { known, round, atMs }: Observations,
): readonly MemberStatus[] {
  const records = new Map(state.members.map((record) => [record.name, record]));
  const led = Map.groupBy(partitions, ({ leader }) => leader);
  const held = Map.groupBy(partitions.flatMap(({ replicas }) => replicas), (name) => name);
  return known.map(({ name, addr }) => {
    const record = records.get(name);
    const contact = round.contacts.get(name);
    const holds = held.get(name)?.length ?? 0;
    const lastContactMs = Math.min(
      contact?.lastContactMs ?? Infinity,
      record?.lastSeenMs ? Math.max(0, Math.round(atMs - record.lastSeenMs)) : Infinity,
    );
    return {
      name,
      addr,
      state: record ? stateOf(record, holds) : contact?.answers === false ? "down" : "waiting",
      zone: record?.zone,
      weight: record?.weight,
      appVersion: record?.metadata.version,
      leads: led.get(name)?.length ?? 0,
      holds,
      ...contact,
      lastContactMs: lastContactMs < Infinity ? lastContactMs : undefined,
    };
  });
}

function stateOf({ session, leaving, weight }: MemberRecord, holds: number): MemberState {
  if (session === undefined) return "down";
  if (leaving !== undefined) return "leaving";
  return weight > 0 ? "up" : holds > 0 ? "draining" : "drained";
}

function movesOf({ members, partitions, rebalance }: State, { reports }: Round): Moves {
  const planned = rebalance?.durationMs === undefined ? rebalance?.moves ?? [] : [];
  const sources = new Map(planned.map(({ partition, from, to }) => [`${partition} ${to}`, from]));
  const transfers = new Map(
    reports.flatMap(({ moves }) => moves).map((move) => [`${move.partition} ${move.to}`, move]),
  );
  const live = new Set(members.flatMap(({ id, session }) => session === undefined ? [] : id));
  const moves = partitions.flatMap(({ lagging }, partition) =>
    lagging.filter(({ member }) => live.has(member)).map(({ member }) => {
      const to = nameOf(member);
      const from = sources.get(`${partition} ${member}`);
      const { bytes, progress } = transfers.get(`${partition} ${to}`) ?? {};
      return { partition, from: from && nameOf(from), to, bytes, progress };
    })
  );
  const done =
    planned.filter(({ partition, to }) =>
      partitions[partition]?.inSync.some(({ member }) => member === to)
    ).length;
  return { moves, rebalance: planned.length > 0 ? { done, total: planned.length } : undefined };
}
