/**
 * Derives the events of a cluster from the differences between its states.
 *
 * @module
 */
import type { PartitionId } from "../../coordination/placement/mod.ts";
import {
  departureOf,
  memberNamed,
  type Move,
  nameOf,
  type State,
} from "../../coordination/core/state.ts";
import type {
  ChangeCause,
  ClusterEvent,
  ClusterEventMap,
  EventContext,
  PartitionMove,
} from "./event_map.ts";
import { LastOutage } from "./last_outage.ts";
import { EventHistory, isBootstrapMember } from "./history.ts";
import type { ClusterView, Member, Partition } from "../../coordination/view.ts";
import { changedPartitions } from "../../coordination/core/replicas/changed_partitions.ts";

/** A state, and how the application sees it. */
export interface LocalView {
  readonly state: State;
  readonly view: ClusterView;
}

type Emit = <Type extends keyof ClusterEventMap>(
  type: Type,
  detail: Omit<ClusterEventMap[Type], keyof EventContext>,
) => void;
type EmitMembership = (
  type: "join" | "leave" | "down" | "up",
  about: { readonly member: Member },
) => void;

/** The events of one member. States may be skipped, as when a snapshot is installed. */
export class EventFeed {
  readonly history: EventHistory = new EventHistory();
  readonly outage: LastOutage = new LastOutage();
  #previous: LocalView | undefined;
  /** The cause of the rebalance whose start was emitted and whose end was not. */
  #running: ChangeCause | undefined;

  /** The events since the last call, in order. The first call gives the member's own arrival and the start of a running rebalance. */
  next(after: LocalView, timestampMs: number): readonly ClusterEvent[] {
    const before = this.#previous;
    this.#previous = after;
    if (before?.view === after.view) return [];
    const events: ClusterEvent[] = [];
    const context = { timestampMs, clusterSize: after.view.members.length };
    const emit: Emit = (type, detail) =>
      events.push(
        { type, detail: Object.freeze({ ...detail, ...context }) } as unknown as ClusterEvent,
      );
    const emitMember = this.#withMemberContext(after.state, timestampMs, emit);
    if (before === undefined) {
      const member = after.view.members.find(({ self }) => self)!;
      emitMember(this.history.wasOutside(memberNamed(after.state, member.name)!) ? "join" : "up", {
        member,
      });
    } else if (before.view.members !== after.view.members) members(before, after, emitMember);
    this.#rebalance(before ?? after, after, emit);
    return events;
  }

  #withMemberContext(state: State, nowMs: number, emit: Emit): EmitMembership {
    return (type, { member }) => {
      const record = memberNamed(state, member.name);
      const { reason = "evicted" } = departureOf(state, member.name) ?? {};
      const offlineMs = record?.offlineMs;
      const detail = { member, partitions: this.history.partitionsOf(member.name) };
      switch (type) {
        case "join":
          return emit(type, { ...detail, offlineMs, bootstrap: isBootstrapMember(state, record!) });
        case "leave":
          return emit(type, { ...detail, reason });
        case "down":
          return emit(type, {
            ...detail,
            planned: record ? record.leaving !== undefined : reason === "left",
          });
        case "up":
          return emit(type, { ...detail, offlineMs: this.outage.offlineMs(offlineMs, nowMs) });
      }
    };
  }

  /** Emits partition events between the start and the end of their rebalance. */
  #rebalance(before: LocalView, after: LocalView, emit: Emit): void {
    const [old, now] = [before.state.rebalance, after.state.rebalance];
    const complete = (moves: readonly Move[], durationMs: number) => {
      if (this.#running === undefined) return;
      emit("rebalanceComplete", {
        ...this.#running,
        moves: movesOf(moves, before.view, after),
        durationMs,
      });
      this.#running = undefined;
    };
    const isOther = old?.version !== now?.version;
    // Its end was skipped; it was over when the next one started.
    if (old && isOther) complete(old.moves, Math.max(0, (now?.startedMs ?? 0) - old.startedMs));
    if (now && this.#running === undefined && (isOther || now.durationMs === undefined)) {
      this.#running = this.history.rebalanceCause;
      emit("rebalanceStart", { ...this.#running, moves: movesOf(now.moves, before.view, after) });
    }
    this.#partitions(before, after, emit);
    if (now?.durationMs !== undefined) complete(now.moves, now.durationMs);
  }

  #partitions(before: LocalView, after: LocalView, emit: Emit): void {
    const sameMembers = before.state.members === after.state.members;
    const former = sameMembers ? before.state.partitions : undefined;
    changedPartitions(former, after.state.partitions).forEach((id) => {
      const partition = after.view.partitions[id]!;
      if (
        after.state.partitions[id] === before.state.partitions[id] &&
        partition === before.view.partitions[id]
      ) return;
      const old = before.view.partitions[id];
      const lost = after.state.partitions[id]!.lossVersion;
      if (lost !== undefined && lost !== before.state.partitions[id]?.lossVersion) {
        emit("partitionLost", { partition: partition.id });
      }
      if (old !== undefined && hasMoved(old, partition)) {
        emit("partitionChange", {
          before: old,
          after: partition,
          ...this.history.partitionCause(id, before.state, after.state),
        });
      }
    });
  }
}

function members(before: LocalView, after: LocalView, emit: EmitMembership): void {
  const old = new Map(before.view.members.map((member) => [member.name, member]));
  const now = new Map(after.view.members.map((member) => [member.name, member]));
  const differs = (read: (state: State) => unknown) => read(before.state) !== read(after.state);
  const hasRejoined = (name: string) =>
    differs((state) => memberNamed(state, name)?.id) &&
    differs((state) => departureOf(state, name)?.lastSeenMs);
  for (const [name, member] of old) {
    if (now.get(name) === member || (now.has(name) && !hasRejoined(name))) continue;
    if (member.live) emit("down", { member });
    emit("leave", { member });
    old.delete(name);
  }
  for (const [name, member] of now) {
    const was = old.get(name);
    if (was === undefined) emit("join", { member });
    else if (was.live && !member.live) emit("down", { member });
    else if (was !== member && differs((state) => memberNamed(state, name)?.session?.number)) {
      if (was.live) emit("down", { member: was });
      emit("up", { member });
    }
  }
}

function movesOf(
  moves: readonly Move[],
  before: ClusterView,
  { view }: LocalView,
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
