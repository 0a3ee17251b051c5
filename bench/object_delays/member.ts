// One member of bench/object_delays/main.ts. Arguments: its port, a directory, the ports of all members.
import { Hono } from "hono";
import process from "node:process";
import { Cluster, raft } from "../../cluster/mod.ts";
import { objects } from "../../cluster/services/objects/mod.ts";
import { listen } from "../../transport/server/listen.ts";

const [name, root, ...all] = process.argv.slice(2) as [string, string, ...string[]];
const cluster = await Cluster.join({
  name,
  listen: `127.0.0.1:${name}`,
  seeds: all.map((port) => `127.0.0.1:${port}`),
  coordination: raft({ dir: `${root}/${name}` }),
  logger: { debug() {}, info() {}, warn: console.warn, error: console.error },
  partitions: 1, // so that all objects move together
});
const counts = { made: 0, downs: 0 };
cluster.addEventListener("down", () => counts.downs++);

const things = objects(cluster, "thing", ({ storage, sockets, alarm }) => {
  counts.made++;
  let events: ReadableStreamDefaultController<Uint8Array>;
  let hungUp: Promise<unknown>;
  let rang: (lateMs: number) => void;
  return {
    write: () => storage.set("a", 1),
    emit: () => events.enqueue(new TextEncoder().encode("data: 1\n\n")),
    hungUp: () => hungUp.then(() => true),
    block: () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10_000),
    ring() {
      alarm("a", new Date(Date.now() + 50));
      return new Promise((resolve) => rang = resolve);
    },
    alarm: (_, due) => rang(Date.now() - due.getTime()),
    fetch({ signal }) {
      hungUp = new Promise((resolve) => signal.onabort = resolve);
      return new Response(
        new ReadableStream({ start: (body) => (events = body).enqueue(new Uint8Array(1)) }),
      );
    },
    open: (socket) => socket.send("open"),
    message(from, data) {
      for (const socket of typeof data === "string" ? [from] : sockets) socket.send(data);
    },
  };
}, { idleMs: 1_500 });

const app = new Hono();
app.get("/counts", (c) => c.json(counts));
app.get("/take", async (c) => {
  await cluster.pauseRebalancing(600_000);
  await cluster.transferLeadership("", name);
  return c.json(true);
});
app.get("/things/:key", (c) => things.get(c.req.param("key")).fetch(c.req.raw, c.env));
app.get(
  "/things/:key/:method",
  async (c) =>
    Response.json(await things.get(c.req.param("key"))[c.req.param("method") as "ring"]() ?? null),
);
const { port } = await listen({ fetch: app.fetch });

for await (const { members } of cluster.watch()) {
  const live = members.filter(({ live }) => live).map(({ name }) => name);
  console.log(
    JSON.stringify({ port, live, led: cluster.replicas("").length }),
  );
}
