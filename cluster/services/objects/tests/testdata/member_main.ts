// A member with objects behind every kind of server. Arguments: its port, and those of all members.
import { getRequestListener } from "@hono/node-server";
import express from "express";
import { Hono } from "hono";
import { once } from "node:events";
import { createServer } from "node:http";
import process from "node:process";
import { brotliCompressSync, deflateSync, gzipSync } from "node:zlib";
import { Cluster } from "../../../../mod.ts";
import { listen } from "../../../../../transport/server/listen.ts";
import { objects, upgrade, websocket } from "../../mod.ts";

const [name, ...all] = process.argv.slice(2) as [string, ...string[]];
const hostname = "127.0.0.1";
const cluster = await Cluster.join({
  name,
  listen: `${hostname}:${name}`,
  seeds: all.map((port) => `${hostname}:${port}`),
  partitions: 3,
});

function compressed({ url }: Request): Response {
  const coding = new URL(url).searchParams.get("coding")!;
  const compress = { br: brotliCompressSync, deflate: deflateSync }[coding] ?? gzipSync;
  return new Response(compress("hello"), { headers: { "content-encoding": coding } });
}
const upstream = await listen({ fetch: compressed });
const RESPONSES: Record<string, (request: Request) => Response | Promise<Response>> = {
  text: () => new Response("hello"),
  bytes: () => new Response(new TextEncoder().encode("hello")),
  compress: compressed,
  relay: ({ url }) => fetch(`http://${upstream.addr}/${new URL(url).search}`),
  hop: () =>
    new Response("hello", {
      headers: { connection: "x-hop", "x-hop": "1", "proxy-connection": "close" },
    }),
  control: () => new Response("hello", { headers: { "x-name": "a\x01b" } }),
};

const things = objects(cluster, "thing", ({ storage, sockets }) => {
  const notes = new Map<string, PromiseWithResolvers<unknown>>();
  const note = (id: string) => notes.get(id) ?? notes.set(id, Promise.withResolvers()).get(id)!;
  return {
    noted: (id: string) => note(id).promise,
    add: () => (storage.append(0), storage.size),
    async fetch(request, { address }) {
      const { method, url, headers, signal } = request;
      const { does, id, on } = Object.fromEntries(new URL(url).searchParams);
      signal.addEventListener("abort", () => note(`${id}-aborted`).resolve(true));
      note(`${id}-began`).resolve(true);
      if (does === "hang" && on === name) await once(signal, "abort");
      if (does! in RESPONSES) return RESPONSES[does!]!(request);
      if (does === "echo") return new Response(await request.arrayBuffer());
      if (does === "events") {
        const event = new TextEncoder().encode("data: 1\n\n");
        return new Response(new ReadableStream({ start: (body) => body.enqueue(event) }), {
          headers: { "content-type": "text/event-stream" },
        });
      }
      const body = await request.text();
      return Response.json({ name, method, url, address, body, headers: [...headers] }, {
        status: 201,
        headers: [["set-cookie", "a=1"], ["set-cookie", "b=2"]],
      });
    },
    open(socket, { url }) {
      const { does, id } = Object.fromEntries(new URL(url).searchParams);
      if (does === "refuse") throw new Error("not you");
      socket.data = does === "measure" ? does : id;
      socket.send(name);
      if (does !== "flood") return;
      let left = 400;
      const timer = setInterval(() => {
        if (sockets.has(socket) && left-- > 0) socket.send(new Uint8Array(200_000));
        else clearInterval(timer);
      }, 10);
    },
    message(socket, data) {
      if (data === "bye") socket.close(4001, "adé");
      else socket.send(socket.data === "measure" ? String(data.length) : data);
    },
    close: ({ data }, code, reason) => note(`${data}-closed`).resolve([code, reason]),
  };
});

const app = new Hono();
app.onError(({ message }, c) => c.text(message, 500));
app.use(async (c, next) => {
  const after = c.req.query("after");
  await next();
  if (after === "protocol") c.header("sec-websocket-protocol", "b");
  if (after !== "cookies") return;
  for (const cookie of ["a=1", "b=2"]) c.header("set-cookie", cookie, { append: true });
});
app.all("/things/:key", (c) => things.get(c.req.param("key")).fetch(c.req.raw, c.env));
app.get(
  "/copied/:key",
  (c) =>
    things.get(c.req.param("key")).fetch(
      new Request(c.req.url, { headers: c.req.header() }),
      c.env,
    ),
);
app.get("/call/:key/:method/:argument", async (c) => {
  const { key, method, argument } = c.req.param();
  return Response.json(await things.get(key)[method as "noted"](argument));
});
app.get("/take/:key", async (c) => {
  await cluster.pauseRebalancing(600_000);
  await cluster.transferLeadership(c.req.param("key"), name);
  return c.json(true);
});

// deno-lint-ignore no-explicit-any -- each runtime has one of them
const { Deno, Bun } = globalThis as any;
const ports: Record<string, number> = { listen: (await listen({ fetch: app.fetch })).port };
if (Deno) {
  ports["Deno.serve"] = Deno.serve({ hostname, port: 0, onListen() {} }, app.fetch).addr.port;
}
if (Bun) {
  ports["Bun.serve"] = Bun.serve({
    hostname,
    port: 0,
    idleTimeout: 0,
    fetch: (request: Request, server: { upgrade(request: Request): boolean }) =>
      request.url.endsWith("/own") ? void server.upgrade(request) : app.fetch(request, server),
    websocket: websocket({ message: (own: WebSocket, text: string) => own.send(`own ${text}`) }),
  }).port;
}
// On Node it exchanges the global Request and Response, as it does for most users.
const answer = getRequestListener(app.fetch, { overrideGlobalObjects: !Deno && !Bun });
for (
  const [kind, listener] of [["node:http", answer], ["Express", express().use(answer)]] as const
) {
  const server = createServer(listener).on("upgrade", upgrade(app.fetch)).listen(0, hostname);
  await once(server, "listening");
  ports[kind] = (server.address() as { port: number }).port;
}

for await (const { members, partitions } of cluster.watch()) {
  console.log(JSON.stringify({
    ports,
    members: members.map(({ name }) => name),
    live: members.filter(({ live }) => live).map(({ name }) => name),
    led: partitions.filter(({ leader, replicas }) => leader && replicas.length === 3).length,
  }));
}
