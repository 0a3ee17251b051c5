/** `deno bench bench/partition_bench.ts`: key partitioning and replica planning. */
import {
  electLeaders,
  partitioner,
  plan,
  type ReplicaSet,
} from "../cluster/coordination/placement/mod.ts";
import { benchKeys, benchPeers } from "./peers/workload.ts";

const keys = benchKeys();
let next = 0;

for (const hash of ["xxh64", "md5"] as const) {
  const partition = partitioner(64, hash);
  Deno.bench(
    `1,000 × partition(key), ${hash}`,
    { group: "keys", baseline: hash === "xxh64" },
    () => {
      for (let i = 0; i < 1_000; i++) partition(keys[next++ & 8_191]!);
    },
  );
}

for (
  const [partitions, replicas, count] of [[256, 3, 20], [1_024, 3, 51], [4_096, 7, 1_000]] as const
) {
  const members = benchPeers(count + 1).map(({ name }) => ({ name }));
  const before = members.slice(0, count);
  const settings = { partitions, replicas };
  const current: readonly ReplicaSet[] = plan({ ...settings, members: before }).replicas
    .map((replicas) => ({ replicas }));
  const down = before.map(({ name }, i) => ({ name, live: i > 0 }));
  const group = `${partitions} partitions × ${replicas} on ${count} members`;
  Deno.bench(`${group}: all new`, { group, baseline: true }, () => {
    plan({ ...settings, members: before });
  });
  Deno.bench(`${group}: nothing to do`, { group }, () => {
    plan({ ...settings, members: before, current });
  });
  Deno.bench(`${group}: one joins`, { group }, () => void plan({ ...settings, members, current }));
  Deno.bench(`${group}: one leaves`, { group }, () => {
    plan({ ...settings, members: before.slice(1), current });
  });
  Deno.bench(`${group}: electLeaders() after a crash`, { group }, () => {
    electLeaders({ members: down, current });
  });
}
