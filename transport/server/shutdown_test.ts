// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { EventEmitter, once } from "node:events";
import { connect } from "node:net";
import { describe, it } from "node:test";
import { connect as connectTls } from "node:tls";
import { testTls } from "../../cluster/http/_harness.ts";
import { HANDSHAKE } from "../../sim/objects/client.ts";
import { needs } from "../../tests/_needs.ts";
import { eventually } from "../../tests/support/program.ts";
import { http2 } from "../http2.ts";
import { acceptorOf } from "../websocket/accept.ts";
import { listen } from "./listen.ts";

const SLOW = { timeout: 60_000 };
const FOREVER = { timeoutMs: Infinity };
const LARGE_BYTES = 16 * 1024 * 1024;
const get = (path, more = "") => `GET ${path} HTTP/1.1\r\nHost: a\r\n${more}\r\n`;
const UPGRADE = Object.entries(HANDSHAKE).map((one) => `${one.join(": ")}\r\n`).join("");

/** An HTTP/2 frame, as latin1. */
const frame = (type, flags, stream, payload = "") =>
  String.fromCharCode(0, 0, payload.length, type, flags, 0, 0, 0, stream) + payload;
const getOverHttp2 = (path) =>
  "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0) +
  frame(1, 5, 1, `\x82\x86\x01\x01a\x04${String.fromCharCode(path.length)}${path}`);
const GOAWAY = frame(7, 0, 0, "\0".repeat(8));

const KINDS = {
  http: () => ({}),
  https: () => ({ tls: { ...testTls(), requestClientCert: false } }),
  // On Deno this adds the relay.
  "http with idleTimeoutMs": () => ({ idleTimeoutMs: 120_000 }),
};

for (const [kind, optionsOf] of Object.entries(KINDS)) {
  describe(`shutdown() over ${kind}`, needs("net", "read", "env"), () => {
    async function serve() {
      const events = new EventEmitter();
      const released = once(events, "release");
      const fetch = async (request, env) => {
        const { pathname } = new URL(request.url);
        events.emit(pathname);
        if (pathname === "/") return new Response("quick");
        if (pathname === "/large") return new Response(new Uint8Array(LARGE_BYTES));
        if (pathname === "/socket") {
          return acceptorOf(request, env)({ opened() {}, message() {}, closed() {} });
        }
        if (pathname === "/events" || pathname === "/flood") {
          const body = new ReadableStream({
            start: (sink) => sink.enqueue(new TextEncoder().encode("data: first\n\n")),
            pull: (sink) => void (pathname === "/flood" && sink.enqueue(new Uint8Array(65_536))),
            cancel: () => void events.emit("cancel"),
          });
          return new Response(body, { headers: { "content-type": "text/event-stream" } });
        }
        await released;
        return pathname === "/redirect"
          ? Response.redirect("http://a/")
          : new Response(`late ${await request.text()}.`);
      };
      const listener = await listen({ fetch, ...optionsOf() });
      const sockets = [];
      /** Resolves once the handler has the request. */
      const send = async (path, text = get(path)) => {
        const protocol = text.startsWith("PRI") ? "h2" : "http/1.1";
        const socket = (kind === "https" ? connectTls : connect)({
          host: "127.0.0.1",
          port: listener.port,
          rejectUnauthorized: false,
          ALPNProtocols: [protocol],
        }, () => socket.write(text, "latin1"));
        sockets.push(socket);
        const client = { socket, text: "" };
        socket.on("data", (bytes) => client.text += bytes.toString("latin1")).on("error", () => {});
        client.ended = new Promise((resolve) => socket.on("close", () => resolve(client.text)));
        client.receives = (part) => eventually(part, () => client.text.includes(part));
        await once(events, path);
        return client;
      };
      const isRefused = () =>
        new Promise((resolve) => {
          const socket = connect(listener.port, "127.0.0.1", () => resolve(!socket.destroy()));
          socket.on("error", () => resolve(true));
        });
      return {
        listener,
        events,
        send,
        portCloses: () => eventually("the port closes", isRefused),
        [Symbol.asyncDispose]() {
          for (const socket of sockets) socket.destroy();
          return listener.close();
        },
      };
    }

    it("closes the port and idle connections, and lets requests end", SLOW, async () => {
      await using server = await serve();
      const idle = [await server.send("/"), await server.send("/", getOverHttp2("/"))];
      for (const client of idle) await client.receives("quick");
      const [slow, redirect] = [await server.send("/slow"), await server.send("/redirect")];
      let hasEnded = false;
      const ended = server.listener.shutdown(FOREVER).then(() => hasEnded = true);
      await server.portCloses();
      await idle[0].ended;
      await idle[1].receives(GOAWAY.slice(0, 9));
      if ("Deno" in globalThis) idle[1].socket.end(); // in place of answering its PING
      assertEquals(hasEnded, false);
      server.events.emit("release");
      assertMatch(await slow.ended, /^HTTP.1.1 200[^]*connection: close[^]*late \./i);
      assertMatch(await redirect.ended, /^HTTP.1.1 302[^]*connection: close/i);
      await ended;
    });

    it("lets an upload and an HTTP/2 request end", SLOW, async () => {
      await using server = await serve();
      const head = "POST /slow HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\n";
      const upload = await server.send("/slow", `${head}ab`);
      const stream = await server.send("/slow", getOverHttp2("/slow"));
      // Node's client does the same.
      const answer = () => {
        if (!stream.text.includes(GOAWAY.slice(0, 9))) return;
        stream.socket.off("data", answer).write(GOAWAY, "latin1");
      };
      stream.socket.on("data", answer);
      const ended = server.listener.shutdown(FOREVER);
      await using other = await serve();
      await other.listener.shutdown(); // a shutdown that began later has had the time to end
      upload.socket.write("cd");
      server.events.emit("release");
      assertMatch(await upload.ended, /late abcd\./);
      await stream.receives("late .");
      stream.socket.end();
      await ended;
    });

    it("sends the rest of a large response", SLOW, async () => {
      await using server = await serve();
      const client = await server.send("/large");
      client.socket.pause();
      const ended = server.listener.shutdown(FOREVER);
      await server.portCloses();
      client.socket.resume();
      await ended;
      assert((await client.ended).length > LARGE_BYTES);
    });

    for (
      const [name, cut] of Object.entries({
        "at its timeout": (listener) => listener.shutdown({ timeoutMs: 0 }),
        "on its signal": (listener) => listener.shutdown({ signal: AbortSignal.abort() }),
        "on close()": (listener) => listener.close(),
      })
    ) {
      it(`cuts a request off ${name}`, SLOW, async () => {
        await using server = await serve();
        const client = await server.send("/slow");
        const ended = server.listener.shutdown(FOREVER);
        await server.portCloses();
        await cut(server.listener);
        assertMatch(await client.ended, /^(HTTP.1.1 503[^]*)?$/);
        await ended;
      });
    }

    it("ends event streams and WebSockets, also if their clients stall", SLOW, async () => {
      await using server = await serve();
      await using stalled = await serve();
      const events = await server.send("/events");
      const socket = await server.send("/socket", get("/socket", UPGRADE));
      (await stalled.send("/flood")).socket.pause();
      await Promise.all([events.receives("first"), socket.receives("101")]);
      await Promise.all([
        once(server.events, "cancel"),
        server.listener.shutdown(FOREVER),
        stalled.listener.shutdown(FOREVER),
      ]);
      assertMatch(await events.ended, /first\n\n\r\n0\r\n\r\n$/);
      await socket.receives("\x03\xe9"); // 1001
    });
  });
}

describe("shutdown()", needs("net"), () => {
  it("resets the streams of peers", SLOW, async () => {
    await using a = http2(), b = http2();
    const accepted = Promise.withResolvers();
    a.serve({ packet() {}, connection() {} });
    b.serve({ packet() {}, connection: accepted.resolve });
    await using listener = await listen({ fetch: b.fetch });
    const conn = await a.dial(listener.addr);
    await accepted.promise;
    await Promise.all([listener.shutdown(FOREVER), assertRejects(() => conn.read())]);
  });

  it("rejects invalid options, and leaves the listener open", async () => {
    await using listener = await listen({ fetch: () => new Response("open") });
    await assertRejects(() => listener.shutdown({ timeout: 1 }), TypeError, "timeout");
    for (const timeoutMs of [-1, NaN, "1"]) {
      await assertRejects(() => listener.shutdown({ timeoutMs }), RangeError, "timeoutMs");
    }
    assertEquals(await (await fetch(`http://${listener.addr}`)).text(), "open");
  });
});
