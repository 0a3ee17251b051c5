import { plan } from "../../placement/mod.ts";
import { rendezvous } from "../../../../shard/rendezvous.ts";
import type { Announcement } from "./announcement.ts";

/** A member that can be assigned replicas. */
export interface EligibleMember extends Pick<Announcement, "weight" | "replicas"> {
  readonly name: string;
  readonly zone: string | undefined;
}

/**
 * The replicas of each partition, leader first. Depends only on the members, so equal views give
 * equal tables.
 *
 * Rendezvous hashing ranks the members for each partition, and the planner balances the result.
 * Most replicas therefore stay in place when membership changes, without any stored history.
 *
 * @param members In any order, each with a weight.
 */
export function tableOf(
  members: readonly EligibleMember[],
  partitions: number,
): readonly (readonly string[])[] {
  if (members.length === 0) return new Array<readonly string[]>(partitions).fill([]);
  const replicas = Math.max(...members.map((member) => member.replicas));
  const nodes = members.map(({ name, weight, zone }) => ({
    name,
    weight,
    ...(zone !== undefined && { zone }),
  }));
  const order = rendezvous().place(nodes);
  const current = Array.from({ length: partitions }, (_, partition) => ({
    replicas: order.owners(`partition-${partition}`, replicas, { atMost: true, spreadZones: true }),
  }));
  return plan({ members: nodes, partitions, replicas, current }).replicas;
}
