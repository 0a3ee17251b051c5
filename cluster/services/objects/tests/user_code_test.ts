// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { Client } from "../../../../sim/objects/client.ts";
import { collectGarbage } from "../../../../tests/support/garbage.ts";
import { never, TestCluster } from "./_harness.ts";

describe("objects: faults in user code", () => {
  it("a bug in open is logged as a warning, and a refusal is not", async () => {
    const errors = [
      new Error("not you"),
      new TypeError("title is undefined"),
      Object.assign(new Error("no database"), { code: "ECONNREFUSED" }),
    ];
    const env = await new TestCluster(() => ({ open: () => Promise.reject(errors.shift()) })).start(
      1,
    );
    for (const expected of [0, 1, 2]) {
      assertEquals((await new Client().connect(env.k)).response.status, 403);
      assertEquals(env.warnings.filter((line) => line.includes("'open'")).length, expected);
      await env.advance(11_000); // past the log throttle
    }
  });

  it("errors of listeners on request.signal are logged", async () => {
    let calls = 0;
    const fail = () => {
      throw new Error(`listener ${++calls}`);
    };
    const env = await new TestCluster(() => ({
      fetch({ signal }) {
        signal.addEventListener("abort", fail);
        signal.onabort = () => Promise.resolve().then(fail);
        return never();
      },
    })).start(1);
    const client = new AbortController();
    const request = new Request("http://localhost/", { signal: client.signal });
    const rejected = assertRejects(() => env.k.fetch(request));
    await env.advance(100);
    client.abort();
    await Promise.all([rejected, env.advance(100)]);
    assertEquals([calls, env.warnings.some((line) => line.includes("request.signal"))], [2, true]);
  });

  it("a finished request is freed on Node, even if a listener of its signal refers to it", {
    skip: "Deno" in globalThis || "Bun" in globalThis,
  }, async () => {
    const requests = [];
    const env = await new TestCluster(() => ({
      fetch(request) {
        request.signal.addEventListener("abort", () => request.url);
        requests.push(new WeakRef(request));
        return new Response("done");
      },
    })).start(1);
    for (let i = 0; i < 20; i++) await (await env.k.fetch(new Request("http://localhost/"))).text();
    await env.advance(100);
    collectGarbage();
    assertEquals(requests.slice(0, -1).filter((request) => request.deref()).length, 0);
  });

  it("HEAD of a body that never stops producing is answered, and the body cancelled", async () => {
    let isCancelled = false;
    const body = new ReadableStream({
      pull: (controller) => controller.enqueue(new Uint8Array(0)),
      cancel: () => void (isCancelled = true),
    });
    const env = await new TestCluster(() => ({ fetch: () => new Response(body) })).start(1);
    const { headers } = await env.k.fetch(new Request("http://localhost/", { method: "HEAD" }));
    assertEquals([headers.get("content-length"), isCancelled], [null, true]);
  });
});
