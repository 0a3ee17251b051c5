import { Cluster, type JoinOptions, raft } from "@ck/cluster";
import { readFileSync, writeFileSync } from "node:fs";
import { freePorts } from "../../_free_ports.ts";
import { eventually } from "../../support/program.ts";

export const NAMES: readonly string[] = ["a", "b", "c"];
export type Members = readonly [Cluster, Cluster, Cluster];

export function range(length: number): number[] {
  return Array.from({ length }, (_, i) => i);
}

/** Starts three members on new ports, with their directories under `dir` or in memory. */
export async function startMembers(dir?: string, options: JoinOptions = {}): Promise<Members> {
  const seeds = (await freePorts(NAMES.length)).map((port) => `127.0.0.1:${port}`);
  const members = await Promise.all(NAMES.map((name, i) => {
    const coordination = raft(dir === undefined ? {} : { dir: `${dir}/${name}` });
    return Cluster.join({ name, seeds, listen: seeds[i]!, coordination, ...options });
  }));
  await awaitHealthy(members);
  return members as unknown as Members;
}

export function awaitHealthy(members: readonly Cluster[]): Promise<void> {
  return eventually(
    "three members are healthy",
    () =>
      members.every(({ health, partitions }) =>
        health.ready && health.status === "healthy" &&
        partitions.every(({ replicas }) => replicas.length === NAMES.length)
      ),
  );
}

/** Runs `use` on a cluster of one member. */
export async function withMember(
  coordination: NonNullable<JoinOptions["coordination"]>,
  use: (cluster: Cluster) => Promise<void>,
  options: JoinOptions = {},
): Promise<void> {
  const identity = { name: "a", clusterName: "shop", listen: "127.0.0.1:0" };
  const cluster = await Cluster.join({ ...identity, coordination, ...options });
  await use(cluster);
  await cluster.close();
}

export async function closeAll(members: Members): Promise<void> {
  await Promise.all(members.map((one) => one.close()));
}

export async function backUp(cluster: Cluster, dir: string): Promise<void> {
  writeFileSync(`${dir}/backup.ck`, await new Response(cluster.backup()).bytes());
}

export async function restore(cluster: Cluster, dir: string): Promise<void> {
  await cluster.restore(new Blob([readFileSync(`${dir}/backup.ck`)]).stream());
}
