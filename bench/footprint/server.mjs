/**
 * A typical server. The command line selects whether it hosts a node, and from which package. It is
 * plain JavaScript, since loading TypeScript costs Node about 20 MB, which would hide the package's
 * cost.
 */
import { Hono } from "hono";
import { serve } from "./serve.mjs";

const [frontDoor, ...seeds] = globalThis.Deno?.args ?? process.argv.slice(2);
const app = new Hono();
app.get("/", (c) => c.text("hello"));

const port = await serve((request, env) => app.fetch(request, env));
await import("data:text/javascript,"); // the first import() of a process wakes up 2 to 4 MB of the runtime, whatever it imports
if (frontDoor !== undefined) {
  const { Node } = await import(frontDoor);
  const node = new Node({
    name: `node-${port}`,
    advertiseAddr: `127.0.0.1:${port}`,
    clusterName: "bench",
  });
  app.route("/", node.routes());
  app.get("/stats", (c) => {
    node.sharder.lookup("key", 1); // builds the ring, which ckit does without a lookup
    return c.json({ ...node.stats.transport, peers: node.peers.length });
  });
  await node.start(seeds);
  void node.changeState("participant");
  await node.ready;
}
console.log(JSON.stringify({ port, pid: process.pid }));
