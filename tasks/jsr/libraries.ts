/**
 * Programs of an application that has its own, older copy of each library that the package imports.
 * JSR has no peer dependencies, so a range that excluded that version would add a second copy.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { assertEquals } from "@std/assert";
import { startPostgres } from "../../cluster/coordination/postgres/_harness.ts";
import { manifest } from "../package_copy.ts";
import type { Project } from "../tools/project.ts";

/** What the programs need besides. A later Socket.IO would bring a newer `ws` of its own. */
const OTHER_LIBRARIES = ["socket.io@4.7.5", "socket.io-client@4.7.5"];

const JOIN = `
import { deepStrictEqual as equal, ok } from "node:assert";
import { Cluster, postgres } from "@ck/cluster";
const join = (options) =>
  Cluster.join({ listen: "127.0.0.1:0", clusterName: "app", secret: "s".repeat(32), ...options });
`;

/** One for each library that the package imports and npm leaves to the application. */
const PROGRAMS: Readonly<Record<string, string>> = {
  "bullmq": `
    import { bullmqBackend } from "@ck/cluster/adapters/bullmq";
    import { Queue, QueueEvents, setDefaultBackendFactory, Worker } from "bullmq";
    setDefaultBackendFactory(bullmqBackend(await join()));
    const [queue, events] = [new Queue("squares"), new QueueEvents("squares")];
    new Worker("squares", async ({ data }) => data ** 2, { connection: {} });
    equal(await (await queue.add("square", 7)).waitUntilFinished(events), 49);`,
  "express-session": `
    import { sessionStore } from "@ck/cluster/adapters/express-session";
    import session from "express-session";
    import { once } from "node:events";
    import { createServer } from "node:http";
    const store = sessionStore(await join());
    ok(store instanceof session.Store);
    const sessions = session({ store, secret: "s", resave: false, saveUninitialized: false });
    const server = createServer((request, response) => sessions(request, response, () => {
      response.end(String(request.session.visits = (request.session.visits ?? 0) + 1));
    }));
    await once(server.listen(0, "127.0.0.1"), "listening");
    const url = "http://127.0.0.1:" + server.address().port;
    const first = await fetch(url);
    const cookie = first.headers.get("set-cookie").split(";")[0];
    equal([await first.text(), await (await fetch(url, { headers: { cookie } })).text()], ["1", "2"]);`,
  "hono": `
    import { Hono } from "hono";
    ok((await join()).routes() instanceof Hono);`,
  "pg": `
    import pg from "pg";
    const connectionString = Deno.env.get("DATABASE_URL");
    const a = await join({ coordination: postgres({ connectionString }) });
    const b = await join({ coordination: postgres({ pool: new pg.Pool({ connectionString }) }) });
    await a.store("visits").increment("home");
    equal(await b.store("visits").get("home"), 1);`,
  "rate-limiter-flexible": `
    import { flexibleLimiter } from "@ck/cluster/adapters/rate-limiter-flexible";
    import { RateLimiterRes } from "rate-limiter-flexible";
    const limiter = flexibleLimiter(await join(), { points: 1, duration: 600 });
    equal((await limiter.consume("ada")).consumedPoints, 1);
    ok(await limiter.consume("ada").then(() => {}, (refusal) => refusal) instanceof RateLimiterRes);`,
  "socket.io-adapter": `
    import { createAdapter } from "@ck/cluster/adapters/socket.io";
    import { once } from "node:events";
    import { createServer } from "node:http";
    import { Server } from "socket.io";
    import { Adapter } from "socket.io-adapter";
    import { io } from "socket.io-client";
    const a = await join();
    const b = await join({ seeds: [a.self.addr] });
    const server = createServer();
    const [near, far] = [a, b].map((member) => new Server({ adapter: createAdapter(member) }));
    ok(near.sockets.adapter instanceof Adapter);
    near.attach(server);
    await once(server.listen(0, "127.0.0.1"), "listening");
    const socket = io("http://127.0.0.1:" + server.address().port);
    const news = new Promise((resolve) => socket.on("news", resolve));
    setInterval(() => far.emit("news", "hello"), 100);
    equal(await news, "hello");`,
  "ws": `
    import { objects, upgrade } from "@ck/cluster/objects";
    import { once } from "node:events";
    import { createServer } from "node:http";
    const echoes = objects(await join(), "echo", () => ({ message: (socket, data) => socket.send(data) }));
    const server = createServer()
      .on("upgrade", upgrade((request, env) => echoes.get("one").fetch(request, env)));
    await once(server.listen(0, "127.0.0.1"), "listening");
    const socket = new WebSocket("ws://127.0.0.1:" + server.address().port);
    socket.onopen = () => socket.send("hello");
    equal((await new Promise((resolve) => socket.onmessage = socket.onerror = resolve)).data, "hello");`,
};

/** Pins each library to the start of its range, adds the package, and runs each adapter on the only copy. */
export async function withOldestLibraries(
  project: Project,
  env: Readonly<Record<string, string>>,
): Promise<void> {
  const { imports } = await manifest();
  const pinned = Object.keys(PROGRAMS).map((name) => imports[name]!.replace(/^npm:|\^/g, ""));
  const libraries = [...pinned, ...OTHER_LIBRARIES].map((library) => `npm:${library}`);
  await using database = await startPostgres();
  const deno = (...args: string[]): Promise<string> =>
    project.run([Deno.execPath(), ...args], 0, { ...env, DATABASE_URL: database.url });
  project.write("deno.json", "{}");
  await deno("add", "--save-exact", ...libraries);
  await deno("add", "jsr:@ck/cluster");

  // The specifiers are the application's and the package's. A version ends with those of its peers.
  const { specifiers } = JSON.parse(readFileSync(`${project.folder}/deno.lock`, "utf8"));
  const copies = Object.entries<string>(specifiers).flatMap(([specifier, version]) => {
    const name = /^npm:(.+)@/.exec(specifier)?.[1] ?? "";
    return name in PROGRAMS ? `${name}@${version.split("_")[0]}` : [];
  });
  assertEquals(new Set(copies), new Set(pinned));

  for (const [name, program] of Object.entries(PROGRAMS)) {
    project.write(`${name}.mjs`, `${JOIN}${program}\nDeno.exit();`);
    await deno("run", "-A", `${name}.mjs`);
  }
}
