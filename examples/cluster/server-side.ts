/**
 * Players' best scores, in the application's own Maps. Any member takes a request and forwards it to the player's leader, which
 * writes to a majority of the replicas and reads from one. Hooks copy the scores when a partition moves.
 *
 *     deno run -A examples/cluster/server-side.ts 8081
 *     deno run -A examples/cluster/server-side.ts 8082 127.0.0.1:8081   # and so on: the port, and where others are
 *     curl -X PUT -d 120 localhost:8081/scores/ada
 *     curl -i localhost:8082/scores/ada   # the header x-answered-by tells who did it
 *
 * @module
 */
import process from "node:process";
import { Hono } from "hono";
import { Cluster, type Hooks, listen, type Member, type PartitionId } from "@ck/cluster";

type Scores = [player: string, score: number][];
const [port = "8081", seeds = ""] = process.argv.slice(2);
const tables = Array.from({ length: 64 }, () => new Map<string, number>());

/** The higher score wins, so writes and copies may arrive in any order, and more than once. */
function merge(table: Map<string, number>, scores: Scores): Map<string, number> {
  for (const [player, score] of scores) {
    table.set(player, Math.max(score, table.get(player) ?? score));
  }
  return table;
}

/** Calls the route `/replicas/…` of a member. With `scores` it writes, and otherwise it reads. */
async function call({ addr }: Member, path: string, scores?: Scores): Promise<Scores> {
  const response = await fetch(`http://${addr}/replicas/${path}`, {
    ...(scores && { method: "PUT", body: JSON.stringify(scores) }),
    signal: AbortSignal.timeout(5_000),
  });
  if (!response.ok) throw new Error(`${addr}: ${await response.text()}`);
  return await response.json();
}

/** Calls all replicas, and resolves with the responses of a majority. Any two majorities overlap. */
function majority(replicas: readonly Member[], path: string, scores?: Scores): Promise<Scores> {
  const { promise, resolve, reject } = Promise.withResolvers<Scores>();
  const responses: Scores[] = [];
  const calls = replicas.map(async (replica) => {
    responses.push(await call(replica, path, scores));
    if (responses.length > replicas.length / 2) resolve(responses.flat());
  });
  void Promise.allSettled(calls).then(() => reject(new Error("No majority of replicas responds")));
  return promise;
}

/** Writes to the replicas first, so that a copy which begins later finds the score there. */
async function write(id: PartitionId, scores: Scores): Promise<void> {
  let partition;
  do {
    partition = cluster.partitions[id]!;
    await majority(partition.replicas, `${id}`, scores);
    if (partition.adding?.live) await call(partition.adding, `${id}`, scores);
  } while (partition !== cluster.partitions[id]); // a copy may have begun meanwhile
}

const hooks: Hooks = {
  async partitionAssigned({ cluster, partition, from }) {
    if (from.length === 0) return; // the partition is new
    merge(tables[partition]!, await majority(cluster.replicas(partition), `${partition}`));
  },
  partitionUnassigned: ({ partition }) => tables[partition]!.clear(),
};
const cluster = new Cluster({ advertiseAddr: `127.0.0.1:${port}`, partitions: 64, hooks });

const app = new Hono();
app.route("/", cluster.routes()); // what members say to each other

// Only members call these two routes. Keep them from the public.
app.put("/replicas/:partition", async (c) => {
  merge(tables[Number(c.req.param("partition"))]!, await c.req.json());
  return c.json([]);
});
app.get("/replicas/:partition", (c) => {
  const id = Number(c.req.param("partition")) as PartitionId;
  if (!cluster.isReplica(id)) return c.text("This member has no complete replica", 409);
  const [table, player] = [tables[id]!, c.req.query("player")];
  if (player === undefined) return c.json([...table]);
  return c.json(table.has(player) ? [[player, table.get(player)]] : []);
});

app.on(["GET", "PUT"], "/scores/:player", async (c) => {
  const player = c.req.param("player");
  const [id, leadership] = [cluster.partition(player), cluster.leadership(player)];
  if (leadership === undefined) return await cluster.forward(player, c.req.raw);
  if (c.req.method === "PUT") {
    const score = Number(await c.req.text());
    if (!Number.isFinite(score)) return c.text("A score is a number", 400);
    await write(id, [[player, score]]);
  }
  const found = await majority(cluster.replicas(id), `${id}?${new URLSearchParams({ player })}`);
  // Only the leader is sure to know of a member that is copying.
  if (cluster.leadership(id)?.token !== leadership.token) throw new Error("The leader has changed");
  c.header("x-answered-by", cluster.self.name);
  return found.length === 0 ? c.notFound() : c.text(String(merge(new Map(), found).get(player)));
});
app.onError((error, c) => c.text(`${error.message}: try again`, 503));

await listen({ port: Number(port), fetch: app.fetch });
await cluster.start(seeds.split(",")); // a signal hands off, and lets running requests end
