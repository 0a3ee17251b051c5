/**
 * What an operator should know of memory pressure, with the remedy.
 *
 * @module
 */
import { BULLMQ_NAMESPACE } from "../core/keys.ts";
import { type BullmqPressure, describeConsumer, RESERVE_SHARE } from "../core/reserve.ts";
import type { Pressure } from "../wire/methods.ts";

const MIB = 1024 * 1024;
/** More members do not help, since a queue is in one partition. */
const BULLMQ_REMEDY =
  "remove jobs with queue.clean(), set removeOnComplete and removeOnFail, or raise maxDataBytes";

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

export function fullMemberReason(
  name: string,
  { large, bullmq }: Pressure,
  remedy: string,
): string {
  const queues = describeQueues(bullmq);
  const isBullmq = queues.length > 0 || large?.includes?.(BULLMQ_NAMESPACE) === true;
  const held = queues.length > 0 && bullmq!.share >= 1 + RESERVE_SHARE
    ? `, and only jobs with removeOnComplete or a scheduler run in ${queues.join(", ")}`
    : "";
  return `the memory budget of ${name} is full, so ${consequenceOf(large, bullmq)}${held}: ${
    isBullmq ? BULLMQ_REMEDY : remedy
  }`;
}

export function fullStoreReason(name: string, namespace: string): string {
  return `${describeConsumer(namespace)} is full on ${name}: delete entries or raise its maxBytes`;
}

/** @param bullmq Only if BullMQ's jobs are the likely cause. */
export function nearlyFullReason(
  usedBytes: number,
  budgetBytes: number,
  bullmq: BullmqPressure | undefined,
  remedy: string,
): string {
  const usage = `data takes ${
    Math.floor(100 * usedBytes / budgetBytes)
  } % of the memory budget of ${Math.round(budgetBytes / MIB)} MiB`;
  if (bullmq === undefined) return `${usage}: ${remedy}`;
  const queues = describeQueues(bullmq).join(", ") || describeConsumer(BULLMQ_NAMESPACE);
  return `${usage}, much of it in ${queues}: ${BULLMQ_REMEDY}`;
}

export function waitingReplicasReason(isRepair: boolean, remedy: string): string {
  return isRepair
    ? "repairs and handoffs wait, as the data would exceed both 150 % of this member's memory budget and half of its process's memory limit: delete data, or give the process more memory and a higher heap limit"
    : `new replicas wait, as they do not fit into this member's memory budget: ${remedy}`;
}

function consequenceOf(large: Pressure["large"], bullmq: BullmqPressure | undefined): string {
  if (!Array.isArray(large)) return "writes that add data fail";
  const names = large.flatMap((consumer) =>
    consumer === BULLMQ_NAMESPACE && bullmq !== undefined
      ? describeQueues(bullmq)
      : describeConsumer(String(consumer))
  );
  if (names.length === 0) return "writes that add data fail once its reserve is used up";
  return `writes that add data fail for ${names.join(", ")}`;
}

function describeQueues(bullmq: BullmqPressure | undefined): readonly string[] {
  const { large = [], isCrowded } = bullmq ?? {};
  const names = large.map((queue) => `the BullMQ queue ${JSON.stringify(queue)}`);
  return isCrowded ? [...names, `all ${names.length > 0 ? "other " : ""}BullMQ queues`] : names;
}
