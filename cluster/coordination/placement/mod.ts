/**
 * Pure functions that map keys to partitions, and partitions to replicas and leaders.
 *
 * @module
 */
export { parsePartition, partitionAt, type PartitionId, partitionName } from "./partition_id.ts";
export { type Partitioner, partitioner, type PartitionHash } from "./partitioner.ts";
export type { PlacementMember, ReplicaSet } from "./member.ts";
export { type Plan, plan, type PlanInput } from "./plan.ts";
export { type Move, type MoveLimits, nextMoves } from "./moves.ts";
export { type ElectionInput, electLeaders } from "./elect_leaders.ts";
