// @ts-nocheck: test code
// A member in a server with default options. On SIGTERM it closes both, and never calls exit().
import process from "node:process";
import { promisify } from "node:util";
import { Hono } from "hono";
import { MEMBERS } from "./_harness_members.ts";

const config = JSON.parse(process.env.MEMBER);
const at = { hostname: "127.0.0.1", port: Number(process.env.PORT) };
const app = new Hono();
const { member, start, add, read, close } = await MEMBERS[config.kind](config, app);
if (config.name !== "express") app.route("/", member.routes());

let bunServer;
app.get("/up", (c) => (bunServer = c.env, c.json(true)));
// These do not wait, as Bun ends a request after 10 s. A rejection ends the process.
app.get("/start", (c) => (start?.(), c.json(true)));
app.get("/add/:bytes", (c) => (add(Number(c.req.param("bytes"))), c.json(true)));
app.get("/close", async (c) => (await close(), c.json(true)));
app.get("/read", async (c) => c.json(await read()));

/** Each starts a server, and returns its graceful shutdown. */
const SERVERS = {
  "deno-api"() {
    const server = Deno.serve(at, app.fetch);
    return () => server.shutdown();
  },
  "deno-export": () => () => {}, // `deno serve` handles SIGTERM itself
  "bun-api"() {
    const server = Bun.serve({ ...at, fetch: app.fetch });
    return () => server.stop();
  },
  "bun-export": () => () => bunServer.stop(),
  async "node-server"() {
    const server = (await import("@hono/node-server")).serve({ ...at, fetch: app.fetch });
    return promisify(server.close.bind(server));
  },
  async express() {
    const { getRequestListener } = await import("@hono/node-server");
    const { default: express } = await import("express");
    const server = express()
      .all("/api/v1/ckit/*path", getRequestListener(member.routes().fetch))
      .use(express.json(), getRequestListener(app.fetch))
      .listen(at.port, at.hostname);
    return promisify(server.close.bind(server));
  },
};

const shutDown = await SERVERS[config.name]();
process.once("SIGTERM", async () => {
  await close();
  await shutDown();
  process.on("exit", (code) => console.log("shut down with", code));
});

export default config.name.endsWith("-export") ? app : {};
