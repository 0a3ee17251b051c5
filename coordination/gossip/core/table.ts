import { plan } from "../../placement/mod.ts";
import { rendezvous } from "../../../shard/rendezvous.ts";
import type { Facts } from "./announcement.ts";

/** A member that can be given something. */
export interface Taker extends Pick<Facts, "weight" | "replicas"> {
  readonly name: string;
  readonly zone: string | undefined;
}

/**
 * Who is to hold each partition, the leader first. Depends on the members alone, so that equal views give equal tables.
 *
 * Each partition has its own order of members (rendezvous hashing), and the planner evens that out: so most copies stay where they are when
 * a member comes or goes, though nobody remembers where they were.
 *
 * @param members In any order, each with a weight.
 */
export function tableOf(
  members: readonly Taker[],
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
  const today = Array.from({ length: partitions }, (_, partition) => ({
    replicas: order.owners(`partition-${partition}`, replicas, { atMost: true, spreadZones: true }),
  }));
  return plan({ members: nodes, partitions, replicas, today }).replicas;
}
