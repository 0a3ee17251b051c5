/**
 * Jobs that any member accepts into a queue, and any member works on. When a member crashes during a job, another one runs it again. Only the
 * first result is stored, so that is safe.
 *
 *     deno run -A examples/cluster/queue.ts 8081
 *     deno run -A examples/cluster/queue.ts 8082 127.0.0.1:8081   # and so on: the port, and where others are
 *     curl -X PUT -d 'a long text' localhost:8081/jobs/7
 *     curl localhost:8082/jobs/7
 *
 * @module
 */
import process from "node:process";
import { Hono } from "hono";
import { Cluster, listen } from "@ck/cluster";
import { queue } from "@ck/cluster/messaging";

interface Job {
  readonly text: string;
  readonly result?: string;
  /** Whose result it is. */
  readonly by: readonly string[];
}

const [port = "8081", seeds = ""] = process.argv.slice(2);
const cluster = new Cluster({ advertiseAddr: `127.0.0.1:${port}` });
const jobs = cluster.store<Job>("jobs");
const texts = queue<string>(cluster, "texts");

texts.work(async ({ id, data: text, signal }) => {
  const done = { text, result: text.toUpperCase(), by: [cluster.self.name] }; // the work
  await jobs.update(id, (job) => job?.result === undefined ? done : job, { signal });
}, { concurrency: 10 });

const app = new Hono();
app.route("/", cluster.routes()); // what members say to each other
app.put("/jobs/:id", async (c) => {
  const [id, text] = [c.req.param("id"), await c.req.text()];
  await texts.add(text, { id }); // sent twice, queued once
  await jobs.add(id, { text, by: [] }); // unless the result is there already
  return c.body(null, 202);
});
app.get("/jobs/:id", async (c) => {
  const job = await jobs.get(c.req.param("id"));
  return job === undefined ? c.notFound() : c.json(job, job.result === undefined ? 202 : 200);
});

await listen({ port: Number(port), fetch: app.fetch });
await cluster.start(seeds.split(",")); // a signal hands off, and lets running requests end
