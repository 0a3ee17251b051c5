// @ts-nocheck: test code
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Hono } from "hono";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { connect as dial } from "node:net";
import { describe, it } from "node:test";
import { connect } from "node:tls";
import { HANDSHAKE } from "../../sim/objects/client.ts";
import { needs } from "../../tests/_needs.ts";
import { listen } from "../server/listen.ts";
import { acceptorOf } from "./accept.ts";

const [IS_BUN, IS_DENO] = ["Bun" in globalThis, "Deno" in globalThis];
const pem = (name) =>
  readFileSync(new URL(`../../tests/testdata/tls/${name}.pem`, import.meta.url), "utf8");

async function application(hasTls = false) {
  const { upgradeWebSocket, websocket } =
    await (IS_DENO
      ? import("@hono/deno")
      : IS_BUN && !hasTls
      ? import("@hono/bun")
      : import("@hono/node-server"));
  const closed = Promise.withResolvers();
  const yours = upgradeWebSocket(() => ({
    onOpen: (_, socket) => hasTls && socket.send("welcome"),
    onMessage: ({ data }, socket) => socket.send(`yours ${data}`),
    onClose: ({ code }) => closed.resolve(code),
  }));
  const { fetch } = new Hono().get("/yours", yours).get("/ours", (c) => {
    let client;
    return acceptorOf(c.req.raw, c.env)({
      opened: (socket) => client = socket,
      message: (data) => client.send(`ours ${data}`),
      closed() {},
    });
  }).get("/plain", (c) => c.text("plain")).onError((
    { message },
    c,
  ) => (closed.resolve(message), c.text("", 500)));
  return { fetch, websocket, closed: closed.promise };
}

function echo({ addr }, path) {
  const socket = new WebSocket(`ws://${addr}${path}`);
  return new Promise((resolve) => {
    socket.onopen = () => socket.send("hello");
    socket.onmessage = ({ data }) => (resolve(data), socket.close(4000));
    socket.onerror = () => resolve("refused");
  });
}

describe(
  "Hono's WebSockets behind listen()",
  needs("net", "read", "env"),
  () => {
    it("work beside those of objects", async () => {
      const { fetch, websocket, closed } = await application();
      await using server = await listen({ fetch, websocket });
      const echoes = ["/yours", "/ours", "/plain", "/none"].map((path) => echo(server, path));
      assertEquals(await Promise.all(echoes), ["yours hello", "ours hello", "refused", "refused"]);
      assertEquals(await closed, 4000);
    });

    it("of objects are refused, and the port stays open, if middleware fails after the accept", async () => {
      const closed = Promise.withResolvers();
      const { fetch } = new Hono().onError((_, c) => c.text("", 500))
        .use("/ours", (_, next) => next().then(() => Promise.reject(new Error("no session"))))
        .get("/ours", (c) => acceptorOf(c.req.raw, c.env)({ opened() {}, closed: closed.resolve }))
        .get("/plain", (c) => c.text("plain"));
      await using server = await listen({ fetch });
      assertEquals([await echo(server, "/ours"), await closed.promise], ["refused", 1006]);
      assertEquals(await (await globalThis.fetch(`http://${server.addr}/plain`)).text(), "plain");
    });

    it("work over TLS", async () => {
      const tls = { cert: pem("node-old-cert"), key: pem("node-old-key") };
      await using server = await listen({ fetch: (await application(true)).fetch, tls });
      const socket = connect({ host: "127.0.0.1", port: server.port, ca: pem("ca-old-cert") });
      const lines = Object.entries({ host: server.addr, ...HANDSHAKE }).map((one) =>
        one.join(": ")
      );
      socket.write(`GET /yours HTTP/1.1\r\n${lines.join("\r\n")}\r\n\r\n`);
      let text = "";
      for await (const chunk of socket) if (/welcome|^HTTP\/1.1 [2-5]/.test(text += chunk)) break;
      assertMatch(text, /^HTTP\/1.1 101[^]*welcome$/);
    });

    it("work with another copy of the helper's package", { skip: IS_BUN || IS_DENO }, async () => {
      const { upgradeWebSocket } = createRequire(import.meta.url)("@hono/node-server");
      const onMessage = ({ data }, socket) => socket.send(data);
      const { fetch } = new Hono().get("/", upgradeWebSocket(() => ({ onMessage })));
      await using server = await listen({ fetch });
      assertEquals(await echo(server, "/"), "hello");
    });

    for (const [name, options] of [["", {}], [", through the relay", { idleTimeoutMs: 60_000 }]]) {
      it(`get a legal code when the server closes${name}`, async () => {
        const { fetch, websocket } = await application();
        await using server = await listen({ fetch, websocket, ...options });
        const sockets = ["yours", "ours"].map((path) =>
          new WebSocket(`ws://${server.addr}/${path}`)
        );
        const all = (event) =>
          Promise.all(sockets.map((socket) => new Promise((resolve) => socket[event] = resolve)));
        for (const socket of sockets) socket.onopen = () => socket.send("hello");
        await all("onmessage");
        const [events] = await Promise.all([all("onclose"), server.close()]);
        // Node, and Bun with TLS, drop the connection.
        for (const { code } of events) assertMatch(`${code}`, IS_DENO ? /1001/ : /1001|1006/);
      });
    }

    it("leave other upgrade offers to the handler", async () => {
      await using server = await listen({ fetch: (request) => new Response(request.method) });
      const socket = dial(server.port, "127.0.0.1");
      socket.write("PUT / HTTP/1.1\r\nhost: a\r\nconnection: upgrade\r\nupgrade: h2c\r\n\r\n");
      let text = "";
      for await (const chunk of socket) if (/PUT|^HTTP\/1.1 [13-5]/.test(text += chunk)) break;
      assertMatch(text, /^HTTP\/1.1 200[^]*PUT/);
    });

    it("name the option that Bun needs", { skip: !IS_BUN }, async () => {
      const { fetch, websocket, closed } = await application();
      await using server = await listen({ fetch });
      assertEquals(
        [await echo(server, "/yours"), await echo(server, "/ours")],
        ["refused", "ours hello"],
      );
      assertMatch(await closed, /listen\(\).*'websocket'/);
      await assertRejects(() => listen({ fetch, websocket, tls: {} }), TypeError, "node-server");
    });

    it("refuse an option that has no handlers", async () => {
      const options = { fetch: () => new Response(), websocket: { server: {} } };
      await assertRejects(() => listen(options), TypeError, "need no option");
    });
  },
);
