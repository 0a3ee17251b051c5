/**
 * What happens in a cluster, as differences of its states.
 *
 * @module
 */
import { type Move, nameOf, type State } from "../core/state.ts";
import type { ClusterHealth } from "./health.ts";
import type { PartitionId } from "../../partition/mod.ts";
import type { ClusterView, Member, Partition } from "./view.ts";

/** A copy that moves. Frozen. */
export interface PartitionMove {
  /** What moves. */
  readonly partition: PartitionId;
  /** Who gives it away; `undefined`: one copy more. */
  readonly from: Member | undefined;
  /** Who gets it. */
  readonly to: Member;
}

/** What was moved, or would be. Frozen. */
export interface Rebalance {
  /** All copies that move. */
  readonly moves: readonly PartitionMove[];
  /** From the first to the last, in milliseconds. */
  readonly durationMs: number;
}

/**
 * What happens in the cluster: `cluster.addEventListener("join", ({ detail }) => …)`. Every member hears it, nobody waits for you. A
 * membership event comes before what follows from it.
 */
export interface ClusterEventMap {
  /** A member is new, or was out of the cluster: then `offlineMs` says how long it was silent. */
  readonly join: { readonly member: Member; readonly offlineMs: number | undefined };
  /** A member is none any more: it left, was silent for too long, or was taken out. */
  readonly leave: { readonly member: Member; readonly reason: "left" | "evicted" | "removed" };
  /** A member is silent, and what it led and locked is free. */
  readonly down: { readonly member: Member };
  /** A member is heard again. */
  readonly up: { readonly member: Member; readonly offlineMs: number };
  /** Another leader, or other replicas. */
  readonly partitionChange: { readonly before: Partition; readonly after: Partition };
  /** All replicas with everything are gone. The partition goes on with the newest one left, or empty. */
  readonly partitionLost: { readonly partition: PartitionId };
  /** Copies begin to move. */
  readonly rebalanceStart: Pick<Rebalance, "moves">;
  /** All of them have moved. */
  readonly rebalanceComplete: Rebalance;
  /** The status is another one. */
  readonly healthChange: ClusterHealth;
}

/** Event listeners by event type, for the option `listeners`. */
export type ClusterListeners = {
  readonly [Type in keyof ClusterEventMap]?: (event: CustomEvent<ClusterEventMap[Type]>) => unknown;
};

export const EVENT_TYPES: readonly (keyof ClusterEventMap)[] = [
  "join",
  "leave",
  "down",
  "up",
  "partitionChange",
  "partitionLost",
  "rebalanceStart",
  "rebalanceComplete",
  "healthChange",
];

/** One event. */
export type ClusterEvent = {
  [Type in keyof ClusterEventMap]: { readonly type: Type; readonly detail: ClusterEventMap[Type] };
}[keyof ClusterEventMap];

/** A state, and how the application sees it. */
export interface Seen {
  readonly state: State;
  readonly view: ClusterView;
}

/** What happened between two states, in the order in which it is told. */
export function eventsBetween(before: Seen, after: Seen): readonly ClusterEvent[] {
  if (before.view === after.view) return [];
  const events: ClusterEvent[] = [];
  const tell = <Type extends keyof ClusterEventMap>(type: Type, detail: ClusterEventMap[Type]) =>
    events.push({ type, detail: Object.freeze(detail) } as unknown as ClusterEvent);

  if (before.view.members !== after.view.members) members(before, after, tell);
  const { rebalance } = after.state;
  const known = before.state.rebalance;
  const moves = () => movesOf(rebalance!.moves, before.view, after);
  if (rebalance !== undefined && rebalance.number !== known?.number) {
    tell("rebalanceStart", { moves: moves() });
  }
  after.view.partitions.forEach((partition, id) => {
    if (
      after.state.partitions[id] === before.state.partitions[id] &&
      partition === before.view.partitions[id]
    ) return;
    const old = before.view.partitions[id];
    const lost = after.state.partitions[id]!.lost;
    if (lost !== undefined && lost !== before.state.partitions[id]?.lost) {
      tell("partitionLost", { partition: partition.id });
    }
    if (old !== undefined && hasMoved(old, partition)) {
      tell("partitionChange", { before: old, after: partition });
    }
  });
  if (
    rebalance?.durationMs !== undefined &&
    !(known?.number === rebalance.number && known.durationMs !== undefined)
  ) tell("rebalanceComplete", { moves: moves(), durationMs: rebalance.durationMs });
  return events;
}

type Tell = <Type extends keyof ClusterEventMap>(
  type: Type,
  detail: ClusterEventMap[Type],
) => void;

function members(before: Seen, after: Seen, tell: Tell): void {
  const old = new Map(before.view.members.map((member) => [member.name, member]));
  const now = new Map(after.view.members.map((member) => [member.name, member]));
  for (const [name, member] of old) {
    if (now.has(name)) continue;
    const reason = after.state.departed.findLast((one) => one.name === name)?.reason ?? "evicted";
    if (member.live) tell("down", { member });
    tell("leave", { member, reason });
  }
  for (const [name, member] of now) {
    const was = old.get(name);
    const offlineMs = after.state.members.find((one) => one.name === name)?.offlineMs;
    if (was === undefined) tell("join", { member, offlineMs });
    else if (was.live && !member.live) tell("down", { member });
    else if (!was.live && member.live) tell("up", { member, offlineMs: offlineMs ?? 0 });
  }
}

function movesOf(
  moves: readonly Move[],
  before: ClusterView,
  { view }: Seen,
): readonly PartitionMove[] {
  const named = (id: string) =>
    [...view.members, ...before.members].find(({ name }) => name === nameOf(id));
  return Object.freeze(moves.flatMap(({ partition, from, to }) => {
    const target = named(to);
    if (target === undefined) return [];
    const source = from === undefined ? undefined : named(from);
    return [Object.freeze({ partition: partition as PartitionId, from: source, to: target })];
  }));
}

/** Members are compared by name: that one of them has a new address moves nothing. */
function hasMoved(before: Partition, after: Partition): boolean {
  return before !== after && (before.leader?.name !== after.leader?.name ||
    before.replicas.length !== after.replicas.length ||
    before.replicas.some(({ name }) => !after.replicas.some((one) => one.name === name)));
}
