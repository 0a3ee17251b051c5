/**
 * The controller's placement decisions: leaders, replicas and moves, one command at a time.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import type { Assign, Lead, PartitionChange } from "../commands.ts";
import { HandoffBackoff } from "./handoff_backoff.ts";
import { type Move as Transfer, nextMoves, type Plan } from "../../placement/mod.ts";
import {
  canHostReplicas,
  elected,
  idsByName,
  moveOf,
  planOf,
  running,
  samePlacement,
  samePlacementInputs,
} from "./planning.ts";
import { heldReplicas } from "./probation.ts";
import { ReplicaRetention } from "./replica_retention.ts";
import type { MemberId, MemberRecord, Move, PartitionRecord, State } from "../state.ts";
import { TransferWindow } from "./transfer_window.ts";
import { exceedsZoneLimit } from "./zone_shares.ts";
import { awaitsLoads, dueLoads } from "../persistence/loads.ts";

/** Default of the option `rebalanceDelayMs`. */
export const BALANCE_DELAY_MS = 1_000;

/** Makes the placement decisions of one controller term. */
export class Rebalancer {
  readonly #leasesExpiredMs: number;
  readonly #delayMs: number;
  readonly #window = new TransferWindow();
  readonly #backoff = new HandoffBackoff();
  /** Removals of surplus replicas wait for the responses to its queries. */
  readonly retention: ReplicaRetention = new ReplicaRetention();
  #pausedUntilMs: number | undefined;
  #members: readonly MemberRecord[] = [];
  #changedMs = -Infinity;
  #full: readonly MemberId[] = [];
  /** The last input that needed no command. */
  #idle: { readonly state: State; readonly mayBalance: boolean } | undefined;
  #plan: { readonly state: State; readonly value: Plan } | undefined;

  /**
   * @param leaseMs How long a previous leader's lease may still be valid.
   * @param nowMs When the term started.
   * @param delayMs How long balancing waits after the last membership change.
   */
  constructor(leaseMs = 0, nowMs = 0, delayMs: number = BALANCE_DELAY_MS) {
    this.#delayMs = delayMs;
    this.#leasesExpiredMs = nowMs + leaseMs;
  }

  /** When a command may become due without a state change. */
  get deadline(): number {
    return this.#changedMs + this.#delayMs;
  }

  /** The names of the members whose round trip the caller should measure now. */
  duePings(nowMs: number): readonly string[] {
    return this.#window.duePings(nowMs, this.#members.filter(isJoining).map(({ name }) => name));
  }

  /** Takes a round trip, which may allow more transfers. */
  pinged(name: string, roundTripMs: number): void {
    if (this.#window.pinged(name, roundTripMs)) this.#idle = undefined;
  }

  /** Takes the members whose memory budget is full. */
  setFull(members: readonly MemberId[]): void {
    if (members.join() !== this.#full.join()) this.#idle = undefined;
    this.#full = members;
  }

  /** New leaders for the partitions of an ending session. */
  successors(state: State, session: number): readonly Lead[] {
    const rest = state.members.map((member) =>
      member.session?.number === session ? { ...member, session: undefined } : member
    );
    const free = state.partitions.flatMap(({ leader }, id) =>
      leader?.session === session ? [id] : []
    );
    return elected(rest as readonly MemberRecord[], state.partitions, free);
  }

  /**
   * The next step, if there is one.
   *
   * @param nowMs Monotonic.
   * @param wallMs Wall time, for the record.
   */
  next(state: State, nowMs: number, wallMs: number): Assign | undefined {
    if (state.rebootstrapped === true) {
      return nowMs < this.#leasesExpiredMs
        ? undefined
        : { ...assign(wallMs, []), allowsLeaders: true };
    }
    // `rebalance()` commits a pause that has already expired.
    const isRequested = this.#members.length > 0 && state.pausedUntilMs !== this.#pausedUntilMs &&
      (state.pausedUntilMs ?? 0) <= wallMs;
    this.#pausedUntilMs = state.pausedUntilMs;
    if (state.members !== this.#members) {
      const grew = !samePlacementInputs(this.#members, state.members);
      this.#members = state.members;
      if (grew) {
        this.#changedMs = state.partitions[0]?.inSync.length ? nowMs : -Infinity;
        this.#backoff.clear();
      }
    }
    if (isRequested) {
      this.#changedMs = -Infinity;
      this.#backoff.clear();
    }
    // The member would fill up during the delay.
    if (nowMs < this.deadline && exceedsZoneLimit(state)) this.#changedMs = -Infinity;
    const mayBalance = nowMs >= this.deadline && !(wallMs < (state.pausedUntilMs ?? 0));
    if (this.#idle?.mayBalance === mayBalance && samePlacement(this.#idle.state, state)) {
      this.#idle = { state, mayBalance };
      return undefined;
    }
    const loads = dueLoads(state);
    if (loads.length > 0) return assign(wallMs, loads);
    const free = state.partitions.flatMap(({ leader, recovering }, id) =>
      leader === undefined && recovering === undefined ? [id] : []
    );
    const leads = elected(state.members, state.partitions, free);
    if (leads.length > 0) {
      return assign(
        wallMs,
        leads.map(([partition, lead]) => ({
          partition,
          expectedVersion: state.partitions[partition]!.version,
          lead,
        })),
      );
    }
    const moved = this.#moved(state, mayBalance, nowMs, wallMs) ?? this.#placed(state, wallMs);
    if (moved === undefined && nowMs >= this.#backoff.untilMs && !this.retention.isWaiting) {
      this.#idle = { state, mayBalance };
    }
    return moved;
  }

  /** The moves that the current plan needs. */
  planned(state: State): readonly Move[] {
    const ids = idsByName(state.members);
    const { repairs, moves } = this.planOf(state);
    return [...repairs, ...moves].map((transfer) => moveOf(transfer, ids));
  }

  /** Marks new members that have received their planned replicas, or all of them during a pause. */
  #placed(state: State, wallMs: number): Assign | undefined {
    const waiting = state.members.filter(isJoining);
    if (waiting.length === 0 || awaitsLoads(state)) return undefined;
    const targets = new Set([
      ...wallMs < (state.pausedUntilMs ?? 0) ? [] : this.planned(state).map(({ to }) => to),
      ...state.partitions.flatMap(({ lagging }) => lagging.map(({ member }) => member)),
    ]);
    const placed = waiting.map(({ id }) => id).filter((id) => !targets.has(id));
    return placed.length === 0 ? undefined : { ...assign(wallMs, []), placed };
  }

  /** The target assignment for a state. */
  planOf(state: State): Plan {
    if (
      this.#plan?.state.members !== state.members ||
      this.#plan.state.partitions !== state.partitions ||
      this.#plan.state.zoneLimits !== state.zoneLimits
    ) {
      this.#plan = { state, value: planOf(state) };
    }
    return this.#plan.value;
  }

  #moved(state: State, mayBalance: boolean, nowMs: number, wallMs: number): Assign | undefined {
    const holders = state.members.filter(canHostReplicas);
    if (holders.length === 0) return void this.retention.admit(state, new Map());
    const { replicas, repairs, moves, surplus, lost } = this.planOf(state);
    const ids = idsByName(state.members);
    const members = new Map(state.members.map((member) => [member.id, member]));
    // Moves off a draining member are never delayed.
    const drains = ({ from }: Transfer) =>
      from !== undefined && !canHostReplicas(members.get(ids.get(from)!)!);
    // Loads get the memory and the processor first, unless a drain or `minReplicas` waits.
    const isLoading = awaitsLoads(state);
    const transfers = [...repairs, ...moves.filter((transfer) => mayBalance || drains(transfer))]
      .filter((transfer) => {
        const { loading, minInSync = 1, persistedGeneration } = state
          .partitions[transfer.partition]!;
        return !isLoading ||
          (!loading && (persistedGeneration === undefined || minInSync > 1 || drains(transfer)));
      });
    const changes = new Map<number, PartitionChange>();
    const change = (
      partition: number,
      what: Omit<PartitionChange, "partition" | "expectedVersion">,
    ) => {
      const before = changes.get(partition) ??
        { partition, expectedVersion: state.partitions[partition]!.version };
      changes.set(partition, { ...before, ...what });
    };
    const needsTransfer = (partition: number, to: string) =>
      state.partitions[partition]!.hasData === true || members.get(ids.get(to)!)!.hasAppData;

    for (const partition of lost) {
      const { hasData, lagging, storeGeneration } = state.partitions[partition]!;
      if (hasData === undefined || storeGeneration !== undefined) continue; // replica recovery handles stores
      const target = replicas[partition]!.map((name) => ids.get(name)!);
      if (target.length === 0 || lagging.some(({ member }) => target.includes(member))) continue;
      change(partition, { lost: true, inSync: [], lagging: target });
    }
    // Replicas without data are assigned at once. Transfers have a concurrency limit.
    const withData: Transfer[] = [];
    for (const transfer of transfers) {
      const { partition, to } = transfer;
      if (changes.get(partition)?.lost) continue;
      if (needsTransfer(partition, to)) withData.push(transfer);
      else {
        const record = state.partitions[partition]!;
        const inSync = changes.get(partition)?.inSync ?? record.inSync.map(({ member }) => member);
        change(partition, { inSync: [...inSync, ids.get(to)!] });
      }
    }
    const inProgress = running(state);
    const perMember = this.#window.update(inProgress, nowMs);
    // Transfers by the application keep the fixed limit, since their cost is unknown.
    const limits = holders.some(({ hasAppData }) => hasAppData) ? {} : { perMember };
    const started = [
      ...withData.filter(({ sources }) => sources.length === 0),
      ...nextMoves(withData.filter(({ sources }) => sources.length > 0), inProgress, limits),
    ];
    for (const { partition, to } of started) {
      const record = state.partitions[partition]!;
      const lagging = changes.get(partition)?.lagging ?? record.lagging.map(({ member }) => member);
      change(partition, { lagging: [...lagging, ids.get(to)!] });
    }
    const removals = new Map<number, MemberId>();
    const held = new Set(heldReplicas(state, surplus, this.#full));
    const unwanted = surplus.filter((replica) => !held.has(replica));
    for (const { partition, member } of unwanted) {
      const record = state.partitions[partition]!;
      const holder = members.get(ids.get(member)!)!;
      if (changes.has(partition) || awaitsLagging(record, holder, replicas[partition]!, members)) {
        continue;
      }
      if (record.leader?.member === ids.get(member)) continue; // it hands off leadership first
      if (!removals.has(partition)) removals.set(partition, ids.get(member)!);
    }
    for (const partition of this.retention.admit(state, removals)) {
      const [{ inSync, lagging }, id] = [state.partitions[partition]!, removals.get(partition)!];
      assert(
        id !== state.partitions[partition]!.leader?.member,
        "a rebalance keeps the leader's replica",
      );
      assert(
        !state.partitions[partition]!.recovering,
        "a rebalance removes no replica during a recovery",
      );
      change(partition, { inSync: without(inSync, id), lagging: without(lagging, id) });
    }
    requestHandoffs(state, { replicas, ids, mayBalance }, (partition, { next }) => {
      const { member: from, epoch } = state.partitions[partition]!.leader!;
      if (this.#backoff.admit(partition, { from, to: next, epoch }, nowMs)) {
        change(partition, { nextLeader: next });
      }
    });
    // Replanning picks other, equivalent moves, so later plans record only those that start.
    const waits = new Set(isMoving(state) ? withData : []);
    for (const transfer of started) waits.delete(transfer);
    const fresh = unrecorded(
      state,
      transfers.filter((transfer) => !waits.has(transfer)).map((transfer) => moveOf(transfer, ids)),
    );
    if (changes.size > 0) {
      return {
        ...assign(wallMs, [...changes.values()]),
        ...(fresh.length > 0 && { moves: fresh }),
      };
    }
    const idle = transfers.length === 0 && unwanted.length === 0 &&
      state.partitions.every(({ lagging, nextLeader }) =>
        lagging.length === 0 && nextLeader === undefined
      );
    return idle && isMoving(state) ? { ...assign(wallMs, []), endsRebalance: true } : undefined;
  }
}

function isJoining({ awaitsShare, session }: MemberRecord): boolean {
  return awaitsShare === true && session !== undefined;
}

/** Whether the removal of a surplus replica must wait until lagging ones are in sync. */
function awaitsLagging(
  { inSync, lagging, minInSync = Infinity }: PartitionRecord,
  holder: MemberRecord,
  planned: readonly string[],
  members: ReadonlyMap<MemberId, MemberRecord>,
): boolean {
  const staying = inSync.filter(({ member }) => canHostReplicas(members.get(member)!));
  // A shutdown would end before an eviction.
  const awaitsReturn = holder.leaving !== "permanently" || staying.length < minInSync;
  return lagging.some(({ member }) => {
    const { name, session, quarantine } = members.get(member)!;
    if (member === holder.id || quarantine !== undefined) return false;
    // Two surplus replicas on members that are down would wait for each other.
    return session !== undefined || (awaitsReturn && planned.includes(name));
  });
}

/** Requests leader handoffs toward the plan, without delay if the leader is draining. */
function requestHandoffs(
  state: State,
  { replicas, ids, mayBalance }: {
    readonly replicas: Plan["replicas"];
    readonly ids: ReadonlyMap<string, MemberId>;
    readonly mayBalance: boolean;
  },
  change: (partition: number, what: { readonly next: MemberId }) => void,
): void {
  const eligible = new Set(state.members.filter(canHostReplicas).map(({ id }) => id));
  const pinned = new Map(state.pinned);
  const readOnly = new Set(
    state.members.filter((one) =>
      one.disk === "fails" && canHostReplicas({ ...one, disk: "works" })
    )
      .map(({ id }) => id),
  );
  state.partitions.forEach(
    ({ leader, nextLeader, inSync, storeGeneration, minInSync = 1 }, partition) => {
      if (leader === undefined) return;
      const isUrgent = !eligible.has(leader.member);
      if (!mayBalance && !isUrgent) return;
      const fits = (id: MemberId | undefined): id is MemberId =>
        id !== undefined && eligible.has(id) && inSync.some(({ member }) => member === id);
      // A successor that cannot commit serves fewer reads: it never learns the outcome of the last writes.
      if (
        storeGeneration !== undefined && readOnly.has(leader.member) &&
        inSync.filter(({ member }) => eligible.has(member)).length < minInSync
      ) return;
      const planned = replicas[partition]!.map((name) => ids.get(name));
      if (!isUrgent && pinned.get(partition) === leader.member && planned.includes(leader.member)) {
        return;
      }
      const wanted = isUrgent
        ? planned.find(fits) ?? inSync.map(({ member }) => member).find(fits)
        : planned[0];
      // A pending handoff, which an operator may have requested, completes first.
      if (!fits(nextLeader) && fits(wanted) && wanted !== leader.member) {
        change(partition, { next: wanted });
      }
    },
  );
}

function assign(atMs: number, changes: readonly PartitionChange[]): Assign {
  return { type: "assign", changes, atMs };
}

/** Whether a rebalance is in progress. */
export function isMoving({ rebalance }: State): boolean {
  return rebalance !== undefined && rebalance.durationMs === undefined;
}

/** Moves that the current rebalance has not recorded yet. */
function unrecorded(state: State, moves: readonly Move[]): readonly Move[] {
  if (!isMoving(state) || moves.length === 0) return moves;
  const known = Map.groupBy(state.rebalance!.moves, ({ partition }) => partition);
  return moves.filter(({ partition, to }) => !known.get(partition)?.some((one) => one.to === to));
}

function without(replicas: readonly { readonly member: MemberId }[], id: MemberId): MemberId[] {
  return replicas.flatMap(({ member }) => member === id ? [] : member);
}
