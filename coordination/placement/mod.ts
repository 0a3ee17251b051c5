/**
 * Which partition a key lies in, who holds and leads each partition, and which copies must move when members come and go. Pure.
 *
 * @module
 */
export { parsePartition, partitionAt, type PartitionId, partitionName } from "./partition_id.ts";
export { type Partitioner, partitioner, type PartitionHash } from "./partitioner.ts";
export type { Copies, Holder } from "./member.ts";
export { type Plan, plan, type PlanInput } from "./plan.ts";
export { type Move, type MoveLimits, nextMoves } from "./moves.ts";
export { type ElectionInput, electLeaders } from "./elect_leaders.ts";
