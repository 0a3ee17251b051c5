/**
 * Limits the replicas of a small zone whose members lack the memory for its share. The limits are
 * part of the state, so a new controller plans as its predecessor did.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import type { Plan } from "../../placement/mod.ts";
import { exceeds } from "../../placement/shares.ts";
import type { LimitZone } from "../commands.ts";
import type { State } from "../state.ts";
import { type Demand, PartitionSizes } from "./partition_sizes.ts";
import { zoneLimitOf } from "./planning.ts";
import { type BurdenedMember, burdenedMembers } from "./zone_shares.ts";

/** A limit falls when the plan fills a member beyond this, which leaves time for the moves. */
const HIGH_SHARE = 0.9;
/** A new limit fills members up to this, which is below the warning in health. */
const TARGET_SHARE = 0.75;
/** A limit rises once there has been room for this long. */
const MIN_HOLD_MS = 30_000;
/** The wait doubles up to this whenever a limit falls within this time of a rise. */
const MAX_HOLD_MS = 16 * 60_000;
/** While the members stay the same, sizes are compared with budgets at this interval. */
const CHECK_MS = 200;

/** Decides on the limits of zones for one controller term. */
export class ZoneLimits {
  readonly sizes: PartitionSizes = new PartitionSizes();
  #roomSinceMs = new Map<string, number>();
  #holdMs = MIN_HOLD_MS;
  #raisedMs: number | undefined;
  #idle: { readonly members: State["members"]; readonly untilMs: number } | undefined;

  /** The next change of a limit, if one is due. @param plan Returns the plan for this state. */
  next(state: State, nowMs: number, plan: () => Plan): LimitZone | undefined {
    if (state.members === this.#idle?.members && nowMs < this.#idle.untilMs) return undefined;
    const members = burdenedMembers(state).filter(({ spread, relaxed }) =>
      exceeds(spread, relaxed)
    );
    const command = this.#lower(state, members, nowMs, plan) ?? this.#raise(state, members, nowMs);
    if (command === undefined) this.#idle = { members: state.members, untilMs: nowMs + CHECK_MS };
    return command;
  }

  #lower(
    state: State,
    members: readonly BurdenedMember[],
    nowMs: number,
    plan: () => Plan,
  ): LimitZone | undefined {
    for (const { name, zone, weight, planned, relaxed } of members) {
      if (!exceeds(planned, relaxed)) continue;
      for (const demand of this.sizes.demandsOn(state, name) ?? []) {
        // A member with a large budget must not pass its replicas to members that are fuller.
        const highShare = Math.max(HIGH_SHARE, demand.meanShare);
        if (capacityOf(demand, highShare) >= planned) continue;
        if (plannedShareOf(demand, plan(), name) <= highShare) continue;
        const limit = capacityOf(demand, Math.max(TARGET_SHARE, demand.meanShare)) / weight;
        if (limit >= zoneLimitOf(state, zone)) continue;
        assert(limit < planned / weight, "a lower limit takes replicas off its zone");
        this.#backOff(nowMs);
        this.#roomSinceMs.delete(zone);
        return { type: "limitZone", zone, limit };
      }
    }
    return undefined;
  }

  #raise(state: State, members: readonly BurdenedMember[], nowMs: number): LimitZone | undefined {
    const raises = (state.zoneLimits ?? []).flatMap(([zone, current]) => {
      const limits = members.filter((one) => one.zone === zone).map((one) =>
        this.#room(state, one)
      );
      const limit = Math.min(...limits);
      return limit > current ? { zone, limit } : [];
    });
    this.#roomSinceMs = new Map(
      raises.map(({ zone }) => [zone, this.#roomSinceMs.get(zone) ?? nowMs]),
    );
    const due = raises.find(({ zone }) => nowMs >= this.#roomSinceMs.get(zone)! + this.#holdMs);
    if (due === undefined) return undefined;
    this.#raisedMs = nowMs;
    return { type: "limitZone", zone: due.zone, ...(due.limit < Infinity && { limit: due.limit }) };
  }

  /** The highest limit for which a member is known to have room. */
  #room(state: State, { name, weight, spread }: BurdenedMember): number {
    const demands = this.sizes.demandsOn(state, name);
    if (demands === undefined || !this.sizes.isComplete(state)) return 0;
    const capacity = Math.min(...demands.map((demand) => capacityOf(demand, TARGET_SHARE)));
    return capacity >= spread ? Infinity : capacity / weight;
  }

  #backOff(nowMs: number): void {
    if (this.#raisedMs === undefined) return;
    const isRelapse = nowMs - this.#raisedMs < MAX_HOLD_MS;
    this.#holdMs = isRelapse ? Math.min(2 * this.#holdMs, MAX_HOLD_MS) : MIN_HOLD_MS;
    this.#raisedMs = undefined;
  }
}

/**
 * The number of partitions that fit even if they are the largest. It does not depend on the
 * placement, so the moves that a limit causes cannot change that limit.
 */
function capacityOf({ shares }: Demand, maxShare: number): number {
  let [count, total] = [0, 0];
  for (const share of shares.toSorted().reverse()) {
    total += share;
    if (total > maxShare) break;
    count++;
  }
  return count;
}

function plannedShareOf({ shares }: Demand, { replicas }: Plan, name: string): number {
  return shares.reduce((sum, share, id) => replicas[id]!.includes(name) ? sum + share : sum, 0);
}
