// A member that stops its runtime's own server in `drain`, when a socket asks for that.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import process from "node:process";
import { Cluster } from "../../../../mod.ts";
import { objects, upgrade, websocket } from "../../mod.ts";

const hostname = "127.0.0.1";
const cluster = await Cluster.join({
  listen: `${hostname}:0`,
  seeds: [],
  thread: process.env["THREAD"] === "true",
});
const closeRequest = Promise.withResolvers<void>();
const rooms = objects(cluster, "room", () => ({
  open: (socket) => socket.send("open"),
  message: () => closeRequest.resolve(),
}));

/** Each `stop` waits for the server's open connections. */
async function serve(): Promise<{ port: number; stop: () => Promise<unknown> }> {
  const fetch = (request: Request, server: unknown) => rooms.get("a").fetch(request, server);
  // deno-lint-ignore no-explicit-any -- each runtime has one of them
  const { Deno, Bun } = globalThis as any;
  if (Deno) {
    const server = Deno.serve({ hostname, port: 0, onListen() {} }, fetch);
    return { port: server.addr.port, stop: () => server.shutdown() };
  }
  if (Bun) {
    const server = Bun.serve({ hostname, port: 0, fetch, websocket: websocket() });
    return { port: server.port, stop: () => server.stop() };
  }
  const server = createServer().on("upgrade", upgrade(fetch)).listen(0, hostname);
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  return { port, stop: () => once(server.close(), "close") };
}

const { port, stop } = await serve();
console.log(`port ${port}`);
await closeRequest.promise;
await cluster.close({ drain: () => stop().then(() => console.log("drained")) });
console.log("closed");
