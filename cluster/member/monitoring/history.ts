/**
 * The context of events. The replicated state does not record it, so each member derives it from consecutive states.
 *
 * @module
 */
import { trimOldest } from "../../../kit/pure/trim_oldest.ts";
import type { PartitionId } from "../../coordination/placement/mod.ts";
import {
  departureOf,
  memberNamed,
  type MemberRecord,
  nameOf,
  NO_STATE,
  type Replica,
  type State,
} from "../../coordination/core/state.ts";
import type { ChangeCause, MemberPartitions } from "./event_map.ts";

const MAX_REMEMBERED_MEMBERS = 256;
/** A pause that ends within this time counts as expired, to allow for the controller's clock being ahead. */
const CLOCK_SKEW_MS = 1_000;
const UNKNOWN = cause("unknown");

/** What one member remembers of earlier states. */
export class EventHistory {
  #state: State = NO_STATE;
  #latestCause = UNKNOWN;
  readonly #partitions = new Map<string, MemberPartitions>();
  /** The state before the latest session was opened. */
  #former: State = NO_STATE;
  /** What triggered the latest rebalance. */
  rebalanceCause: ChangeCause = UNKNOWN;

  /** Takes every committed state, including those that are replayed at a start. */
  observe(state: State, wallMs: number): void {
    const before = this.#state;
    this.#state = state;
    const earlierCause = this.#latestCause;
    if (state.members !== before.members) this.#observeMembers(before, state);
    if (before === NO_STATE) return;
    // `rebalance()` commits a pause that has already expired.
    const { pausedUntilMs = Infinity, rebalance } = state;
    if (pausedUntilMs !== before.pausedUntilMs && pausedUntilMs <= wallMs + CLOCK_SKEW_MS) {
      this.#latestCause = cause("manual");
    }
    if (state.pinned?.length && String(state.pinned) !== String(before.pinned)) {
      this.#latestCause = cause("manual"); // `transferLeadership()`
    }
    if (rebalance === undefined || rebalance.version === before.rebalance?.version) return;
    const { session } = memberNamed(state, this.#latestCause.triggerMember ?? "") ?? {};
    const joinedLater = session !== undefined && session.number > rebalance.version;
    this.rebalanceCause = joinedLater ? earlierCause : this.#latestCause;
  }

  /** The partitions that a member had when it last went down or began to leave. */
  partitionsOf(name: string): MemberPartitions | undefined {
    return this.#partitions.get(name);
  }

  /** Whether a member that has just opened its session was outside the cluster, rather than down. */
  wasOutside({ name, offlineMs }: MemberRecord): boolean {
    const former = memberNamed(this.#former, name);
    if (former !== undefined && former.session === undefined) return former.isNew === true;
    return offlineMs === undefined || departureOf(this.#state, name) !== undefined;
  }

  /** Why a partition's leader or replicas differ between two states. */
  partitionCause(id: number, before: State, after: State): ChangeCause {
    const [old, now] = [before.partitions[id]!, after.partitions[id]!];
    const isFirst = old.inSync.length === 0 && old.hasData === undefined;
    if (isFirst && after.departed.length === 0) return cause("bootstrap");
    const hasOtherLeader = old.leader?.member !== now.leader?.member;
    const replaced = old.inSync.filter(({ member }) =>
      !includes(now.inSync, member) || (hasOtherLeader && member === old.leader?.member)
    );
    for (const { member } of replaced) {
      const name = nameOf(member);
      const absence = absenceCause(after, name);
      if (absence !== undefined) return absence;
      if (includes(now.lagging, member)) return cause("failure", name);
    }
    const added = now.inSync.find(({ member }) => !includes(old.inSync, member));
    if (added === undefined) return this.#latestCause;
    const hasCaughtUp = after.rebalance === undefined ||
      added.addedVersion < after.rebalance.version ||
      (before.rebalance?.version === after.rebalance.version &&
        before.rebalance.durationMs !== undefined);
    return hasCaughtUp ? cause("repair", nameOf(added.member)) : this.#latestCause;
  }

  #observeMembers(before: State, after: State): void {
    const records = new Map(after.members.map((one) => [one.name, one]));
    const sessions = new Map(before.members.map(({ name, session }) => [name, session?.number]));
    for (const old of before.members) {
      const now = records.get(old.name);
      if (now === old || old.isNew) continue;
      const hasStopped = !isActive(now) || now!.session!.number !== old.session?.number;
      if (isActive(old) && hasStopped) this.#remember(old, before);
      if (now === undefined || (isActive(old) && !isActive(now))) {
        this.#latestCause = absenceCause(after, old.name)!;
      } else if (now.disk !== old.disk) {
        this.#latestCause = cause(now.disk === "fails" ? "failure" : "repair", now.name);
      } else if (now.quarantine?.cause !== old.quarantine?.cause) {
        this.#latestCause = cause(now.quarantine === undefined ? "repair" : "failure", now.name);
      } else if (now.weight !== old.weight || now.zone !== old.zone) {
        this.#latestCause = cause("config", now.name);
      }
    }
    const [joined] = after.members
      .filter(({ name, session }) => session !== undefined && session.number !== sessions.get(name))
      .sort((a, b) => b.session!.number - a.session!.number);
    if (joined === undefined) return;
    this.#former = before;
    this.#latestCause = isBootstrapMember(after, joined)
      ? cause("bootstrap")
      : cause("join", joined.name);
  }

  #remember({ id, name }: MemberRecord, { partitions }: State): void {
    const held = partitions.flatMap(({ inSync }, one) =>
      includes(inSync, id) ? one as PartitionId : []
    );
    const led = held.filter((one) => partitions[one]!.leader?.member === id);
    this.#partitions.delete(name);
    this.#partitions.set(
      name,
      Object.freeze({ led: Object.freeze(led), held: Object.freeze(held) }),
    );
    trimOldest(this.#partitions, MAX_REMEMBERED_MEMBERS);
  }
}

/** Whether a member holds the first session that its cluster ever had. */
export function isBootstrapMember(
  { cluster, departed, members }: State,
  { session }: MemberRecord,
): boolean {
  return cluster !== "gossip" && session !== undefined && departed.length === 0 &&
    members.every((one) =>
      one.isNew || (one.offlineMs === undefined && (one.session?.number ?? 0) >= session.number)
    );
}

/** Why a member is down, leaving or gone; `undefined` if it is active. */
function absenceCause(state: State, name: string): ChangeCause | undefined {
  const record = memberNamed(state, name);
  if (isActive(record)) return undefined;
  if (record !== undefined) return cause(record.leaving ? "leave" : "failure", name);
  const { reason = "evicted" } = departureOf(state, name) ?? {};
  return cause(({ left: "leave", evicted: "failure", removed: "manual" } as const)[reason], name);
}

function isActive(record: MemberRecord | undefined): boolean {
  return record?.session !== undefined && record.leaving === undefined;
}

function includes(replicas: readonly Replica[], id: string): boolean {
  return replicas.some(({ member }) => member === id);
}

function cause(trigger: ChangeCause["trigger"], triggerMember?: string): ChangeCause {
  return { trigger, triggerMember };
}
