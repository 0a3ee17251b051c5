// deno-lint-ignore-file no-console
/**
 * An application on `listen()` whose orders wait for a line of input. Its member is `joined`, on a
 * `thread`, `mounted`, one of `several`, or mounted in a program that `handles` the signal.
 *
 * @module
 */
import { once } from "node:events";
import process from "node:process";
import { Hono } from "hono";
import { Cluster, listen, raft } from "../../../../mod.ts";

const [mode, ...seeds] = process.argv.slice(2);
const options = () => ({
  partitions: 4,
  drainTimeoutMs: Number(process.env.DRAIN_TIMEOUT_MS ?? 120_000),
  coordination: raft({ leaseMs: 5_000 }),
});
const paid = once(process.stdin, "data");
const members: Cluster[] = [];
const app = new Hono().post("/order", async (c) => {
  console.log("ordered");
  await paid;
  for (const member of members) await member.store("orders").set("last", "paid");
  return c.text("paid");
}).get("/ready", (c) => c.json(members.some(({ health }) => health.ready)));
app.all("/api/v1/ckit/*", (c) => routes.fetch(c.req.raw, c.env as object));
let routes = new Hono();
const server = await listen({ fetch: app.fetch });

if (mode === "mounted" || mode === "handles") {
  const member = new Cluster({ ...options(), advertiseAddr: server.addr });
  routes = member.routes();
  members.push(member);
  if (mode === "handles") {
    const report = () => console.log("handled");
    if ("Deno" in globalThis) Deno.addSignalListener("SIGTERM", report);
    else process.on("SIGTERM", report);
  }
  await member.start(seeds);
} else {
  for (let left = mode === "several" ? 2 : 1; left > 0; left--) {
    seeds.push(...members.map(({ self }) => self.addr));
    const thread = mode === "thread";
    members.push(await Cluster.join({ ...options(), listen: "127.0.0.1:0", seeds, thread }));
  }
}
console.log(`listening on ${server.addr}.`);
