/**
 * Decides what a member does when it meets a separately bootstrapped cluster of its name and secret.
 *
 * A seed that restarts empty while its cluster is unreachable bootstraps such a cluster. It gives
 * that up as long as it is alone. Between any other two clusters, only an operator can choose.
 *
 * @module
 */
import { compareNames } from "../../../../kit/pure/names.ts";
import type { State } from "../state.ts";
import { type Hello, isAfter, lineageOf } from "./hello.ts";

/** The part of a hello that the decision depends on. */
export type Party = Pick<Hello, "addr" | "seeds" | "toSeed" | "disk" | "cluster">;

/** Whether a cluster has anything that a user has written. */
export function holdsData({ settings, partitions, queues = [] }: State): boolean {
  return settings.length > 0 || partitions.some(({ hasData }) => hasData) ||
    queues.some(({ paused }) => paused);
}

/**
 * @returns `yield` if the local member must give up its cluster, `report` if both clusters continue
 * to serve, and `undefined` if there is no second cluster.
 */
export function judgeRival(own: Party, other: Party): "yield" | "report" | undefined {
  if (own.cluster === undefined || other.cluster === undefined) return undefined;
  if (lineageOf(own.cluster.id) === lineageOf(other.cluster.id)) return undefined;
  if (mayYield(own, other) && !(mayYield(other, own) && outranks(own, other))) return "yield";
  return own.cluster.hasLeader && other.cluster.hasLeader ? "report" : undefined;
}

/**
 * Survivors without a majority count too, as they would give up their data to join the lone member.
 * Those with persistence never do, and may only be left over from an earlier cluster.
 */
function mayYield(lone: Party, other: Party): boolean {
  const { hasLeader, position: [, , lastIndex] } = other.cluster!;
  return lone.cluster!.lone !== undefined && !isOriginal(lone, other) &&
    (other.toSeed === true || other.seeds.includes(lone.addr)) &&
    (hasLeader || (!other.disk && lastIndex > 0));
}

/**
 * Whether a lone member has data and ran first, so that the other is the second cluster. A position
 * dates only the latest bootstrap, so a cluster that has re-bootstrapped may be older than it looks.
 */
function isOriginal({ cluster: lone }: Party, { cluster: other }: Party): boolean {
  return lone!.lone === "written" && lone!.position[0] < other!.position[0] &&
    !isAfter(other!.id, `${lineageOf(other!.id)}.1`);
}

/** Of two lone members that are each other's seeds, the one with data stays, or else the older. */
function outranks({ cluster: a }: Party, { cluster: b }: Party): boolean {
  if (a!.lone !== b!.lone) return a!.lone === "written";
  return (a!.position[0] - b!.position[0] || compareNames(a!.id, b!.id)) < 0;
}
