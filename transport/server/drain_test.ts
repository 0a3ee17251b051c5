// @ts-nocheck: test code
/**
 * Kinds of request × kinds of client, each on a listener of its own and beside an ordinary request.
 * The drain's rules are in real time, so all rows run at once.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { testTls } from "../../cluster/http/_harness.ts";
import { HANDSHAKE } from "../../sim/objects/client.ts";
import { needs } from "../../tests/_needs.ts";
import { eventually } from "../../tests/support/program.ts";
import { acceptorOf } from "../websocket/accept.ts";
import { Clients, frame, PREFACE } from "./_harness_clients.ts";
import { listen } from "./listen.ts";

/** From the drain's start. The ordinary request outlasts every cut, and a row's own work outlasts that request. */
const [ORDINARY_MS, WORK_MS, TIMEOUT_MS] = [4_300, 5_800, 7_000];
const LARGE_BYTES = 12 * 1024 * 1024;
const DISCONNECT = ["abort", "cancel"];
const EVENTS = { headers: { "content-type": "text/event-stream" } };
const isDeno = "Deno" in globalThis;
const bytesOf = (text) => new TextEncoder().encode(text);

/** Serves one row. `seen` lists what its handler has noticed, in order. */
async function serve(protocol) {
  const begun = Promise.withResolvers();
  const after = (ms) => begun.promise.then(() => delay(ms));
  const [ordinaryEnd, workEnd] = [after(ORDINARY_MS), after(WORK_MS)];
  const seen = [];
  const arrivals = {};
  const bodyOf = (request, kind) => {
    // Only a real abort reaches a signal that depends on the request's.
    const signal = request.kept = AbortSignal.any([request.signal]);
    signal.addEventListener("abort", () => seen.push("abort"));
    return new ReadableStream({
      start(sink) {
        sink.enqueue(bytesOf("first;"));
        if (kind === "finite") {
          workEnd.then(() => signal.aborted || (sink.enqueue(bytesOf("last;")), sink.close()));
        }
        // This just exceeds the window of an HTTP/2 stream.
        if (kind === "burst") sink.enqueue(new Uint8Array(66_000));
        if (kind === "failing") signal.addEventListener("abort", () => sink.error(signal.reason));
      },
      pull: (sink) => void (kind === "flood" && sink.enqueue(new Uint8Array(65_536))),
      cancel: () => void seen.push("cancel"),
    });
  };
  const routes = {
    ordinary: () => ordinaryEnd.then(() => new Response("ordinary")),
    slow: () => workEnd.then(() => (seen.push("done"), new Response("slow"))),
    hung: ({ signal }) =>
      new Promise(() => signal.addEventListener("abort", () => seen.push("abort"))),
    async upload(request) {
      // On a reset of an HTTP/2 stream, Deno ends the body without an error.
      const text = await request.text().catch(() => "");
      if (text !== "xx") seen.push("failed");
      return new Response(text);
    },
    busy: async (request, bytes) => {
      await Promise.all([request.text(), delay(100 + arrivals.busy % 7 * 30)]);
      return new Response("x".repeat(Number(bytes)));
    },
    large: () => new Response(new Uint8Array(LARGE_BYTES)),
    download: (request, kind) => new Response(bodyOf(request, kind)),
    events: (request, kind) => new Response(bodyOf(request, kind), EVENTS),
    socket: (request, _, env) =>
      acceptorOf(request, env)({ opened() {}, message() {}, closed: () => seen.push("closed") }),
  };
  const listener = await listen({
    fetch(request, env) {
      const [, route, kind] = new URL(request.url).pathname.split("/");
      arrivals[route] = (arrivals[route] ?? 0) + 1;
      return routes[route](request, kind, env);
    },
    ...protocol.isSecure && { tls: { ...testTls(), requestClientCert: false } },
  });
  const clients = new Clients(listener.port, protocol);
  const request = async (method, path, sentBytes = 2) => {
    const exchange = await clients.request(method, path);
    for (let left = method === "POST" ? sentBytes : 0; left > 0; left--) exchange.send();
    return exchange;
  };
  return {
    ...protocol,
    listener,
    clients,
    seen,
    arrivals,
    workEnd,
    request,
    /** Resolves once the handler has the request, and a stream has begun. */
    async start(method, path, sentBytes) {
      const exchange = await request(method, path, sentBytes);
      const [, route, kind] = path.split("/");
      await eventually(path, () => arrivals[route] && (!kind || kind === "flood" || exchange.text));
      return exchange;
    },
    sees: (events) =>
      eventually(`${events}`, () => seen.length >= events.length).then(() =>
        assertEquals(seen, events)
      ),
    /** Without a timeout, it resolves only if the drain waits for nothing that never ends. */
    shutdown: (timeoutMs = Infinity) => (begun.resolve(), listener.shutdown({ timeoutMs })),
    [Symbol.asyncDispose]: () => (clients[Symbol.dispose](), listener.close()),
  };
}

const completes = (method, path, text) => async (row) => {
  const exchange = await row.start(method, path);
  await row.shutdown();
  assertEquals([await exchange.outcome, exchange.text], ["whole", text]);
};

const leaves = (method, path, events, sentBytes) => async (row) => {
  (await row.start(method, path, sentBytes)).leave();
  await row.shutdown();
  assertEquals(row.seen, events);
};

/** The request has the whole drain, and then neither side takes it for complete. */
const timesOut = (method, path, events, sentBytes) => async (row) => {
  const exchange = await row.start(method, path, sentBytes);
  if (path.endsWith("flood")) exchange.stall();
  const startMs = performance.now();
  await row.shutdown(TIMEOUT_MS);
  assert(performance.now() - startMs >= TIMEOUT_MS, "the drain did not wait");
  // The manual states this gap.
  if (isDeno && !row.isSecure && !row.isHttp2 && path.startsWith("/download")) return;
  await row.sees(events);
  exchange.resume();
  // Deno can only respond with an empty 503 in place of a handler.
  assert(await exchange.outcome === "broken" || (isDeno && exchange.text === ""));
};

/** Four callers whose requests overlap. Each request that reaches the handler gets its response. */
const neverPauses = (method, bytes) => async (row) => {
  let answered = 0, hasEnded = false;
  const callers = Array.from({ length: 4 }, async () => {
    while (!hasEnded) {
      const exchange = await row.request(method, `/busy/${bytes}`);
      if (await exchange.outcome === "broken") return;
      if (exchange.text.length === bytes) answered++;
      else assertEquals(exchange.text, "");
    }
  });
  await eventually("a response", () => answered > 0);
  await row.shutdown();
  hasEnded = true;
  await Promise.all(callers);
  assertEquals(answered, row.arrivals.busy);
};

const withSocket = (act) => async (row) => {
  const socket = await row.clients.connect();
  let text = "";
  socket.on("data", (more) => text += more);
  const headers = Object.entries(HANDSHAKE).map((one) => `${one.join(": ")}\r\n`).join("");
  socket.send(`GET /socket HTTP/1.1\r\nHost: a\r\n${headers}\r\n`);
  await eventually("the upgrade", () => text.includes(" 101 "));
  act(socket);
  const isGone = socket.destroyed;
  await row.shutdown();
  if (!isGone) await eventually("the code 1001", () => text.includes("\x88\x02\x03\xe9"));
  await Promise.all([socket.closing, row.sees(["closed"])]);
};

const unused = (act) => async (row) => {
  act((await row.clients.connect()).resume(), row);
  await row.shutdown();
};

async function repeat(socket, text) {
  for (; !socket.destroyed; await delay(50)) socket.send(text);
}

const TABLE = {
  "a slow handler": {
    patient: completes("GET", "/slow", "slow"),
    gone: leaves("POST", "/slow", ["done"]),
    async "gone, with a pipelined request"(row) {
      if (row.isHttp2) return await row.shutdown();
      const socket = await row.clients.connect();
      socket.send("GET /slow HTTP/1.1\r\nHost: a\r\n\r\n".repeat(2));
      await eventually("a request", () => row.arrivals.slow || socket.destroyed);
      socket.destroy();
      await row.shutdown();
      assertEquals(row.seen.length, row.arrivals.slow ?? 0);
    },
    "waiting in vain": timesOut("GET", "/hung", ["abort"]),
    "never pausing": neverPauses("GET", 1),
  },
  "an upload": {
    async patient(row) {
      const exchange = await row.start("POST", "/upload", 1);
      await Promise.all([row.shutdown(), row.workEnd.then(exchange.send)]);
      assertEquals([await exchange.outcome, exchange.text], ["whole", "xx"]);
    },
    gone: leaves("POST", "/upload", ["failed"], 1),
    silent: timesOut("POST", "/upload", ["failed"], 1),
    "never pausing": neverPauses("POST", 1),
  },
  "a download": {
    patient: completes("GET", "/download/finite", "first;last;"),
    async "slow to read"(row) {
      const exchange = await row.request("GET", "/large");
      exchange.stall();
      await eventually("the request", () => row.arrivals.large);
      await Promise.all([row.shutdown(), row.workEnd.then(exchange.resume)]);
      assertEquals([await exchange.outcome, exchange.text.length], ["whole", LARGE_BYTES]);
    },
    async "slow to read a small body"(row) {
      const exchange = await row.request("GET", "/busy/200000");
      exchange.stall();
      await eventually("the request", () => row.arrivals.busy);
      await Promise.all([
        row.shutdown(),
        row.isHttp2 ? row.workEnd.then(exchange.resume) : exchange.resume(),
      ]);
      assertEquals([await exchange.outcome, exchange.text.length], ["whole", 200_000]);
    },
    gone: leaves("GET", "/download/endless", DISCONNECT),
    async "gone after a HEAD"(row) {
      const exchange = await row.request("HEAD", "/download/endless");
      await eventually("the request", () => row.arrivals.download);
      exchange.leave();
      await row.shutdown();
    },
    silent: timesOut("GET", "/download/flood", DISCONNECT),
    "never pausing": neverPauses("GET", 100_000),
  },
  "an event stream for a GET": {
    async patient(row) {
      await completes("GET", "/events/endless", "first;")(row);
      assertEquals(row.seen, DISCONNECT);
    },
    "patient, with a source that fails on the signal": completes(
      "GET",
      "/events/failing",
      "first;",
    ),
    gone: leaves("GET", "/events/endless", DISCONNECT),
    async silent(row) {
      (await row.start("GET", "/events/flood")).stall();
      await row.shutdown();
      assertEquals(row.seen, DISCONNECT);
    },
    async "silent, with little left to read"(row) {
      (await row.request("GET", "/events/burst")).stall();
      await eventually("the request", () => row.arrivals.events);
      await row.shutdown();
      assertEquals(row.seen, DISCONNECT);
    },
    async "never pausing"(row) {
      let exchange = await row.start("GET", "/events/endless");
      const ended = row.shutdown();
      while (await exchange.outcome === "whole" && exchange.text !== "") {
        exchange = await row.request("GET", "/events/endless");
      }
      await ended;
      assertEquals(row.seen, Array(row.arrivals.events).fill(DISCONNECT).flat());
    },
  },
  "an event stream for a POST": {
    patient: completes("POST", "/events/finite", "first;last;"),
    gone: leaves("POST", "/events/endless", DISCONNECT),
    silent: timesOut("POST", "/events/flood", DISCONNECT),
    "never pausing": timesOut("POST", "/events/endless", DISCONNECT),
  },
  "a WebSocket": {
    patient: withSocket((socket) =>
      socket.once("data", () => socket.end("\x88\x82\0\0\0\0\x03\xe9", "latin1"))
    ),
    gone: withSocket((socket) => socket.destroy()),
    silent: withSocket(() => {}),
    "never pausing": withSocket((socket) => repeat(socket, "\x81\x81\0\0\0\0x")),
  },
  "an unused connection": {
    patient: unused((socket, { isHttp2 }) => isHttp2 && socket.send(PREFACE + frame(4, 0, 0))),
    gone: unused((socket) => socket.destroy()),
    silent: unused(() => {}),
    "never pausing": unused((socket, { isHttp2 }) => {
      socket.send(isHttp2 ? PREFACE + frame(4, 0, 0) : "GET /slow HTTP/1.1\r\nHost: ");
      repeat(socket, isHttp2 ? frame(6, 0, 0, "12345678") : "a");
    }),
  },
};

const PROTOCOLS = {
  "HTTP/1.1": { isHttp2: false, isSecure: false },
  "HTTP/2": { isHttp2: true, isSecure: false },
  "HTTP/1.1 with TLS": { isHttp2: false, isSecure: true },
  "HTTP/2 with TLS": { isHttp2: true, isSecure: true },
};

async function run(protocol, act) {
  await using row = await serve(protocol);
  const ordinary = await row.start("GET", "/ordinary");
  await act(row);
  assertEquals([await ordinary.outcome, ordinary.text], ["whole", "ordinary"]);
}

describe("a drain", needs("net", "read", "env"), () => {
  const rows = Object.entries(PROTOCOLS).flatMap(([over, protocol]) =>
    Object.entries(TABLE).filter(([kind]) => !protocol.isHttp2 || kind !== "a WebSocket")
      .flatMap(([kind, clients]) =>
        Object.entries(clients).map(([client, act]) => ({
          name: `${kind} over ${over}, whose client is ${client}`,
          start: () => run(protocol, act),
        }))
      )
  );

  it(
    "ends each kind of request by its rule, and harms no other",
    { timeout: 120_000 },
    async () => {
      const outcomes = new Map(rows.map(({ name }) => [name, "it never ended"]));
      const ended = rows.map(({ name, start }) =>
        start().then(() => outcomes.delete(name), (error) => outcomes.set(name, error.message))
      );
      await Promise.race([Promise.all(ended), delay(60_000, undefined, { ref: false })]);
      assertEquals([...outcomes].map((one) => one.join(": ")).join("\n"), "");
    },
  );
});
