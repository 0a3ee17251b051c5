// @ts-nocheck: test code
import { once } from "node:events";
import { request } from "node:http";
import { describe, it } from "node:test";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { needs } from "../../tests/_needs.ts";
import { listen, type ListenOptions } from "./listen.ts";

describe("listen()", needs("net"), () => {
  it("rejects a port in use without disturbing its listener", async () => {
    const first = await listen({ fetch: () => new Response("first") });
    try {
      const error = await assertRejects(() =>
        listen({ port: first.port, fetch: () => new Response("second") })
      );
      // Windows words it differently, and numbers it 10048.
      assert(/in use|EADDRINUSE|os error 10048/i.test(String(error)), String(error));
      assertEquals(await (await fetch(`http://${first.addr}/`)).text(), "first");
    } finally {
      await first.close();
    }
  });

  it("names the unavailable address, with the runtime's error as the cause", async () => {
    const first = await listen({ fetch: () => new Response("first") });
    try {
      const { message, cause } = await assertRejects(() =>
        listen({ port: first.port, fetch: () => new Response("second") })
      ) as Error;
      assert(message.startsWith(`Cannot listen on 127.0.0.1:${first.port} as `), message);
      assert(cause instanceof Error);
    } finally {
      await first.close();
    }
  });

  it("rejects unknown and invalid options", async () => {
    const fetch = () => new Response("never");
    const refused = (options: object, rule: string) =>
      assertRejects(() => listen(options as ListenOptions), TypeError, `Cannot listen as ${rule}`);
    await refused({ fetch, host: "0.0.0.0" }, "there is no option 'host': known are fetch, host");
    await refused({ port: 0 }, "'fetch' must be a function, such as app.fetch");
    await refused({ fetch: { fetch } }, "'fetch' must be a function, such as app.fetch");
  });

  it("reports a host name's IP address, for nodes to advertise", async () => {
    const listener = await listen({ hostname: "localhost", fetch: () => new Response("here") });
    try {
      assert(["127.0.0.1", "[::1]"].some((ip) => listener.addr === `${ip}:${listener.port}`));
      assertEquals(await (await fetch(`http://${listener.addr}/`)).text(), "here");
    } finally {
      await listener.close();
    }
  });

  it("accepts a bracketed IPv6 address", async () => {
    const listener = await listen({ hostname: "[::1]", fetch: () => new Response("here") });
    assertEquals(listener.addr, `[::1]:${listener.port}`);
    await listener.close();
  });

  it("releases the port after close()", async () => {
    const first = await listen({ fetch: () => new Response("first") });
    await first.close();
    const second = await listen({ port: first.port, fetch: () => new Response("second") });
    try {
      assertEquals(await (await fetch(`http://${second.addr}/`)).text(), "second");
    } finally {
      await second.close();
    }
  });

  it("accepts unbounded bodies, which connections between nodes need", async () => {
    const listener = await listen({ fetch: () => new Response("here") });
    const client = request(`http://${listener.addr}/`, {
      method: "POST",
      headers: { "content-length": 2 ** 40 },
    });
    client.on("error", () => {});
    client.flushHeaders();
    try {
      const status = await new Promise((resolve) =>
        client.on("response", ({ statusCode }) => resolve(statusCode))
      );
      assertEquals(status, 200);
    } finally {
      client.destroy();
      await listener.close();
    }
  });

  it("passes routes a request that middleware can copy", async () => {
    const app = new Hono();
    app.use(bodyLimit({ maxSize: 5 }));
    app.post("/text", async (c) => c.text(await new Request(c.req.raw).text()));
    app.get("/header", (c) => c.text(new Request(c.req.raw).headers.get("x-given") ?? "none"));
    const listener = await listen({ fetch: app.fetch });
    const base = `http://${listener.addr}`;
    try {
      const text = (body: string) => fetch(`${base}/text`, { method: "POST", body });
      assertEquals(await (await text("hello")).text(), "hello");
      const refused = await text("hello, world");
      await refused.body?.cancel();
      assertEquals(refused.status, 413);
      const header = await fetch(`${base}/header`, { headers: { "x-given": "yes" } });
      assertEquals(await header.text(), "yes");
    } finally {
      await listener.close();
    }
  });

  it("aborts the signal of a GET request, and of its copies, when the client leaves", async () => {
    const seen = Promise.withResolvers();
    await using listener = await listen({
      async fetch(request) {
        const copy = new Request(request);
        const aborts = [request, copy].map(({ signal }) => once(signal, "abort"));
        client.destroy();
        await Promise.all(aborts);
        seen.resolve([request, copy, new Request(request)].map(({ signal }) => signal.aborted));
        return new Response();
      },
    });
    const client = request({ host: "127.0.0.1", port: listener.port }).on("error", () => {}).end();
    assertEquals(await seen.promise, [true, true, true]);
  });
});
