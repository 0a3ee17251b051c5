/**
 * What an operator should know of memory pressure, with the remedy.
 *
 * @module
 */
import { BULLMQ_NAMESPACE } from "../core/keys.ts";
import { type BullmqPressure, describeConsumer, RESERVE_SHARE } from "../core/reserve.ts";
import type { Pressure } from "../wire/methods.ts";

const MIB = 1024 * 1024;
const REMEDY = "delete data, add members or raise maxDataBytes";
/** More members do not help, since a queue is in one partition. */
const BULLMQ_REMEDY =
  "remove jobs with queue.clean(), set removeOnComplete and removeOnFail, or raise maxDataBytes";

export function fullMemberReason(name: string, { large, bullmq }: Pressure): string {
  const queues = describeQueues(bullmq);
  const isBullmq = queues.length > 0 || large?.includes?.(BULLMQ_NAMESPACE) === true;
  const held = queues.length > 0 && bullmq!.share >= 1 + RESERVE_SHARE
    ? `, and only jobs with removeOnComplete or a scheduler run in ${queues.join(", ")}`
    : "";
  return `the memory budget of ${name} is full, so ${consequenceOf(large, bullmq)}${held}: ${
    isBullmq ? BULLMQ_REMEDY : REMEDY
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
): string {
  const usage = `data takes ${
    Math.floor(100 * usedBytes / budgetBytes)
  } % of the memory budget of ${Math.round(budgetBytes / MIB)} MiB`;
  if (bullmq === undefined) return `${usage}: ${REMEDY}`;
  const queues = describeQueues(bullmq).join(", ") || describeConsumer(BULLMQ_NAMESPACE);
  return `${usage}, much of it in ${queues}: ${BULLMQ_REMEDY}`;
}

export function waitingReplicasReason(isRepair: boolean): string {
  return isRepair
    ? "repairs and handoffs wait, as the data would exceed both 150 % of this member's memory budget and half of its process's memory limit: delete data, or give the process more memory and a higher heap limit"
    : `new replicas wait, as they do not fit into this member's memory budget: ${REMEDY}`;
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
