/**
 * One member for `deno task bench:cluster`, from the built package: `PORT SEEDS OPTIONS`. Each line of its output says when something
 * changed, and what it sees. Plain JavaScript, as reading TypeScript would cost Node more than the member does.
 */
const [port, seeds, json] = globalThis.Deno?.args ?? process.argv.slice(2);
const { leaseMs, partitions, lookups } = JSON.parse(json);
const say = (what) => console.log(JSON.stringify({ atMs: Date.now(), ...what }));
const silent = () => {};
const { Cluster, raft } = await import(new URL("../../dist/mod.js", import.meta.url).href);
const cluster = await Cluster.join({
  name: `m${port}`,
  listen: `127.0.0.1:${port}`,
  seeds: seeds.split(","),
  partitions,
  coordination: raft({ leaseMs }),
  logger: { debug: silent, info: silent, warn: silent, error: console.error },
});
for await (const { members, partitions } of cluster.watch()) {
  const live = members.filter((member) => member.live).length;
  const count = (holds) => partitions.filter(holds).length;
  const own = count(({ id }) => cluster.isLeader(id));
  const held = count(({ replicas }) => replicas.some(({ self }) => self));
  const isFair = (part, all) => Math.abs(part - all / live) < 1;
  const fair = isFair(own, partitions.length) &&
    isFair(held, partitions.length * Math.min(3, live));
  say({ live, led: count(({ leader }) => leader) === partitions.length, fair });
  if (fair && lookups === live) say({ millions: lookUp() });
}

/** Millions of `partition(key)` with `isLeader()` a second: the best of five runs. */
function lookUp() {
  const keys = Array.from({ length: 1_024 }, (_, i) => `user:${i}`);
  const count = 400_000;
  let bestMs = Infinity;
  for (let run = 0; run < 5; run++) {
    const beganMs = performance.now();
    let led = 0;
    for (let i = 0; i < count; i++) if (cluster.isLeader(cluster.partition(keys[i & 1_023]))) led++;
    if (led === 0) throw new Error("It leads nothing");
    bestMs = Math.min(bestMs, performance.now() - beganMs);
  }
  return count / bestMs / 1_000;
}
