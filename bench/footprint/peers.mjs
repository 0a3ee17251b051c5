/**
 * `peers.mjs COUNT SEED`: the unmeasured nodes of a large cluster, in one process. Each has a
 * server and a client of its own for the measured nodes. They reach each other in memory.
 */
import { Node } from "@ck/cluster/membership";
import { http2, memoryNetwork } from "@ck/cluster/transport";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { serve } from "./serve.mjs";

const JOIN_INTERVAL_MS = 250;
const [count, seed] = process.argv.slice(2);
const network = memoryNetwork();
const localAddrs = new Set();

while (localAddrs.size < Number(count)) {
  const remote = http2();
  const port = await serve(remote.fetch);
  const advertiseAddr = `127.0.0.1:${port}`;
  const local = network.transport(advertiseAddr);
  const routeTo = (addr) => localAddrs.has(addr) ? local : remote;
  const transport = {
    stats: remote.stats,
    serve: (handlers) => [local, remote].forEach((one) => one.serve(handlers)),
    send: (to, packet, options) => routeTo(to).send(to, packet, options),
    dial: (to, options) => routeTo(to).dial(to, options),
    close: () => Promise.all([local.close(), remote.close()]),
  };
  const [firstAddr = seed] = localAddrs;
  localAddrs.add(advertiseAddr);
  const node = new Node({ name: `node-${port}`, advertiseAddr, clusterName: "bench", transport });
  await node.start([firstAddr]);
  void node.changeState("participant");
  await setTimeout(JOIN_INTERVAL_MS);
}
console.log("all have joined");
