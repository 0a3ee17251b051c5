// @ts-nocheck: test code
// Runs the guides to live updates and to Hono on three processes, and kills one.
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { once } from "node:events";
import { connect } from "node:net";
import { after, before, describe, it } from "node:test";
import { freePorts } from "./_free_ports.ts";
import { runtime, saved, skippedBlocks } from "./_harness_manual.ts";
import { needs } from "./_needs.ts";
import { eventually, Program } from "./support/program.ts";

/** Serves all recipes with one member, and adds routes that observe them. */
const MAIN = `// main.ts
import process from "node:process";
import { Cluster } from "@ck/cluster";
import { channel } from "@ck/cluster/messaging";
import { Hono } from "hono";
import { bridge } from "./bridge";

const { listen, seeds } = JSON.parse(process.env.COPY);
const cluster = await Cluster.join({ name: listen, listen, seeds, partitions: 8 });
Object.assign(globalThis, { cluster, held: [] });
const app = new Hono();
app.use(async (c, next) => {
  if (c.req.query("late")) await new Promise((resolve) => held.push(resolve));
  await next();
});
app.route("/", (await import("./events")).default);
app.route("/", (await import("./cache")).default);
app.get("/pages/any", (c) => c.text(crypto.randomUUID(), 200, c.req.query()));
app.get("/pages/large", (c) => c.text("x".repeat(9e6), 200, c.req.query()));
app.get("/account/slow", (c) => new Promise((resolve) => held.push(() => resolve(c.text("")))));
app.get("/settled", async (c) => c.json(await cluster.store("pages").clear({ prefix: "none" })));
app.get("/release", (c) => c.json(held.splice(0).map((resolve) => resolve())));

await bridge(cluster, "prices");
const [prices, heard] = [new BroadcastChannel("prices"), []];
prices.onmessage = ({ data }) => heard.push(data);
app.get("/price/:text", (c) => c.json([prices.postMessage(c.req.param("text"))]));
app.get("/state", async (c) => c.json({
  heard,
  held: held.length,
  isReady: cluster.members.length === 3 && cluster.health.status === "healthy",
  subscribers: await channel(cluster, "news").subscriberCount(),
}));

// A page's key has its host, which is the same for all copies behind a load balancer.
const fetch = (request) => app.fetch(
  request.url.includes("/pages/")
    ? new Request(request.url.replace(/:[0-9]+/, ""), { headers: request.headers })
    : request,
);
const options = { hostname: "127.0.0.1", port: 0, fetch };
const report = ({ port }, chats = []) => console.log("ports", JSON.stringify({ port, chats }));
if (globalThis.Deno) report(Deno.serve(options, fetch).addr);
else if (globalThis.Bun) {
  const chats = [await import("./bun"), await import("./elysia")];
  report(Bun.serve(options), chats.map(({ port }) => port));
} else (await import("@hono/node-server")).serve(options, report);
`;

function files() {
  const blocks = skippedBlocks().filter(({ page }) => /guides\/(live-updates|hono)\./.test(page));
  const block = (part) =>
    blocks.find(({ code }) => code.includes(part)).code
      .replace("await Cluster.join()", "globalThis.cluster")
      .replace("listen(3000)", "listen({ port: 3000 })")
      .replace("port: 3000", 'hostname: "127.0.0.1", port: 0');
  // Both servers relay through one channel, so each gets its own topic.
  const chat = (name, part, server) =>
    `// ${name}.ts\nimport { topics } from "./topics";\n` + block(part).replaceAll("lobby", name) +
    `export const { port } = ${server};`;
  return [
    MAIN,
    ...["// events.ts", "// topics.ts", "// bridge.ts"].map(block),
    // `bun --hot` evaluates the file again with the same globals.
    block("// cache.ts").replace(/^Object\.defineProperty.*\n/m, "$&$&") +
    block("sessionMiddleware"),
    chat("bun", "Bun.serve(", "server"),
    chat("elysia", "new Elysia()", "app.server"),
  ];
}

const send = (copy, path, init) => fetch(`http://127.0.0.1:${copy.port}${path}`, init);
const text = async (copy, path, init) => await (await send(copy, path, init)).text();
const state = async (copy) => JSON.parse(await text(copy, "/state"));
const reaches = (copy, field, value) =>
  eventually(`${field} is ${value}`, async () => `${(await state(copy))[field]}` === `${value}`);

const PUBLIC = { "cache-control": "public, max-age=600" };
const page = (copy, responseHeaders, headers) =>
  text(copy, `/pages/any?${new URLSearchParams(responseHeaders)}`, { headers });
const userOf = async (copy, headers) =>
  JSON.parse(await text(copy, "/account/user", { headers })).user;

async function logIn(copy, user, headers) {
  const response = await send(copy, "/account/login", { method: "POST", body: user, headers });
  return { cookie: response.headers.getSetCookie().at(-1).split(";")[0] };
}

describe("the recipes", needs("posix", "net", "read", "write", "run", "env", "sys"), () => {
  const cleanups = [];
  let a, b, c;

  before(async () => {
    const main = new URL("main.ts", await saved("recipes", files()));
    const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    [a, b, c] = await Promise.all(seeds.map(async (listen) => {
      const program = Program.of(main, { env: { COPY: JSON.stringify({ listen, seeds }) } });
      cleanups.push(() => program.end());
      const [, ports] = await program.waitFor("it listens", () => /ports (.*)\n/.exec(program.out));
      return { program, ...JSON.parse(ports) };
    }));
    for (const copy of [a, b, c]) await reaches(copy, "isReady", true);
  });
  after(() => Promise.all(cleanups.map((cleanup) => cleanup())));

  /** Uses a plain socket, so that a disconnect is the same on every runtime. */
  function openStream(copy, path = "/news") {
    const socket = connect(copy.port, "127.0.0.1").on("error", () => {});
    let received = "";
    socket.on("data", (chunk) => received += chunk);
    socket.write(`GET ${path} HTTP/1.1\r\nhost: localhost\r\n\r\n`);
    cleanups.push(() => socket.destroy());
    return { socket, gets: (part) => eventually(`${part} arrives`, () => received.includes(part)) };
  }

  async function openChat(port) {
    const [socket, heard] = [new WebSocket(`ws://127.0.0.1:${port}/`), []];
    socket.onmessage = ({ data }) => heard.push(data);
    cleanups.push(() => socket.close());
    await once(socket, "open");
    return { socket, hears: (all) => eventually(`${all} arrives`, () => `${heard}` === all) };
  }

  it("leak no subscription for a disconnect, an early disconnect or a HEAD request", async () => {
    await text(a, "/news", { method: "HEAD" });
    const early = openStream(a, "/news?late=1");
    await reaches(a, "held", 1);
    await once(early.socket.destroy(), "close");
    const stream = openStream(a);
    await stream.gets("event: ready");
    await text(a, "/release");
    await text(b, "/news", { method: "POST", body: "first" });
    await stream.gets("data: first");
    stream.socket.destroy();
    await reaches(a, "subscribers", 0);
  });

  it("give no user another's response", async () => {
    assertEquals(await page(a, PUBLIC), await page(b, PUBLIC));
    const controls = ["max-age=60", "public", "public, max-age=60, s-maxage=0"];
    for (const word of ["private", "no-store", "no-cache"]) {
      controls.push(`public, max-age=60, ${word}`);
    }
    const unshared = [
      {},
      ...controls.map((control) => ({ "cache-control": control })),
      ...[{ "set-cookie": "a=b" }, { vary: "x-user" }, { vary: "*" }].map((more) => ({
        ...PUBLIC,
        ...more,
      })),
    ];
    for (const headers of unshared) {
      assertNotEquals(await page(a, headers), await page(b, headers), JSON.stringify(headers));
    }
    for (const name of ["cookie", "authorization", "accept-language"]) {
      const pages = new Set();
      for (const headers of [{ [name]: "de" }, {}, { [name]: "fr" }]) {
        pages.add(await page(a, { ...PUBLIC, name }, headers));
      }
      assertEquals(pages.size, 3, name);
    }
  });

  it("expire a page, and serve one that is too large to store", async () => {
    const brief = { "cache-control": "public, max-age=1" };
    const first = await page(a, brief);
    assertEquals((await text(a, `/pages/large?${new URLSearchParams(PUBLIC)}`)).length, 9e6);
    await eventually("it expires", async () => await page(b, brief) !== first);
  });

  it("change the session's id at a login, and keep a logout despite a slow request", async () => {
    const earlier = await logIn(a, "eve");
    const headers = await logIn(b, "ada", earlier);
    assertEquals([await userOf(c, earlier), await userOf(c, headers)], [null, "ada"]);
    const slow = text(a, "/account/slow", { headers });
    await reaches(a, "held", 1);
    await text(b, "/account/logout", { method: "POST", headers });
    await Promise.all([text(a, "/release"), slow]);
    assertEquals(await userOf(c, headers), null);
  });

  it("go on when a copy is killed", async () => {
    const users = [..."abcdefghij"];
    const logins = await Promise.all(users.map((user) => logIn(a, user)));
    const cached = await page(a, PUBLIC);
    const stream = openStream(b);
    await stream.gets("event: ready");
    await text(a, "/price/1");
    for (const copy of [b, c]) await reaches(copy, "heard", "1");
    const rooms = await Promise.all(
      a.chats.map((_, i) => Promise.all([a, b, b, c].map(({ chats }) => openChat(chats[i])))),
    );
    assert(runtime !== "Bun" || rooms.length === 2);
    for (const [sender, ...others] of rooms) {
      sender.socket.send("[1]");
      for (const other of others) await other.hears("[1]");
    }

    await a.program.end();

    assertEquals(await Promise.all(logins.map((headers) => userOf(b, headers))), users);
    // A read that times out during the failover would replace the page.
    await text(c, "/settled");
    assertEquals(await page(c, PUBLIC), cached);
    await stream.gets("\r\n0\r\n\r\n");
    await reaches(b, "subscribers", 0);
    await eventually("a new stream outlasts the gaps of the crash", async () => {
      const response = await send(b, "/news");
      for await (const chunk of response.body.pipeThrough(new TextDecoderStream())) {
        if (chunk.includes("data: second")) return true;
        await text(c, "/news", { method: "POST", body: "second" });
      }
    });
    await text(b, "/price/2");
    await reaches(c, "heard", "1,2");
    await reaches(b, "heard", "1");
    for (const [, sender, ...others] of rooms) {
      sender.socket.send("[2]");
      for (const other of others) await other.hears("[1],[2]");
      await sender.hears("[1]");
    }
  });

  it("end their streams on SIGTERM, and exit", async () => {
    const stream = openStream(b);
    await stream.gets("event: ready");
    await Promise.all([b, c].map(({ program }) => program.end("SIGTERM")));
    await stream.gets("\r\n0\r\n\r\n");
    assertEquals(b.program.code, 0);
  });
});
