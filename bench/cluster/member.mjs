/**
 * One member for `deno task bench:cluster`, from the built package: `PORT OPTIONS`. Each line of its output says when something
 * changed, and what it sees. Plain JavaScript, as reading TypeScript would cost Node more than the member does.
 */
const [port, json] = globalThis.Deno?.args ?? process.argv.slice(2);
const { leaseMs, seeds, endpoints, secret } = JSON.parse(json);
const say = (what) => console.log(JSON.stringify({ atMs: Date.now(), ...what }));
const silent = () => {};
const { Cluster, etcd, raft } = await import(new URL("../../dist/mod.js", import.meta.url).href);
const cluster = await Cluster.join({
  name: `m${port}`,
  listen: `127.0.0.1:${port}`,
  secret,
  ...endpoints
    ? { clusterName: "bench", coordination: etcd({ endpoints, leaseMs }) }
    : { seeds, coordination: raft({ leaseMs }) },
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
}
