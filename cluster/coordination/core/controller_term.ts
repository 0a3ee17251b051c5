/**
 * The controller's soft state for one term: session expiry, admission and the next command.
 *
 * @module
 */
import { assert } from "../../../kit/pure/assert.ts";
import { trimOldest } from "../../../kit/pure/trim_oldest.ts";
import type { Command, End, Evict } from "./commands.ts";
import { Quarantines } from "./health/quarantines.ts";
import { missingMembers, ShortfallTracker } from "./health/shortfall.ts";
import { isNameOfDirectory, liveHoldersBeside, replacementObstacle } from "./replicas/displaced.ts";
import { Rebalancer } from "./replicas/rebalancer.ts";
import { isEvictable } from "./replicas/recovery.ts";
import type { ReplicaRetention } from "./replicas/replica_retention.ts";
import type { MemoryReport } from "./replicas/partition_sizes.ts";
import { ZoneLimits } from "./replicas/zone_limits.ts";
import { ExpiryTracker } from "./sessions/session_expiry.ts";
import {
  type Annotations,
  departureOf,
  incarnationOf,
  type MemberId,
  memberNamed,
  memberOf,
  type MemberRecord,
  memberWithSession,
  nameOf,
  type Profile,
  type Quarantine,
  type Session,
  type State,
} from "./state.ts";
import { dueUpgrade, incompatibility } from "./levels.ts";
import { isPersistenceDue, replacedMember } from "./persistence/loads.ts";
import { LeaseExtensions, type LeaseRequest } from "./sessions/lease_extensions.ts";
import { intervalOf, timingOf } from "./timing.ts";

/** A response that needs no commit. */
export type Verdict =
  /** The name has a session, which may be that of a process that has just died. */
  | { readonly type: "wait" }
  | { readonly type: "refused"; readonly reason: string; readonly detail: string }
  /** The incarnation must be above this one. */
  | { readonly type: "older"; readonly incarnation: number }
  /** The name belongs to a directory. Only a request with `mayRename` gets this. */
  | { readonly type: "rename" }
  /** With `readsFrom`, it is also a read lease for states from that version on. `leaseMs` grants an extension. */
  | {
    readonly type: "session";
    readonly number: number;
    readonly readsFrom?: number;
    readonly leaseMs?: number;
  }
  /** The requester is not a member. */
  | { readonly type: "gone" };

/** A requesting member and its configured partitioning. */
interface Requester {
  readonly member: MemberId;
  readonly partitions?: number;
  readonly hash?: string;
  readonly profile: Pick<
    Profile,
    "protocols" | "persists" | "leaseMs" | "onProbation" | "disk" | "origin"
  >;
}

/** A request to renew a session. */
interface Renewal extends Requester {
  readonly processId: string;
  readonly unreachable?: readonly MemberId[];
  readonly memory?: MemoryReport;
  readonly staleVersion?: number;
  readonly extendedLeaseMs?: number;
  readonly uncompared?: true;
}

/** One controller term. `nowMs` is always monotonic. */
export class ControllerTerm {
  readonly #leaseMs: number;
  /** The wall time of this term's first decision. */
  #firstWallMs: number | undefined;
  /** The members that have renewed in this term. */
  readonly #heard = new Set<MemberId>();
  readonly #shortfall = new ShortfallTracker();
  readonly #sessions: ExpiryTracker<number>;
  readonly #down: ExpiryTracker<string>;
  readonly #revocations: ExpiryTracker<string>;
  readonly #rebalancer: Rebalancer;
  readonly #zoneLimits = new ZoneLimits();
  readonly #quarantines: Quarantines;
  readonly #extensions: LeaseExtensions;
  /** When each contender first asked for a name that has a session. */
  readonly #contenders = new Map<string, number>();
  /** The processes that have closed most recently. */
  readonly #departed = new Set<string>();
  /** Until when each process that has announced its exit gets no session, as a renewal may still be in flight. */
  readonly #exited = new Map<string, number>();
  /** The records that still show a probation whose end a renewal has announced. */
  readonly #established = new WeakSet<MemberRecord>();
  /** The sessions whose latest renewal reported a replica that was loaded and not yet compared. */
  readonly #uncompared = new WeakSet<Session>();

  constructor(
    state: State,
    { leaseMs, evictAfterMs, rebalanceDelayMs }: {
      readonly leaseMs: number;
      readonly evictAfterMs: number;
      readonly rebalanceDelayMs?: number | undefined;
    },
    nowMs: number,
  ) {
    this.#leaseMs = leaseMs;
    const { renewalMs } = timingOf(leaseMs);
    this.#sessions = new ExpiryTracker(leaseMs, renewalMs, nowMs);
    this.#down = new ExpiryTracker(evictAfterMs, renewalMs, nowMs);
    this.#revocations = new ExpiryTracker(leaseMs, renewalMs, nowMs);
    this.#quarantines = new Quarantines(leaseMs, evictAfterMs);
    this.#extensions = new LeaseExtensions(nowMs);
    const longestMs = Math.max(leaseMs, ...state.members.map((member) => member.leaseMs ?? 0));
    this.#rebalancer = new Rebalancer(longestMs, nowMs, rebalanceDelayMs);
  }

  /** The limit on concurrent transfers, which needs the round trips to their members. */
  get transferWindow(): Pick<Rebalancer, "duePings" | "pinged"> {
    return this.#rebalancer;
  }

  /** The removals of replicas that wait for confirmation. */
  get retention(): Pick<ReplicaRetention, "queries" | "settled"> {
    return this.#rebalancer.retention;
  }

  /** Takes the members whose memory budget is full. */
  setFull(members: readonly MemberId[]): void {
    this.#rebalancer.setFull(members);
  }

  /** Records a renewal. @returns The response, unless a session must be opened first. */
  renewed(
    state: State,
    requester: Renewal,
    nowMs: number,
  ): Verdict | undefined {
    const record = memberOf(state, requester.member);
    if (record === undefined) return { type: "gone" };
    const refusal = otherProtocol(state, requester);
    if (refusal !== undefined) return refusal;
    if (this.#departed.has(requester.processId)) return { type: "wait" };
    if (nowMs < (this.#exited.get(requester.processId) ?? -Infinity)) return { type: "wait" };
    // A member that receives no state could not hand off, so its session must expire.
    if ((requester.staleVersion ?? Infinity) < state.version) return { type: "wait" };
    // The budget of a new member must be known before its session opens and it gets a share.
    if (requester.memory) this.#zoneLimits.sizes.record(state, record, requester.memory);
    if (record.session === undefined) return otherSettings(state, requester);
    if (record.session.processId !== requester.processId) {
      return this.#nameConflict(record, requester.processId, nowMs);
    }
    this.#quarantines.renewed(record.id, requester.unreachable ?? [], nowMs);
    trimOldest(this.#heard.add(record.id), MAX_REMEMBERED);
    if (requester.uncompared) this.#uncompared.add(record.session);
    else this.#uncompared.delete(record.session);
    if (record.onProbation && !requester.profile.onProbation) this.#established.add(record);
    if (!this.#sessions.renew(record.session.number, nowMs)) return { type: "wait" };
    assert(!this.#sessions.hasExpired(record.session.number), "an expired session gets no lease");
    const leaseMs = this.#extensions.grant(record, this.#leaseOf(requester), nowMs);
    const extension = leaseMs !== undefined && { leaseMs };
    return {
      type: "session",
      number: record.session.number,
      readsFrom: state.version,
      ...extension,
    };
  }

  /** The command that lengthens or shortens a member's lease as its renewal asks. It needs no proof of leadership. */
  adjustLease(state: State, renewal: Renewal, nowMs: number): Command | undefined {
    const record = memberOf(state, renewal.member);
    if (record?.session?.processId !== renewal.processId) return undefined;
    if (this.#sessions.hasExpired(record.session.number)) return undefined;
    return this.#extensions.adjust(record, this.#leaseOf(renewal), nowMs);
  }

  #leaseOf({ profile, extendedLeaseMs = 0 }: Renewal): LeaseRequest {
    const configuredMs = profile.leaseMs ?? this.#leaseMs;
    return { configuredMs, wantedMs: Math.max(configuredMs, extendedLeaseMs) };
  }

  /** The quarantine in which a member's next session starts, if any. */
  admit(state: State, member: MemberId, nowMs: number): Quarantine | undefined {
    return this.#quarantines.admit(state, member, nowMs);
  }

  /** The fields that a `join` or `open` must keep, since each replaces the member's record. */
  annotations(state: State, member: MemberId, wallMs: number): Annotations {
    this.#firstWallMs ??= Math.round(wallMs);
    const { joinedMs } = memberNamed(state, nameOf(member)) ?? { joinedMs: Math.round(wallMs) };
    const shortfall = this.#shortfall.current(state);
    return { ...joinedMs !== undefined && { joinedMs }, ...shortfall && { shortfall } };
  }

  /** The command to commit for a member's request. The removal of an evicted member only ends the wait for it. */
  commandFor(state: State, command: Command): Command {
    if (command.type !== "evict" || command.reason !== "removed") return command;
    const name = nameOf(command.member);
    const { incarnation } = departureOf(state, name) ?? {};
    const isEvicted = incarnation === undefined || incarnation === incarnationOf(command.member);
    if (!isEvicted || !missingMembers(state).includes(name)) return command;
    this.#shortfall.dismiss(state, name);
    return this.#shortfall.next(state) ?? command;
  }

  /** Why a member cannot join now, or `undefined` if it can. */
  checkJoin(
    state: State,
    requester: Requester & { readonly addr: string; readonly mayRename?: true },
    nowMs: number,
  ): Verdict | undefined {
    if (state.cluster === "") return { type: "wait" };
    const { member, addr } = requester;
    const known = memberNamed(state, nameOf(member));
    const other = otherProtocol(state, requester) ?? otherSettings(state, requester);
    if (other !== undefined) return other;
    if (requester.mayRename && isNameOfDirectory(state, member, requester.profile)) {
      return { type: "rename" };
    }
    if (known === undefined) return undefined;
    if (known.id !== member && incarnationOf(member) <= incarnationOf(known.id)) {
      return { type: "older", incarnation: incarnationOf(known.id) };
    }
    if (known.id === member && known.addr === addr) return undefined;
    if (known.session !== undefined) return this.#nameConflict(known, member, nowMs);
    if (known.id === member) return undefined;
    // A peer that has crashed too keeps its session for a moment, and must not count as a holder.
    const isOverdue = ({ session, leaseMs = this.#leaseMs }: MemberRecord) =>
      nowMs - (this.#sessions.lastContactMs(session!.number) ?? nowMs) >
      intervalOf(leaseMs, "overdueMs");
    if (liveHoldersBeside(state, known).some(isOverdue)) return { type: "wait" };
    const detail = replacementObstacle(state, known, requester.profile);
    return detail === undefined ? undefined : { type: "refused", reason: "otherSettings", detail };
  }

  /** Ends a closing member's session. A renewal that is still under way must not open another. */
  depart(state: State, what: Pick<End, "member" | "session" | "atMs">, nowMs: number): End {
    const processId = memberWithSession(state, what.session)?.session?.processId;
    if (processId !== undefined) trimOldest(this.#departed.add(processId), MAX_REMEMBERED);
    return this.#end(state, what, nowMs);
  }

  /** Expires the session of a process that has announced its exit. It counts as a crash. */
  exited(state: State, session: number, nowMs: number): void {
    const processId = memberWithSession(state, session)?.session?.processId;
    if (processId === undefined) return;
    trimOldest(this.#exited.set(processId, nowMs + this.#leaseMs), MAX_REMEMBERED);
    this.#sessions.end(session, nowMs);
  }

  /** Stops renewing a session, and returns the command that ends it. */
  #end(state: State, what: Pick<End, "member" | "session" | "atMs">, nowMs: number): End {
    this.#sessions.end(what.session, nowMs);
    return { type: "end", ...what, leads: this.#rebalancer.successors(state, what.session) };
  }

  /**
   * Advances the expiry timers.
   *
   * @param mayPlace Whether partitions may be assigned.
   * @returns The next command to commit, if any.
   */
  next(
    state: State,
    nowMs: number,
    wallMs: number,
    maxLevel: number,
    mayPlace: boolean = true,
  ): Command | undefined {
    if (state.cluster === "") return undefined;
    this.#firstWallMs ??= Math.round(wallMs);
    this.#extensions.prune(state);
    const live = new Map<number, MemberRecord>();
    const down: MemberRecord[] = [];
    for (const member of state.members) {
      if (member.session !== undefined) live.set(member.session.number, member);
      else if (isEvictable(state, member)) down.push(member);
    }
    const [session] = this.#sessions.tick(live.keys(), nowMs, (one) => live.get(one)!.leaseMs);
    // While old leases run out, a member that was given up can still return.
    const known = state.rebootstrapped ? undefined : down.find(({ isGone }) => isGone)?.id;
    const [gone = known ?? replacedMember(state)] = this.#down.tick(
      down.map(({ id }) => id),
      nowMs,
    );
    const revoked = this.#expiredRevocation(state, nowMs);
    if (session !== undefined) {
      assert(
        this.#sessions.hasExpired(session),
        "the controller ends only sessions that have expired",
      );
      const { name, leaving } = live.get(session)!;
      if (leaving === undefined) this.#quarantines.expired(name, nowMs);
      const atMs = wallMs - Math.round(nowMs - this.#sessions.lastContactMs(session)!);
      return this.#end(state, { member: live.get(session)!.id, session, atMs }, nowMs);
    }
    if (revoked !== undefined) return revoked;
    if (gone !== undefined) {
      const member = memberOf(state, gone)!;
      // A member that this term has never heard crashed before it, and so before all its joins.
      const latestMs = this.#heard.has(gone) ? Infinity : this.#firstWallMs;
      const crashMs = Math.min(member.lastSeenMs ?? Infinity, latestMs);
      this.#shortfall.evicting(state, member, crashMs, this.#leaseMs, latestMs);
    }
    // The record comes first, so that no state between it and the eviction looks healthy.
    const annotation = this.#shortfall.next(state);
    if (annotation !== undefined) return annotation;
    if (gone !== undefined) {
      return this.evict(state, { member: gone, reason: "evicted", atMs: wallMs });
    }
    const level = dueUpgrade(state);
    if (level !== undefined && level <= maxLevel) return { type: "upgrade", level };
    if (isPersistenceDue(state)) return { type: "persist" };
    const name = state.members.find((member) => this.#established.has(member))?.name;
    if (name !== undefined) return { type: "update", name, profile: { onProbation: false } };
    if (!mayPlace) return undefined;
    return this.#quarantines.next(state, nowMs) ??
      this.#limitZone(state, nowMs) ?? this.#rebalancer.next(state, nowMs, wallMs);
  }

  /** The command that removes a member that is down. It says whether the replicas that remain are in doubt. */
  evict(state: State, what: Pick<Evict, "member" | "reason" | "atMs">): Evict {
    const uncompared = state.members.some(({ session }) =>
      session && this.#uncompared.has(session)
    );
    return { type: "evict", ...what, ...(uncompared && { uncompared }) };
  }

  #limitZone(state: State, nowMs: number): Command | undefined {
    return this.#zoneLimits.next(state, nowMs, () => this.#rebalancer.planOf(state));
  }

  /** For a member that renews its session, but does not receive the state. */
  #expiredRevocation(state: State, nowMs: number): Command | undefined {
    const all = new Map(state.revocations?.map((one) => [`${one.session} ${one.version}`, one]));
    const leaseOf = (key: string) => memberWithSession(state, all.get(key)!.session)?.leaseMs;
    const expired = all.get(this.#revocations.tick(all.keys(), nowMs, leaseOf).at(-1) ?? "");
    return expired && { type: "revoked", session: expired.session, through: expired.version };
  }

  /**
   * Refuses a name only if its session was renewed well after the first request, since a last
   * renewal may arrive after its process died.
   */
  #nameConflict(
    { session, addr, leaseMs = this.#leaseMs }: MemberRecord,
    requester: string,
    nowMs: number,
  ): Verdict {
    const key = `${session!.number} ${requester}`;
    const sinceMs = this.#contenders.get(key) ?? nowMs;
    trimOldest(this.#contenders.set(key, sinceMs), MAX_REMEMBERED);
    const lastContactMs = this.#sessions.lastContactMs(session!.number) ?? 0;
    return lastContactMs <= sinceMs + leaseMs
      ? { type: "wait" }
      : { type: "refused", reason: "nameTaken", detail: addr };
  }
}

const MAX_REMEMBERED = 1_024;

function otherSettings(state: State, { partitions, hash }: Requester): Verdict | undefined {
  const { length } = state.partitions;
  const detail = partitions !== undefined && partitions !== length
    ? `this cluster has ${length} partitions, and ${partitions} were asked for`
    : hash !== undefined && hash !== state.hash
    ? `this cluster finds partitions by ${state.hash}, and ${hash} was asked for`
    : undefined;
  return detail === undefined ? undefined : { type: "refused", reason: "otherSettings", detail };
}

function otherProtocol(state: State, { profile }: Requester): Verdict | undefined {
  const detail = incompatibility(state, profile);
  return detail === undefined ? undefined : { type: "refused", reason: "otherSettings", detail };
}
