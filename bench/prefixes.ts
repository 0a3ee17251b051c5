/**
 * `deno run -A bench/prefixes.ts`: what the index of `list` and `clear` gains and costs. Its three
 * members share one process.
 *
 * @module
 */
import { median } from "../kit/pure/median.ts";
import { Cluster, type Store } from "../mod.ts";
import { freePorts } from "../tests/_free_ports.ts";
import { alternate } from "./slices.ts";

const BURST = 1_000;
const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
const members = await Promise.all(
  seeds.map((listen) => Cluster.join({ listen, seeds, logger: false, maxDataBytes: 2 ** 30 })),
);
const cluster = members[0]!;
let lastKey = 0;

async function timed(act: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await act();
  return performance.now() - startMs;
}

/** Inserts keys, four for each user. */
async function insert(store: Store<number>, count: number): Promise<void> {
  for (let done = 0; done < count; done += BURST) {
    await Promise.all(
      Array.from({ length: BURST }, () => store.set(`user${lastKey >> 2}:${lastKey++ & 3}`, 1)),
    );
  }
}

const [indexed, plain] = [cluster.store<number>("indexed"), cluster.store<number>("plain")];
const listMs = () => timed(() => Array.fromAsync(indexed.list({ prefix: "user7:" })));
for (const count of [4_000, 396_000]) {
  await insert(indexed, count);
  const times: number[] = [];
  while (times.length < 50) times.push(await listMs());
  console.log(`four of ${lastKey} keys: ${median(times).toFixed(1)} ms`);
}
await insert(plain, 400_000);
const shares: number[] = [];
while (shares.length < 3) {
  const sides = await alternate({ indexed, plain }, 6, async (store) => ({
    ms: await timed(() => insert(store, 10_000)),
  }));
  shares.push(sides.plain.ms / sides.indexed.ms);
}
console.log(`inserts with an index: ${median(shares).toFixed(2)} of the rate without`);
await Promise.all(members.map((member) => member.close()));
