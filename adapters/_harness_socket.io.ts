// @ts-nocheck: test code
/** A member with a Socket.IO server, which a test controls from another process. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Server } from "socket.io";
import { Cluster } from "../cluster/mod.ts";
import { serveCalls } from "../tests/support/remote.ts";
import { createAdapter } from "./socket.io.ts";

const errors: string[] = [];
let cluster: Cluster;
let io: Server;

export const functions = {
  /** Returns the member's address and the URL for clients. */
  async start(name: string, seeds: string[]) {
    const error = (message: string, fields?: { error?: unknown }) =>
      void errors.push(`${message}: ${fields?.error}`);
    const logger = { debug() {}, info() {}, warn() {}, error };
    cluster = await Cluster.join({ name, listen: "127.0.0.1:0", seeds, partitions: 8, logger });
    const server = createServer();
    io = new Server(server, { adapter: createAdapter(cluster) });
    io.on("connection", (socket) => {
      socket.data = { member: name };
      socket.join(socket.handshake.auth.rooms);
    });
    io.on("ask", (question, respond) => respond(Object.assign(question, { by: name }).by));
    io.on("relay", (...args) => io.local.emit("relayed", ...args));
    io.of("/admin");
    io.of(/^\/dynamic/);
    await once(server.listen(0, "127.0.0.1"), "listening");
    await Promise.all(["/", "/admin"].map((name) => io.of(name).adapter.serverCount()));
    const { port } = server.address() as AddressInfo;
    return { addr: cluster.self.addr, url: `http://127.0.0.1:${port}` };
  },
  /** Calls a function, given as source code, with the server. */
  run: (source: string) => new Function(`return ${source}`)()(io),
  errors: () => errors.splice(0),
  close: () => cluster.close(),
};

serveCalls(functions);
