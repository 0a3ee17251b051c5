/**
 * The controller's soft state for one term: session expiry, admission and the next command.
 *
 * @module
 */
import type { Command, End } from "./commands.ts";
import { Control } from "./control.ts";
import { Silence } from "./session_expiry.ts";
import {
  hasOnlyDurableReplica,
  incarnationOf,
  type MemberId,
  memberNamed,
  memberOf,
  type MemberRecord,
  nameOf,
  type State,
} from "./state.ts";

/** A response that needs no commit. */
export type Verdict =
  /** The name has a session, which may be that of a process that has just died. */
  | { readonly type: "wait" }
  | { readonly type: "refused"; readonly reason: string; readonly detail: string }
  /** The incarnation must be above this one. */
  | { readonly type: "older"; readonly life: number }
  | { readonly type: "session"; readonly number: number }
  /** The requester is not a member. */
  | { readonly type: "gone" };

/** A requesting member and its configured partitioning. */
interface Asker {
  readonly member: MemberId;
  readonly partitions?: number;
  readonly hash?: string;
}

/** One controller term. `nowMs` is always monotonic. */
export class ControllerTerm {
  readonly #leaseMs: number;
  readonly #sessions: Silence<number>;
  readonly #down: Silence<string>;
  readonly #control: Control;
  /** When each contender first asked for a name that has a session. */
  readonly #wanted = new Map<string, number>();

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
    this.#sessions = new Silence(leaseMs, leaseMs / 4, nowMs);
    this.#down = new Silence(evictAfterMs, leaseMs / 4, nowMs);
    const longestMs = Math.max(leaseMs, ...state.members.map((member) => member.leaseMs ?? 0));
    this.#control = new Control(longestMs, nowMs, rebalanceDelayMs);
  }

  /** Records a renewal. @returns The response, unless a session must be opened first. */
  renewed(
    state: State,
    asker: Asker & { readonly start: string },
    nowMs: number,
  ): Verdict | undefined {
    const record = memberOf(state, asker.member);
    if (record === undefined) return { type: "gone" };
    if (record.session === undefined) return otherSettings(state, asker);
    if (record.session.start !== asker.start) return this.#taken(record, asker.start, nowMs);
    return this.#sessions.heard(record.session.number, nowMs)
      ? { type: "session", number: record.session.number }
      : { type: "wait" };
  }

  /** Why a member cannot join now, or `undefined` if it can. */
  objection(
    state: State,
    asker: Asker & { readonly addr: string },
    nowMs: number,
  ): Verdict | undefined {
    if (state.cluster === "") return { type: "wait" };
    const { member, addr } = asker;
    const known = memberNamed(state, nameOf(member));
    const other = otherSettings(state, asker);
    if (other !== undefined || known === undefined) return other;
    if (known.id !== member && incarnationOf(member) <= incarnationOf(known.id)) {
      return { type: "older", life: incarnationOf(known.id) };
    }
    const isSame = known.id === member && known.addr === addr;
    return isSame || known.session === undefined ? undefined : this.#taken(known, member, nowMs);
  }

  /** Stops renewing a session, and returns the command that ends it. */
  end(state: State, what: Pick<End, "member" | "session" | "atMs">, nowMs: number): End {
    this.#sessions.end(what.session, nowMs);
    return { type: "end", ...what, leads: this.#control.successors(state, what.session) };
  }

  /** Advances the expiry timers. @returns The next command to commit, if any. */
  next(state: State, nowMs: number, wallMs: number): Command | undefined {
    if (state.cluster === "") return undefined;
    const live = new Map<number, MemberRecord>();
    const down: MemberId[] = [];
    for (const member of state.members) {
      if (member.session !== undefined) live.set(member.session.number, member);
      else if (!hasOnlyDurableReplica(state, member.id)) down.push(member.id);
    }
    const [session] = this.#sessions.look(live.keys(), nowMs, (one) => live.get(one)!.leaseMs);
    const [gone] = this.#down.look(down, nowMs);
    if (session !== undefined) {
      const atMs = wallMs - Math.round(nowMs - this.#sessions.heardMs(session)!);
      return this.end(state, { member: live.get(session)!.id, session, atMs }, nowMs);
    }
    if (gone !== undefined) return { type: "evict", member: gone, reason: "evicted", atMs: wallMs };
    return this.#control.next(state, nowMs, wallMs);
  }

  /**
   * Refuses a name only if its session was renewed well after the first request, since a last
   * renewal may arrive after its process died.
   */
  #taken(
    { session, addr, leaseMs = this.#leaseMs }: MemberRecord,
    asker: string,
    nowMs: number,
  ): Verdict {
    const key = `${session!.number} ${asker}`;
    const sinceMs = this.#wanted.get(key) ?? nowMs;
    this.#wanted.set(key, sinceMs);
    if (this.#wanted.size > MOST_WANTED) this.#wanted.delete(this.#wanted.keys().next().value!);
    const heardMs = this.#sessions.heardMs(session!.number) ?? 0;
    return heardMs <= sinceMs + leaseMs
      ? { type: "wait" }
      : { type: "refused", reason: "nameTaken", detail: addr };
  }
}

const MOST_WANTED = 1_024;

function otherSettings(state: State, { partitions, hash }: Asker): Verdict | undefined {
  const { length } = state.partitions;
  const detail = partitions !== undefined && partitions !== length
    ? `this cluster has ${length} partitions, and ${partitions} were asked for`
    : hash !== undefined && hash !== state.hash
    ? `this cluster finds partitions by ${state.hash}, and ${hash} was asked for`
    : undefined;
  return detail === undefined ? undefined : { type: "refused", reason: "otherSettings", detail };
}
