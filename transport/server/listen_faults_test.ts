// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { Hono } from "hono";
import { streamSSE } from "hono/streaming";
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { describe, it } from "node:test";
import { connect as connectTls } from "node:tls";
import { gzipSync } from "node:zlib";
import { testTls } from "../../cluster/http/_harness.ts";
import { needs } from "../../tests/_needs.ts";
import { listen, type Listener } from "./listen.ts";

const withHeaders = (headers: HeadersInit) => () => new Response("hello", { headers });
const streamOf = (source: UnderlyingDefaultSource) => () =>
  new Response(new ReadableStream(source));
const fail = () => {
  throw new Error("private detail");
};

/** A handler, and the status and body that an HTTP/2 client gets. Without them, the server only has to survive. */
const CASES: Record<string, [handler: (request: Request) => unknown, expected?: string]> = {
  sse: [
    new Hono().get("*", (c) => streamSSE(c, (sse) => sse.writeSSE({ data: "hello" }))).fetch,
    "200 data: hello\n\n",
  ],
  "keep-alive": [withHeaders({ "keep-alive": "timeout=5" }), "200 hello"],
  "proxy-connection": [withHeaders({ "proxy-connection": "close" }), "200 hello"],
  upgrade: [withHeaders({ upgrade: "h2c", "http2-settings": "AA" }), "200 hello"],
  te: [withHeaders({ te: "gzip" }), "200 hello"],
  throws: [fail, "500 "],
  rejects: [() => Promise.resolve().then(fail), "500 "],
  nothing: [() => {}, "500 "],
  "no-response": [() => Promise.resolve({ status: 200 }), "500 "],
  "network-error": [() => Response.error(), "500 "],
  "used-body": [async () => {
    const response = new Response("hello");
    await response.text();
    return response;
  }, "500 "],
  "control-character": [withHeaders({ "x-name": "a\x01b" }), "500 "],
  "wrong-length": [withHeaders({ "content-length": "2" })],
  "invalid-length": [withHeaders({ "content-length": "many" })],
  "latin-1": [() => new Response("hello", { statusText: "é", headers: { "x-name": "é" } })],
  "no-upgrade": [() => new Response(null, { status: 101 })],
  trailer: [withHeaders({ trailer: "x-sum", "content-length": "5" })],
  "failing-body": [streamOf({ pull: (body) => body.error(new Error("broken")) })],
  "no-bytes": [streamOf({ start: (body) => (body.enqueue(1), body.close()) })],
};

async function overHttp2({ addr }: Listener, path: string, ca?: string): Promise<string> {
  const session = connectHttp2(`${ca ? "https" : "http"}://${addr}`, { ca }).on("error", () => {});
  let text = "";
  await new Promise((resolve) =>
    session.request({ ":path": path }).on("response", (head) => text = `${head[":status"]} ${text}`)
      .on("data", (chunk) => text += chunk).on("error", resolve).on("close", resolve).end()
  );
  session.destroy();
  return text;
}

/** Resolves with the first bytes of the response, or with none if the server hangs up. */
function overHttp1({ port }: Listener, head: string, ca?: string): Promise<string> {
  const to = { host: "127.0.0.1", port };
  const socket = ca ? connectTls({ ...to, ca, ALPNProtocols: ["http/1.1"] }) : connect(to);
  socket.write(`${head}\r\nconnection: close\r\n\r\n`);
  return new Promise<string>((resolve) =>
    socket.on("data", (chunk) => resolve(String(chunk))).on("error", () => {})
      .on("close", () => resolve(""))
  ).finally(() => socket.destroy());
}

for (const isSecure of [false, true]) {
  describe(`listen() ${isSecure ? "with" : "without"} TLS`, needs("net", "read", "env"), () => {
    const start = async (handler: (request: Request) => unknown) => {
      const tls = isSecure ? { ...testTls(), onHandshakeFailed: fail } : undefined;
      const server = await listen({
        ...(tls && { tls }),
        fetch: (request) =>
          request.url.endsWith("/alive") ? new Response("yes") : handler(request) as Response,
      });
      return { ...server, ca: tls?.ca };
    };

    for (const [name, [handler, expected]] of Object.entries(CASES)) {
      it(`survives the response "${name}"`, { timeout: 20_000 }, async (t) => {
        const logged = t.mock.method(console, "error", () => {});
        await using server = await start(handler);
        const second = await overHttp2(server, "/", server.ca);
        const first = await overHttp1(server, "GET / HTTP/1.1\r\nhost: a", server.ca);
        assertEquals(await overHttp2(server, "/alive", server.ca), "200 yes");
        if (expected === undefined) return;
        assertEquals([second, first.slice(9, 12)], [expected, expected.slice(0, 3)]);
        const hasLogTape = Symbol.for("logtape.rootLogger") in globalThis;
        if (expected === "500 ") assert(hasLogTape || logged.mock.callCount() === 2);
      });
    }

    it("relays a compressed result of fetch() readably", async () => {
      await using origin = await listen({
        fetch: () => new Response(gzipSync("hello"), { headers: { "content-encoding": "gzip" } }),
      });
      await using server = await start(() => fetch(`http://${origin.addr}/`));
      assertEquals(await overHttp2(server, "/", server.ca), "200 hello");
      assert(!/gzip/.test(await overHttp1(server, "GET / HTTP/1.1\r\nhost: a", server.ca)));
    });

    it("survives malformed requests, and a handshake callback that throws", async (t) => {
      t.mock.method(console, "error", () => {});
      await using server = await start(({ url }) => new Response(new URL(url).host));
      for (
        const head of [
          "GET / HTTP/1.0",
          "GET / HTTP/1.1\r\nhost: [",
          "GET http://a:b@c/ HTTP/1.1\r\nhost: a",
          "OPTIONS * HTTP/1.1\r\nhost: a",
          "TRACE / HTTP/1.1\r\nhost: a",
          "POST / HTTP/1.1\r\nhost: a\r\ncontent-length: -1",
          "GET / HTTP/1.1\r\nhost: [\r\nupgrade: websocket\r\nconnection: upgrade",
        ]
      ) await overHttp1(server, head, server.ca);
      const garbage = connect(server.port, "127.0.0.1").end("no protocol\r\n\r\n").resume();
      await once(garbage, "close").catch(() => {});
      assertEquals(await overHttp2(server, "/alive", server.ca), "200 yes");
    });
  });
}
