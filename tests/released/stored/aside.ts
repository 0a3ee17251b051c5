/** The directory of a member that has set its data and its Raft log aside. */
import { raft } from "@ck/cluster";
import { run } from "@ck/cluster/cli";
import { assertEquals } from "@std/assert";
import { rmSync } from "node:fs";
import { eventually } from "../../support/program.ts";
import { ENTRIES } from "./cluster_values.ts";
import { restore, withMember } from "./members.ts";

export async function write(dir: string): Promise<void> {
  await withMember(raft({ dir: `${dir}/member` }), async (cluster) => {
    await Promise.all([...ENTRIES].map(([key, value]) => cluster.store("values").set(key, value)));
  });
  // Without its identity, the member bootstraps another cluster.
  for (const name of ["member.json", "member.json.copy"]) rmSync(`${dir}/member/${name}`);
  await withMember(raft({ dir: `${dir}/member` }), async (cluster) => {
    await cluster.store("values").set("later", 1);
  });
}

export async function read(dir: string): Promise<void> {
  await withMember(raft({ dir: `${dir}/member` }), async (cluster) => {
    assertEquals(await Array.fromAsync(cluster.store("values").list()), [["later", 1]]);
    await eventually(
      "health names both folders",
      () => /aside\/data-1.*aside\/raft-1/.test(cluster.health.reasons.join()),
    );
  });
  assertEquals(await run(["salvage", `${dir}/backup.ck`, `${dir}/member/aside/data-1`]), 0);
  await withMember(raft(), async (cluster) => {
    await restore(cluster, dir);
    assertEquals(new Map(await Array.fromAsync(cluster.store("values").list())), ENTRIES);
  });
}
