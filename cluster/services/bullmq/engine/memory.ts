import { BULLMQ, BULLMQ_NAMESPACE } from "../../../store/core/keys.ts";
import { fitsReserve } from "../../../store/core/memory/reserve.ts";
import { ALL_DATA } from "../../../store/memory/budget.ts";
import type { Replicas } from "../../../store/server/replicas.ts";
import type { Pressure } from "../../../store/wire/methods.ts";
import type { Memory } from "../core/memory.ts";

/** Combines the reports of the members with a replica. One that had no BullMQ data yet names no queues, and has no share. */
export function memoryOf({ maxBytes, usage }: Replicas, reports: readonly Pressure[]): Memory {
  const fullReports = reports.filter(({ full }) => full.includes(ALL_DATA));
  const isLargeOn = (queue: string, { large, bullmq }: Pressure) =>
    bullmq === undefined
      ? !fitsReserve(BULLMQ, large)
      : bullmq.isCrowded || bullmq.large.includes(queue);
  return {
    budgetBytes: maxBytes,
    partitions: usage.managed(BULLMQ_NAMESPACE).replicas,
    share: reports.reduce(
      (share, { bullmq }) => Math.max(share, bullmq?.share ?? 0),
      Math.sign(fullReports.length),
    ),
    isFull: (queue) => fullReports.some((one) => one.large === undefined || isLargeOn(queue, one)),
    isLarge: (queue) => fullReports.some((one) => isLargeOn(queue, one)),
  };
}
