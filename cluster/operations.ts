/**
 * What people ask of a running cluster.
 *
 * @module
 */
import type { PartitionId } from "../coordination/placement/mod.ts";
import { isMoving, Rebalancer } from "../coordination/core/rebalancer.ts";
import { canHostReplicas } from "../coordination/core/planning.ts";
import { memberNamed, nameOf, type State } from "../coordination/core/state.ts";
import type { MemberRuntime } from "./member_runtime.ts";
import { ClusterError } from "../coordination/errors.ts";
import type { PartitionMove, Rebalance } from "./observe/event_map.ts";

function noMember(name: string): ClusterError {
  return new ClusterError("gone", `Cannot find a member named ${name}`);
}

/** Empties a member. */
export async function drain(
  runtime: MemberRuntime,
  name: string,
  signal?: AbortSignal,
): Promise<void> {
  const { members } = runtime.state;
  if (members.length > 0 && members.every((one) => (one.name === name) === (one.weight > 0))) {
    throw new ClusterError(
      "lastHolder",
      `Cannot drain ${name} as another member must take what it holds: start one first`,
    );
  }
  const outcome = await runtime.propose({ type: "update", name, profile: { weight: 0 } }, signal);
  if (!outcome.done) throw noMember(name);
  const holds = ({ partitions }: State) =>
    partitions.some(({ synced, behind }) =>
      [...synced, ...behind].some(({ member }) => nameOf(member) === name)
    );
  const isDraining = (state: State) => (memberNamed(state, name)?.weight ?? 0) === 0;
  await runtime.until((state) => !holds(state) || !isDraining(state), "drain a member", signal);
  if (!isDraining(runtime.state)) {
    throw new ClusterError("gone", `Cannot drain ${name} as it was started anew meanwhile`);
  }
}

/** Takes out a member that is down. */
export async function remove(
  runtime: MemberRuntime,
  name: string,
  signal?: AbortSignal,
): Promise<void> {
  const known = memberNamed(runtime.state, name);
  if (known === undefined) throw noMember(name);
  const outcome = await runtime.propose(
    { type: "evict", member: known.id, reason: "removed", atMs: 0 },
    signal,
  );
  if (outcome.done) return;
  throw outcome.reason === "alive"
    ? new ClusterError("alive", `Cannot remove ${name} as it is heard from: close it there`)
    : noMember(name);
}

/** Has a certain replica lead. */
export async function transfer(
  runtime: MemberRuntime,
  { partition, to }: { readonly partition: number; readonly to: string },
  signal?: AbortSignal,
): Promise<void> {
  const isLeader = () => runtime.view.partitions[partition]?.leader?.name === to;
  for (let isPinned = false; !isPinned || !isLeader();) {
    const { members, partitions } = runtime.state;
    const record = partitions[partition]!;
    const target = members.find(({ name, session }) => name === to && session !== undefined);
    if (target === undefined || !record.synced.some(({ member }) => member === target.id)) {
      throw new ClusterError(
        "notReplica",
        `Cannot hand on partition ${partition} as ${to} must hold it: it is held by ${
          record.synced.map(({ member }) => nameOf(member)).join(", ")
        }`,
      );
    }
    if (!canHostReplicas(target)) {
      throw new ClusterError(
        "notReplica",
        `Cannot hand on partition ${partition} as ${to} is giving away what it has`,
      );
    }
    const change = { partition, on: record.number, next: target.id, lead: target.id };
    const pin = [partition, target.id] as const;
    const { done } = await runtime.propose(
      { type: "assign", changes: [change], pin, atMs: 0 },
      signal,
    );
    isPinned = done;
    await runtime.until(
      ({ partitions: { [partition]: now } }) =>
        now !== record && (!done || now!.next !== target.id),
      "hand on a leadership",
      signal,
    );
  }
}

/** What would move now. */
export function plannedMoves({ seen }: MemberRuntime): readonly PartitionMove[] {
  const named = (id: string | undefined) =>
    id === undefined ? undefined : seen.view.members.find(({ name }) => name === nameOf(id));
  return Object.freeze(
    new Rebalancer().planned(seen.state).map(({ partition, from, to }) =>
      Object.freeze({ partition: partition as PartitionId, from: named(from), to: named(to)! })
    ),
  );
}

/** Ends a pause, and waits until everything is where it belongs. */
export async function rebalance(runtime: MemberRuntime, signal?: AbortSignal): Promise<Rebalance> {
  const moves = plannedMoves(runtime);
  await runtime.propose({ type: "pause", forMs: 0, atMs: 0 }, signal);
  if (moves.length === 0 && !isMoving(runtime.state)) {
    return Object.freeze({ moves, durationMs: 0 });
  }
  const control = new Rebalancer();
  await runtime.until(
    (state) => !isMoving(state) && control.planned(state).length === 0,
    "rebalance",
    signal,
  );
  return Object.freeze({ moves, durationMs: runtime.state.rebalance?.durationMs ?? 0 });
}

/** Waits until all partitions have leaders, as far as somebody who lives can be one. */
export async function served(runtime: MemberRuntime, signal?: AbortSignal): Promise<void> {
  await runtime.until(
    ({ members, partitions }) => {
      const live = new Set(members.flatMap((one) => one.session !== undefined ? one.id : []));
      const anyHolds = members.some(canHostReplicas);
      return partitions.length > 0 && partitions.every(({ leader, synced, behind }) => {
        const holders = [...synced, ...behind];
        return leader !== undefined ||
          !(holders.length === 0 ? anyHolds : holders.some(({ member }) => live.has(member)));
      });
    },
    "start",
    signal,
  );
}
