// Baskets in the application's own Maps: hooks carry them when partitions move, and a leader sends each write to all holders.
// Unlike with `cluster.store()`, a member that only stood still lacks what was written meanwhile. Start it as `sync.ts`; the path is /baskets/ada.
import process from "node:process";
import { Hono } from "hono";
import { Cluster, type Hooks, listen } from "@ck/cluster";

type Entry = readonly [key: string, value: string, token: number, count: number];
const [port = "8081", seeds = ""] = process.argv.slice(2);
const tables = Array.from({ length: 64 }, () => new Map<string, Entry>());
let count = 0;

/** Of two writes that of the later leader counts, then the later one. */
function keep(entry: Entry): void {
  const table = tables[cluster.partition(entry[0])]!;
  const old = table.get(entry[0]) ?? ["", "", 0, 0];
  if ((entry[2] - old[2] || entry[3] - old[3]) > 0) table.set(entry[0], entry);
}

const hooks: Hooks = {
  async partitionAssigned({ partition, from, signal }) {
    for (const { addr } of from) { // nobody: the partition is new
      const url = `http://${addr}/copies/${partition}`;
      for (const entry of await (await fetch(url, { signal })).json()) keep(entry);
    }
  },
  partitionUnassigned: ({ partition }) => tables[partition]!.clear(),
};
const cluster = new Cluster({ advertiseAddr: `127.0.0.1:${port}`, partitions: 64, hooks });

const app = new Hono().route("/", cluster.routes()); // what members say to each other
app.get("/copies/:partition", (c) => {
  return c.json([...tables[Number(c.req.param("partition"))]?.values() ?? []]);
});
app.put("/copies", async (c) => {
  keep(await c.req.json());
  return c.body(null, 204);
});
app.on(["GET", "PUT"], "/baskets/:id", async (c) => {
  const id = c.req.param("id");
  const leadership = cluster.leadership(id);
  if (leadership === undefined) return await cluster.forward(id, c.req.raw);
  if (c.req.method === "GET") return c.json(tables[cluster.partition(id)]!.get(id)?.[1] ?? null);
  const entry: Entry = [id, await c.req.text(), leadership.token, ++count];
  keep(entry); // first, so that a member which copies from this leader later finds it
  const { replicas, adding } = cluster.partitions[cluster.partition(id)]!;
  const others = [...replicas, adding].filter((one) => one?.live && !one.self);
  const put = { method: "PUT", body: JSON.stringify(entry) };
  const answers = await Promise.all(others.map((one) => fetch(`http://${one!.addr}/copies`, put)));
  return c.body(null, answers.every(({ ok }) => ok) && !leadership.signal.aborted ? 204 : 503);
});

await listen({ port: Number(port), fetch: app.fetch });
await cluster.start(seeds.split(",")); // a signal hands off, and lets running requests end
