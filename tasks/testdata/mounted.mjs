// For `install:check`: mounted Clusters and Nodes, and a member from join(), in the server that the argument names.
import { strictEqual } from "node:assert";
import process from "node:process";
import { Cluster, Node, raft } from "@ck/cluster";

const at = { hostname: "127.0.0.1", port: 0 };
/** Each returns its port. */
const SERVERS = {
  Deno: (fetch) => Deno.serve(at, fetch).addr.port,
  Bun: (fetch) => Bun.serve({ ...at, fetch }).port,
  async Node(fetch) {
    const { serve } = await import("@hono/node-server");
    return new Promise((resolve) => serve({ ...at, fetch }, ({ port }) => resolve(port)));
  },
  async Elysia(fetch) {
    const { Elysia } = await import("elysia");
    return new Elysia()
      .onBeforeHandle(({ body }) => void JSON.stringify(body)) // makes every route parse its body
      .all("/api/v1/ckit/*", ({ request, server }) => fetch(request, server))
      .listen(at).server.port;
  },
};

async function mount(create, seeds) {
  const addr = `127.0.0.1:${await SERVERS[process.argv[2]]((...args) => routes.fetch(...args))}`;
  const member = create({ name: addr, advertiseAddr: addr, clusterName: "c" });
  const routes = member.routes();
  await member.start(seeds);
  return [member, addr];
}

const options = () => ({
  secret: "the long secret of the install check",
  clusterName: "c",
  partitions: 6,
  coordination: raft({ leaseMs: 10_000 }),
});
const cluster = (own) => new Cluster({ ...own, ...options() });
const [a, seed] = await mount(cluster, []);
const [b] = await mount(cluster, [seed]);
const c = await Cluster.join({ ...options(), listen: "127.0.0.1:0", seeds: [seed] });
async function write(count) {
  for (let i = 0; i < count; i++) await [a, b, c][i % 3].store("s").increment(`k${i % 20}`);
}
await write(200);
strictEqual(await b.store("s").get("k0"), 10);

if (process.argv.includes("--heap")) {
  const heapBytes = () => (gc(), gc(), process.memoryUsage().heapUsed);
  await write(10_000);
  const before = heapBytes();
  await write(30_000);
  const perWrite = (heapBytes() - before) / 30_000;
  console.log(`the heap kept ${perWrite.toFixed()} bytes for each write`);
  strictEqual(perWrite < 100, true);
}

const [first, addr] = await mount((own) => new Node(own), []);
const [second] = await mount((own) => new Node(own), [addr]);
await second.changeState("participant");
for await (const _ of first.watch()) {
  if (first.peers.some(({ state }) => state === "participant")) break;
}
for (const member of [c, b, a]) await member.close();
console.log("it works");
process.exit(0);
