/**
 * Administrative operations on a running cluster.
 *
 * @module
 */
import type { PartitionId } from "./coordination/placement/mod.ts";
import { isMoving, Rebalancer } from "./coordination/core/replicas/rebalancer.ts";
import { canHostReplicas } from "./coordination/core/replicas/planning.ts";
import { missingMembers } from "./coordination/core/health/shortfall.ts";
import { displacedIds } from "./coordination/core/replicas/displaced.ts";
import { awaitsAbsentDisk, partitionsOnlyOn } from "./coordination/core/replicas/recovery.ts";
import {
  departureOf,
  memberId,
  memberNamed,
  nameOf,
  type PartitionRecord,
  type State,
} from "./coordination/core/state.ts";
import { assertConsensus } from "./coordination/coordination.ts";
import { ClusterError } from "./coordination/errors.ts";
import type { PartitionMove, Rebalance } from "./member/monitoring/event_map.ts";
import { dueUpgrade } from "./coordination/core/levels.ts";
import { isPersistenceDue } from "./coordination/core/persistence/loads.ts";
import type { Engine } from "./coordination/engine.ts";

function noMember(name: string): ClusterError {
  return new ClusterError("gone", `Cannot find a member named ${name}`);
}

/** Moves all replicas off a member. */
export async function drain(
  runtime: Engine,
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
    partitions.some(({ inSync, lagging }) =>
      [...inSync, ...lagging].some(({ member }) => nameOf(member) === name)
    );
  const isDraining = (state: State) => (memberNamed(state, name)?.weight ?? 0) === 0;
  await runtime.until((state) => !holds(state) || !isDraining(state), "drain a member", signal);
  if (!isDraining(runtime.state)) {
    throw new ClusterError("gone", `Cannot drain ${name} as it was restarted meanwhile`);
  }
}

/** Removes a member that is down or evicted, and gives up the replicas in its former directories. */
export async function remove(
  runtime: Engine,
  name: string,
  { force, signal }: { readonly force: boolean; readonly signal?: AbortSignal | undefined },
): Promise<void> {
  const isMissing = missingMembers(runtime.state).includes(name);
  if (!isMissing) assertConsensus(runtime.coordination, "remove a member");
  const { length } = force ? [] : partitionsOnlyOn(runtime.state, name);
  if (length > 0) {
    throw new ClusterError(
      "lastHolder",
      `Cannot remove ${name} as it may have the only copy of the data of ${length} of ${runtime.state.partitions.length} partitions: start it again with its data, or use 'force' to give that up`,
    );
  }
  const evict = (member: string) =>
    runtime.propose({ type: "evict", member, reason: "removed", atMs: 0 }, signal);
  const known = memberNamed(runtime.state, name);
  const former = displacedIds(runtime.state, name);
  for (const id of former) await evict(id);
  if (former.length > 0 && (known === undefined || known.session !== undefined)) return;
  const departed = departureOf(runtime.state, name);
  if (known === undefined && !isMissing) {
    if (departed?.reason === "evicted") return;
    throw noMember(name);
  }
  const outcome = await evict(known?.id ?? memberId(name, departed?.incarnation ?? 0));
  if (outcome.done || former.length > 0) return;
  if (outcome.reason === "alive") {
    throw new ClusterError(
      "alive",
      `Cannot remove ${name} as it is live: call leave() on that member`,
    );
  }
  // A replacement, or an earlier attempt whose response was lost, may have ended the shortfall.
  if (!isMissing || missingMembers(runtime.state).includes(name)) throw noMember(name);
}

/** Transfers a leadership to the given replica, after any pending handoff. */
export async function transfer(
  runtime: Engine,
  { partition, to }: { readonly partition: number; readonly to: string },
  signal?: AbortSignal,
): Promise<void> {
  const isLeader = () => runtime.view.partitions[partition]?.leader?.name === to;
  const changed = (before: PartitionRecord, accepts: (now: PartitionRecord) => boolean) =>
    runtime.until(
      ({ partitions: { [partition]: now } }) => now !== before && accepts(now!),
      "transfer a leadership",
      signal,
    );
  for (let isPinned = false; !isPinned || !isLeader();) {
    const { members, partitions } = runtime.state;
    const record = partitions[partition]!;
    const target = members.find(({ name, session }) => name === to && session !== undefined);
    if (target === undefined || !record.inSync.some(({ member }) => member === target.id)) {
      throw new ClusterError(
        "notReplica",
        `Cannot transfer partition ${partition} as ${to} must hold it: it is held by ${
          record.inSync.map(({ member }) => nameOf(member)).join(", ")
        }`,
      );
    }
    if (!canHostReplicas(target)) {
      throw new ClusterError(
        "notReplica",
        `Cannot transfer partition ${partition} as ${to} is draining or leaving`,
      );
    }
    if (record.nextLeader !== undefined && record.nextLeader !== target.id) {
      // Two transfers that replaced each other's successor would never end.
      await changed(record, () => true);
      continue;
    }
    const change = {
      partition,
      expectedVersion: record.version,
      nextLeader: target.id,
      lead: target.id,
    };
    const pin = [partition, target.id] as const;
    const { done } = await runtime.propose(
      { type: "assign", changes: [change], pin, atMs: 0 },
      signal,
    );
    isPinned = done;
    await changed(record, ({ nextLeader }) => !done || nextLeader !== target.id);
  }
}

/** The moves that a rebalance would make now. */
export function plannedMoves({ state, view }: Engine): readonly PartitionMove[] {
  const named = (id: string | undefined) =>
    id === undefined ? undefined : view.members.find(({ name }) => name === nameOf(id));
  return Object.freeze(
    new Rebalancer().planned(state).map(({ partition, from, to }) =>
      Object.freeze({ partition: partition as PartitionId, from: named(from), to: named(to)! })
    ),
  );
}

/** Ends a pause, and waits until the cluster is balanced. */
export async function rebalance(runtime: Engine, signal?: AbortSignal): Promise<Rebalance> {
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

/** Waits until every partition that has a live candidate has a leader. */
export async function awaitLeaders(runtime: Engine, signal?: AbortSignal): Promise<void> {
  await runtime.until(
    (state) => {
      if (dueUpgrade(state) !== undefined || isPersistenceDue(state)) return false;
      const { members, partitions } = state;
      const live = new Set(members.flatMap((one) => one.session !== undefined ? one.id : []));
      const anyHolds = members.some(canHostReplicas);
      return partitions.length > 0 &&
        partitions.every(({ leader, inSync, lagging, displaced }, id) => {
          const holders = [...inSync, ...lagging];
          const isDisplaced = displaced !== undefined &&
            !inSync.some(({ member }) => live.has(member));
          return leader !== undefined || isDisplaced || awaitsAbsentDisk(state, id) ||
            !(holders.length === 0 ? anyHolds : holders.some(({ member }) => live.has(member)));
        });
    },
    "start",
    signal,
  );
}

/** Resolves once calls can be routed. It does not wait for leaders, which may wait for hooks that make calls. */
export function awaitPartitionTable(runtime: Engine): Promise<void> {
  return runtime.until(
    (state) =>
      state.partitions.length > 0 && dueUpgrade(state) === undefined && !isPersistenceDue(state),
    "start",
  );
}
