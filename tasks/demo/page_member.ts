/**
 * A member of `demo:page`: `PORT SEEDS NAME ZONE [shop]`. Once nine members are balanced, it fills
 * its partitions. Transfers are throttled so that they are visible.
 *
 * @module
 */
import process from "node:process";
import { Cluster } from "../../cluster/mod.ts";
import type { DataEntry } from "../../cluster/member/handoff/provider.ts";
import { runShop } from "./page_shop.ts";

const [port, seeds, name, zone, workload] = process.argv.slice(2);
const tables = new Map<number, readonly DataEntry[]>();
const cluster = await Cluster.join({
  clusterName: "shop",
  name: name!,
  zone: zone!,
  listen: `127.0.0.1:${port}`,
  seeds: seeds!.split(","),
  evictAfterMs: 15_000,
  replicas: 3,
  maxDataBytes: 32 * 1024 * 1024,
  provide: {
    durable: false,
    export: (partition) => tables.get(partition) ?? [],
    import: async (partition, entries) => tables.set(partition, await Array.fromAsync(entries)),
    remove: (partition) => tables.delete(partition),
    limits: { bytesPerSecond: 500_000 },
  },
});

if (workload === "shop") void runShop(cluster);

for await (const { members, partitions } of cluster.watch()) {
  const leads = members.map((member) =>
    partitions.filter(({ leader }) => leader === member).length
  );
  const isEven = members.length === 9 && leads.every((count) => count === 7 || count === 8) &&
    partitions.every(({ adding, replicas }) => adding === undefined && replicas.length === 3);
  for (const { id } of isEven ? partitions : []) {
    if (!cluster.isReplica(id) || tables.get(id)?.length) continue;
    const length = 200 + id * 37 % 500;
    tables.set(id, Array.from({ length }, (_, i) => [`order:${id}:${i}`, "x".repeat(4_000)]));
  }
}
