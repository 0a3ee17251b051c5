/**
 * Jobs that any member takes and the leader of their key works on, once each. When a leader crashes in the midst of a job, the next one does it
 * again: its result is still written once, and other systems can tell both by the `token` that `leaderElected` is given.
 *
 *     deno run -A examples/cluster/queue.ts 8081
 *     deno run -A examples/cluster/queue.ts 8082 127.0.0.1:8081   # and so on: the port, and where others are
 *     curl -X PUT -d 'a long text' localhost:8081/jobs/7
 *     curl localhost:8082/jobs/7
 *
 * @module
 */
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { Hono } from "hono";
import { Cluster, listen } from "@ck/cluster";

interface Job {
  readonly text: string;
  readonly result?: string;
  /** Who worked on it. */
  readonly by: readonly string[];
}

const [port = "8081", seeds = ""] = process.argv.slice(2);
const cluster = new Cluster({
  advertiseAddr: `127.0.0.1:${port}`,
  hooks: {
    async leaderElected({ cluster, partition, signal }) {
      while (!signal.aborted) {
        for await (const [id, { text, result }] of jobs.entries({ led: true })) {
          if (result !== undefined || cluster.partition(id) !== partition) continue;
          if (signal.aborted) return; // the next leader goes on
          const done = { text, result: text.toUpperCase() }; // the work
          const add = (job?: Job) => ({ ...done, by: [...job?.by ?? [], cluster.self.name] });
          await jobs.update(id, add, { signal }).catch(() => {}); // it is looked at again
        }
        await setTimeout(500, undefined, { signal }).catch(() => {});
      }
    },
  },
});
const jobs = cluster.store<Job>("jobs");

const app = new Hono();
app.route("/", cluster.routes()); // what members say to each other
app.put("/jobs/:id", async (c) => {
  const text = await c.req.text();
  await jobs.update(c.req.param("id"), (job) => job ?? { text, by: [] }); // sent twice, worked on once
  return c.body(null, 202);
});
app.get("/jobs/:id", async (c) => {
  const job = await jobs.get(c.req.param("id"));
  return job === undefined ? c.notFound() : c.json(job, job.result === undefined ? 202 : 200);
});

const server = await listen({ port: Number(port), fetch: app.fetch });
await cluster.start(seeds.split(","));
for (const signal of ["SIGINT", "SIGTERM"]) {
  process.on(signal, () => cluster.close().then(() => server.close()).then(() => process.exit()));
}
