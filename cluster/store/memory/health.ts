/**
 * What an operator should know of memory pressure, with the remedy.
 *
 * @module
 */
import {
  type ConsumerPressures,
  describeConsumer,
  MANAGED_CONSUMERS,
  type ManagedConsumer,
  managedConsumerOf,
} from "../core/memory/consumers.ts";
import { isCollectionKey } from "../core/keys.ts";
import { managedPressuresOf } from "../core/memory/reserve.ts";
import { PORTIONS, THRESHOLDS } from "../core/memory/thresholds.ts";
import type { Usage } from "../core/memory/usage.ts";
import type { Pressure } from "../wire/methods.ts";

const MIB = 1024 * 1024;

/** @param smallZone The member's zone, if it has too few members for an even share. */
export function remedyFor(smallZone: string | undefined): string {
  const where = smallZone ? ` to zone ${JSON.stringify(smallZone)}` : "";
  return `delete data, add members${where} or raise maxDataBytes`;
}

/** @param zone Empty for the members without a zone. */
export function limitedZoneReason(zone: string): string {
  const name = `zone ${JSON.stringify(zone)}`;
  const [cause, remedy] = zone === ""
    ? ["the members without a zone lack the memory for their", "set 'zone' on all members"]
    : [`${name} lacks the memory for its`, `add members to ${name}`];
  return `${cause} share of the replicas, so partitions may span only two zones: ${remedy}, or delete data`;
}

export function fullMemberReason(name: string, pressure: Pressure, remedy: string): string {
  const reason = `the memory budget of ${name} is full, so ${consequenceOf(pressure)}`;
  for (const consumer of MANAGED_CONSUMERS) {
    const queues = describeQueues(consumer, pressure);
    if (queues.length === 0 && !pressure.large?.includes?.(consumer.namespace)) continue;
    const held = queues.length > 0 && pressure[consumer.field]!.share >= THRESHOLDS.reserveEnd
      ? `, and only ${consumer.freeingJobs} run in ${queues.join(", ")}`
      : "";
    return `${reason}${held}: ${consumer.remedy}`;
  }
  return `${reason}: ${remedy}`;
}

export function fullStoreReason(name: string, namespace: string): string {
  const subject = describeConsumer(namespace);
  return isCollectionKey(namespace)
    ? `${subject} are full on ${name}: remove items or raise their maxBytes`
    : `${subject} is full on ${name}: delete entries or raise its maxBytes`;
}

export function nearlyFullReason(usage: Usage, budgetBytes: number, remedy: string): string {
  const reason = `data takes ${
    Math.floor(100 * usage.pinnedBytes / budgetBytes)
  } % of the memory budget of ${Math.round(budgetBytes / MIB)} MiB`;
  const cause = MANAGED_CONSUMERS.find(({ namespace }) =>
    usage.bytesOf(namespace) > PORTIONS.likelyCause * budgetBytes
  );
  if (cause === undefined) return `${reason}: ${remedy}`;
  const queues = describeQueues(cause, managedPressuresOf(usage, budgetBytes)).join(", ") ||
    describeConsumer(cause.namespace);
  return `${reason}, much of it in ${queues}: ${cause.remedy}`;
}

/** No store shows these bytes, so deleting data would not help. */
export function keptResultsReason(
  { deduplicationBytes }: Usage,
  budgetBytes: number,
): string | undefined {
  if (deduplicationBytes <= PORTIONS.likelyCause * budgetBytes) return undefined;
  return `the results of calls with an id take ${
    Math.round(deduplicationBytes / MIB)
  } MiB of the memory budget, and each is kept for five minutes: give an id to fewer or smaller calls, or raise maxDataBytes`;
}

export function waitingReplicasReason(isRepair: boolean, remedy: string): string {
  return isRepair
    ? "repairs and handoffs wait, as the data would exceed both 150 % of this member's memory budget and half of its process's memory limit: delete data, or give the process more memory and a higher heap limit"
    : `new replicas wait, as they do not fit into this member's memory budget: ${remedy}`;
}

function consequenceOf(pressure: Pressure): string {
  if (!Array.isArray(pressure.large)) return "writes that add data fail";
  const names = pressure.large.flatMap((consumer) => {
    const managed = managedConsumerOf(consumer);
    return managed !== undefined && pressure[managed.field] !== undefined
      ? describeQueues(managed, pressure)
      : describeConsumer(String(consumer));
  });
  if (names.length === 0) return "writes that add data fail once its reserve is used up";
  return `writes that add data fail for ${names.join(", ")}`;
}

function describeQueues(
  { field, name }: ManagedConsumer,
  pressures: ConsumerPressures | undefined,
): readonly string[] {
  const { large = [], isCrowded } = pressures?.[field] ?? {};
  const names = large.map((queue) => `the ${name} queue ${JSON.stringify(queue)}`);
  return isCrowded ? [...names, `all ${names.length > 0 ? "other " : ""}${name} queues`] : names;
}
