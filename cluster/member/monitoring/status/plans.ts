/**
 * `GET /plan`: what would move, now or with other members. It changes nothing.
 *
 * @module
 */
import type { Context } from "hono";
import type { MoveStatus, Planned } from "../../../../dashboard/status.ts";
import { compareNames } from "../../../../kit/pure/names.ts";
import { shown } from "../../../../kit/pure/words.ts";
import { heldReplicasOf } from "../../../coordination/core/replicas/probation.ts";
import { Rebalancer } from "../../../coordination/core/replicas/rebalancer.ts";
import {
  memberId,
  memberNamed,
  type MemberRecord,
  nameOf,
  type State,
} from "../../../coordination/core/state.ts";
import { tableOf } from "../../../coordination/gossip/core/table.ts";
import type { Reporter } from "./reporter.ts";

/** The limit on hypothetical members in a plan. */
const MAX_ADDED_MEMBERS = 100;
/** Planning blocks the event loop and is unauthenticated, so it is limited to this share of the time, plus a burst. */
const TIME_SHARE = 0.1;
const BURST_MS = 2_000;

/** Handles plan requests. */
export class Plans {
  /** When the time budget is fully replenished. */
  #paidMs = -Infinity;

  /** Takes any number of `drain=NAME` and of `add=NAME` or `add=NAME@ZONE`. */
  handle(c: Context, reporter: Reporter | undefined): Response {
    c.header("cache-control", "no-store");
    if (reporter === undefined || reporter.runtime.state.members.length === 0) {
      return c.json({ error: "this member belongs to no cluster yet" }, 503);
    }
    const { clock, state: current } = reporter.runtime;
    const beganMs = clock.now();
    const waitMs = this.#paidMs - BURST_MS - beganMs;
    if (waitMs > 0) {
      const seconds = Math.ceil(waitMs / 1_000);
      c.header("retry-after", String(seconds));
      return c.json({ error: `too many plans were asked for: try again in ${seconds} s` }, 429);
    }
    try {
      const state = hypotheticalState(
        current,
        c.req.queries("drain") ?? [],
        c.req.queries("add") ?? [],
      );
      const moves = reporter.hasConsensus ? plannedMoves(state) : computedMoves(state);
      const held = heldReplicasOf(state);
      return c.json({ moves, dropped: droppedOf(state, moves), ...(held.length > 0 && { held }) });
    } catch (error) {
      if (error instanceof RangeError) return c.json({ error: error.message }, 400);
      throw error;
    } finally {
      this.#paidMs = Math.max(this.#paidMs, beganMs) + (clock.now() - beganMs) / TIME_SHARE;
    }
  }
}

/** The state with some members drained, and others added. @throws {RangeError} If the change is invalid. */
function hypotheticalState(
  state: State,
  drained: readonly string[],
  added: readonly string[],
): State {
  const unknown = drained.find((name) => memberNamed(state, name) === undefined);
  if (unknown !== undefined) throw new RangeError(`there is no member named ${shown(unknown)}`);
  if (added.length > MAX_ADDED_MEMBERS) {
    throw new RangeError(`at most ${MAX_ADDED_MEMBERS} members can be added`);
  }
  const members = state.members.map((member): MemberRecord =>
    drained.includes(member.name) ? { ...member, weight: 0 } : member
  );
  const { replicas, minReplicas, hasAppData, durable } = members[0]!;
  const usual = {
    replicas,
    minReplicas,
    hasAppData,
    durable,
    weight: 1,
    services: {},
    metadata: {},
  };
  for (const text of added) {
    const [, name, zone] = /^([^@]+)(?:@(.+))?$/.exec(text) ?? [];
    if (name === undefined || members.some((member) => member.name === name)) {
      throw new RangeError(`${shown(text)} must be NAME or NAME@ZONE, with a name that is free`);
    }
    const session = { number: 0, processId: "" };
    members.push({
      ...usual,
      id: memberId(name, 0),
      name,
      addr: "",
      session,
      ...(zone && { zone }),
    });
  }
  if (!members.some(canHold)) throw new RangeError("no member would be left to hold partitions");
  return { ...state, members: members.sort((a, b) => compareNames(a.name, b.name)) };
}

function canHold({ session, weight, leaving }: MemberRecord): boolean {
  return session !== undefined && weight > 0 && leaving === undefined;
}

function plannedMoves(state: State): readonly MoveStatus[] {
  return new Rebalancer().planned(state)
    .map(({ partition, from, to }) => ({ partition, from: from && nameOf(from), to: nameOf(to) }));
}

function droppedOf(
  { members, partitions }: State,
  moves: readonly MoveStatus[],
): Planned["dropped"] {
  const drained = new Set(members.flatMap(({ name, weight }) => weight === 0 ? name : []));
  const moved = new Set(moves.map(({ partition, from }) => `${partition} ${from}`));
  return partitions.flatMap(({ inSync }, partition) =>
    inSync.map(({ member }) => ({ partition, from: nameOf(member) }))
      .filter(({ from }) => drained.has(from) && !moved.has(`${partition} ${from}`))
  );
}

/** With gossip the table follows from the members alone. */
function computedMoves({ members, partitions }: State): readonly MoveStatus[] {
  const targets = members.filter(canHold)
    .map(({ name, zone, weight, replicas }) => ({ name, zone, weight, replicas }));
  return tableOf(targets, partitions.length).flatMap((row, partition) => {
    const today = partitions[partition]!.inSync.map(({ member }) => nameOf(member));
    const sources = today.filter((name) => !row.includes(name));
    return row.filter((name) => !today.includes(name))
      .map((to, i) => ({ partition, from: sources[i], to }));
  });
}
