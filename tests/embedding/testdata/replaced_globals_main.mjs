// Replaces the globals of `fetch` as a library does, and then uses each part of the package that speaks HTTP.
import { assert, assertEquals, assertMatch } from "@std/assert";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { connect } from "node:net";
import process from "node:process";
import { deflateSync } from "node:zlib";

const [library, moment] = process.argv.slice(2);
const globals = () => ({ Response, Request, Headers, fetch, FormData, WebSocket });
const builtIn = globals();
let expected = builtIn;

function assertUntouched() {
  for (const [name, value] of Object.entries(globals())) {
    assert(value === expected[name], `the package replaced ${name}`);
  }
}

async function replaceIf(now) {
  assertUntouched();
  if (now !== moment) return;
  // By its file, since Bun has a built-in module with that name.
  if (library === "undici") createRequire(import.meta.url)("undici/index.js").install();
  else (await import("@hono/node-server")).getRequestListener(() => {});
  expected = globals();
  assert(Response !== builtIn.Response);
}

await replaceIf("before the import");
const { Hono } = await import("hono");
const { cors } = await import("hono/cors");
const { Cluster, listen } = await import("../../../mod.ts");
const { createClient } = await import("../../../cluster/client/mod.ts");
const { objects } = await import("../../../cluster/services/objects/mod.ts");
const { memFetch } = await import("../../../memconn/mod.ts");
const { http2 } = await import("../../../transport/mod.ts");
await replaceIf("after the import");

const pem = (name) =>
  readFileSync(new URL(`../../testdata/tls/${name}.pem`, import.meta.url), "utf8");
const tls = { ca: pem("ca"), cert: pem("node"), key: pem("node-key") };
const hostname = "127.0.0.1";
const secret = crypto.randomUUID();
const disconnected = Promise.withResolvers();
const compressing = createServer((_, response) =>
  response.writeHead(200, { "content-encoding": "deflate" }).end(deflateSync("unpacked"))
);
await new Promise((resolve) => compressing.listen(0, hostname, resolve));

const app = new Hono()
  .get("/text", (c) => c.text("hello"))
  .get(
    "/cookies",
    () =>
      new Response("made", {
        status: 201,
        headers: [["set-cookie", "a=1"], ["set-cookie", "b=2"]],
      }),
  )
  .get("/built-in", () => new builtIn.Response("built in"))
  .get("/proxy", () => fetch(`http://${hostname}:${compressing.address().port}/`))
  .get("/events", (c) => {
    c.req.raw.signal.addEventListener("abort", disconnected.resolve);
    const start = (sink) => sink.enqueue(new TextEncoder().encode("data: 1\n\n"));
    return new Response(new ReadableStream({ start, cancel: disconnected.resolve }), {
      headers: { "content-type": "text/event-stream" },
    });
  })
  .post("/echo", async (c) => c.text(`${c.req.header("content-type")} ${await c.req.text()}`))
  .get("/refuse", (c) => c.body(null, 503, { "x-cluster-epoch": "0" }))
  .all("/room", cors(), (c) => rooms.get("a").fetch(c.req.raw, c.env));
const plain = await listen({ fetch: app.fetch });
const limited = await listen({ fetch: app.fetch, maxBodyBytes: 10, idleTimeoutMs: 30_000 });
const cluster = await Cluster.join({
  listen: `${hostname}:0`,
  secret,
  logger: false,
  services: { http: plain.addr },
});
const front = await listen({ fetch: (request) => cluster.forward("key", request) });
const rooms = objects(cluster, "room", () => ({
  fetch: () => new builtIn.Response("from the room"),
  message: (socket, text) => socket.send(`echo ${text}`),
}));
const [dialler, peer] = [http2({ tls }), http2({ tls })];
const secure = await listen({ fetch: peer.fetch, tls: { ...tls, requestClientCert: true } });
await replaceIf("while serving");

async function seen(pending) {
  const response = await pending;
  return `${response.status} ${await response.text()}`;
}
const request = ({ addr }, path, init) => builtIn.fetch(`http://${addr}${path}`, init);
const chunked = (text) => ({
  method: "POST",
  headers: { "content-type": "a/b" },
  body: ReadableStream.from([new TextEncoder().encode(text)]),
  duplex: "half",
});

// The member's port.
assertMatch(await seen(request(cluster.self, "/cluster/ready")), /^200 \{/);
assertMatch(await seen(request(cluster.self, "/cluster/missing")), /^404 \{/);
assertMatch(await seen(request(cluster.self, "/metrics")), /^200 # HELP/);
const page = request(cluster.self, "/cluster", { headers: { accept: "text/html" } });
assertMatch(await seen(page), /^200 <!doctype/i);

// The application's own server, with our routes at its root or mounted.
const runtime = globalThis.Deno ?? globalThis.Bun;
const unstarted = new Cluster({ advertiseAddr: `${hostname}:1`, logger: false });
for (const root of runtime ? [unstarted.routes(), new Hono().route("/", unstarted.routes())] : []) {
  const { fetch } = root.route("/cluster", unstarted.api()).route("/", unstarted.metricsRoutes());
  const own = globalThis.Deno
    ? runtime.serve({ hostname, port: 0, onListen() {} }, fetch)
    : runtime.serve({ hostname, port: 0, fetch });
  const server = { addr: `${hostname}:${own.port ?? own.addr.port}` };
  assertMatch(await seen(request(server, "/cluster/ready")), /^503 \{/);
  assertMatch(await seen(request(server, "/cluster/missing")), /^404 \{/);
  assertMatch(await seen(request(server, "/cluster")), /^503 \{/);
  assertMatch(await seen(request(server, "/metrics")), /^200 # HELP/);
  assertEquals(await seen(request(server, "/api/v1/ckit/transport/missing")), "404 ");
  await (own.stop ? own.stop() : own.shutdown());
}

// listen() and forward().
for (const server of [plain, limited, front]) {
  const text = await request(server, "/text");
  assertMatch(text.headers.get("content-type"), /^text\/plain/);
  if (library !== "undici") assertEquals(text.headers.get("content-length"), "5");
  assertEquals(await seen(text), "200 hello");
  assertEquals(await seen(request(server, "/text", { method: "HEAD" })), "200 ");
  const cookies = await request(server, "/cookies");
  assertEquals(cookies.headers.getSetCookie(), ["a=1", "b=2"]);
  assertEquals(await seen(cookies), "201 made");
  assertEquals(await seen(request(server, "/built-in")), "200 built in");
  assertEquals(await seen(request(server, "/room")), "200 from the room");
  assertEquals(await seen(request(server, "/echo", chunked("short"))), "200 a/b short");
}
const constant = new Response("once");
const reusing = await listen({ fetch: () => constant });
assertEquals(await seen(request(reusing, "/")), "200 once");
assertMatch(await seen(request(reusing, "/")), /^(500 |200 once)$/);
await reusing.close();
const tooLong = { method: "POST", body: "more than ten bytes" };
assertEquals(await seen(request(limited, "/echo", tooLong)), "413 ");

const raw = async (path, until) => {
  const socket = connect(plain.port, hostname);
  socket.write(`GET ${path} HTTP/1.1\r\nhost: localhost\r\n\r\n`);
  let text = "";
  for await (const chunk of socket) if (until.test(text += chunk)) break;
  return text;
};
const proxied = await raw("/proxy", /unpacked|content-encoding/i);
assert(!(proxied.includes("unpacked") && /content-encoding/i.test(proxied)), proxied);
await raw("/events", /data: 1/);
await disconnected.promise;

const socket = new builtIn.WebSocket(`ws://${plain.addr}/room`, "chat");
const echoed = await new Promise((resolve, reject) => {
  socket.onopen = () => socket.send("hi");
  socket.onmessage = ({ data }) => resolve(data);
  socket.onerror = reject;
});
assertEquals([echoed, socket.protocol], ["echo hi", "chat"]);
socket.close();

// Clients, with and without the secret.
for (const options of [{}, { secret }]) {
  const client = await createClient({ endpoints: [cluster.self.addr], ...options });
  assertEquals(await seen(client.fetch("key", "/text")), "200 hello");
  const posted = client.fetch("key", "/echo", { method: "POST", body: "x" });
  // The `fetch` of Bun gives a string no type.
  assertMatch(await seen(posted), "Bun" in globalThis ? /^200 .* x$/ : /^200 text\/plain.* x$/);
  for (const send of [fetch, builtIn.fetch]) {
    const refuse = () => send(`http://${plain.addr}/refuse`);
    assertEquals(
      await client.call("key", refuse, { retries: 0 }).catch((e) => e.reason),
      "refused",
    );
    assertEquals(await client.quorum("key", refuse).catch((e) => e.reason), "noMajority");
  }
  if (options.secret) assertEquals((await client.store("s").increment("n")).value, 1);
  await client.close();
}

// Peers over mutual TLS, for which Deno needs its own `fetch`.
const packet = Promise.withResolvers();
const accepted = Promise.withResolvers();
peer.serve({ packet: packet.resolve, connection: accepted.resolve });
dialler.send(secure.addr, Uint8Array.of(7));
assertEquals([...await packet.promise], [7]);
await dialler.dial(secure.addr);
await accepted.promise;
await Promise.all([dialler.close(), peer.close(), secure.close()]);
const late = http2({ tls });
assertEquals(await late.dial(secure.addr).catch((error) => error.refused), true);

const inMemory = memFetch(app.fetch);
assertEquals(await seen(inMemory(new builtIn.Request("http://localhost/text"))), "200 hello");

await Promise.all([plain, limited, front].map((server) => server.shutdown()));
await cluster.close();
assertUntouched();
console.log("it works");
process.exit(0);
