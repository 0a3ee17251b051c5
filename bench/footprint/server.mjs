/**
 * A server as users have them, told on the command line whether a node lives in it, and of which package. Plain JavaScript: to read
 * TypeScript costs Node some 20 MB, which would hide what a package costs.
 */
import { Hono } from "hono";

const [frontDoor, ...seeds] = globalThis.Deno?.args ?? process.argv.slice(2);
const app = new Hono();
app.get("/", (c) => c.text("hello"));

async function serve() {
  const fetch = (request, env) => app.fetch(request, env);
  const [hostname, port] = ["127.0.0.1", 0];
  if (globalThis.Deno !== undefined) {
    return Deno.serve({ hostname, port, onListen: () => {} }, fetch).addr.port;
  }
  if (globalThis.Bun !== undefined) {
    return Bun.serve({ hostname, port, fetch }).port;
  }
  const { serve } = await import("@hono/node-server");
  return (await new Promise((resolve) => serve({ hostname, port, fetch }, resolve))).port;
}

const port = await serve();
await import("data:text/javascript,"); // the first import() of a process wakes up 2 to 4 MB of the runtime, whatever it imports
const began = performance.now();
let importedAt = began;
if (frontDoor !== undefined) {
  const { Node } = await import(frontDoor);
  importedAt = performance.now();
  const node = new Node({
    name: `node-${port}`,
    advertiseAddr: `127.0.0.1:${port}`,
    clusterName: "bench",
  });
  app.route("/", node.routes());
  app.get("/stats", (c) => c.json({ ...node.stats.transport, peers: node.peers.length }));
  await node.start(seeds);
  void node.changeState("participant");
  await node.ready;
}
console.log(
  JSON.stringify({
    port,
    pid: process.pid,
    importMs: importedAt - began,
    readyMs: performance.now() - began,
  }),
);
