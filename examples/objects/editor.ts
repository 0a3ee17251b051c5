// deno-lint-ignore-file purity/quiet
import { Cluster, listen, raft } from "@ck/cluster";
import { objects } from "@ck/cluster/objects";
import { env } from "node:process";
import * as Y from "yjs";
import { app } from "./editor_page.ts";

const coordination = raft(env.DIR ? { dir: env.DIR } : {});
const cluster = await Cluster.join({ listen: env.CLUSTER_LISTEN ?? ":7946", coordination });
const docs = objects(cluster, "doc", ({ storage, sockets }) => {
  const doc = new Y.Doc();
  for (const [, update] of storage.entries<Uint8Array>()) Y.applyUpdate(doc, update);
  doc.on("update", (update: Uint8Array, from: unknown) => {
    if (storage.size >= 500) storage.clear(); // one change with the next line: all or nothing
    storage.append(storage.size === 0 ? Y.encodeStateAsUpdate(doc) : update);
    for (const socket of sockets) if (socket !== from) socket.send(update);
  });
  return {
    open: (socket) => socket.send(Y.encodeStateAsUpdate(doc)),
    message: (socket, data) => Y.applyUpdate(doc, data as Uint8Array, socket),
  };
});
app.get("/docs/:id", (c) => docs.get(c.req.param("id")).fetch(c.req.raw, c.env));
const { addr } = await listen({ fetch: app.fetch, port: Number(env.PORT ?? 8000) });
console.log(`http://${addr}/`);
