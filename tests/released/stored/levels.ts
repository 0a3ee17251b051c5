/**
 * State below protocol level 9, which only 0.9.0 can write for every level: killed clusters, and a
 * log that has another result if it is replayed under the rules of a later level.
 */
import { raft } from "@ck/cluster";
import { queue } from "@ck/cluster/messaging";
import { assertEquals } from "@std/assert";
import { type KilledCluster, readKilled, writeKilled } from "./killed_cluster.ts";
import { withMember } from "./members.ts";

function clustersOf(dir: string, etcdUrl: string): readonly KilledCluster[] {
  return [
    { dir: `${dir}/raft-1`, maxProtocol: 1 },
    { dir: `${dir}/raft-8`, maxProtocol: 8 },
    { dir: `${dir}/etcd-2`, maxProtocol: 2, etcdUrl },
  ];
}

export async function write(dir: string, etcdUrl: string): Promise<void> {
  for (const cluster of clustersOf(dir, etcdUrl)) await writeKilled(cluster);
  const { engineInternalsOf } = await import("../../../cluster/member/internals.ts");
  await withMember(raft({ dir: `${dir}/replay` }), async (cluster) => {
    const runtime = engineInternalsOf(cluster, "write a fixture").running("write a fixture");
    // From level 8 on, the pause is ignored, since its sender has since resumed the queue.
    for (const [paused, sequence] of [[true, 1], [false, 3], [true, 2]] as const) {
      const order = ["sender", sequence] as const;
      await runtime.propose({ type: "configureQueue", name: "mail", paused, order });
    }
    assertEquals(await queue(cluster, "mail").isPaused(), true);
  }, { maxProtocol: 7 });
}

export async function read(dir: string, etcdUrl: string): Promise<void> {
  for (const { maxProtocol: _, ...cluster } of clustersOf(dir, etcdUrl)) await readKilled(cluster);
  // The second start replays the same entries, with the migration behind them.
  for (const start of ["first", "second"]) {
    await withMember(raft({ dir: `${dir}/replay` }), async (cluster) => {
      assertEquals(await queue(cluster, "mail").isPaused(), true, `at the ${start} start`);
    });
  }
}
