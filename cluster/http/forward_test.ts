// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { Hono } from "hono";
import { execFile } from "node:child_process";
import type { RequestListener } from "node:http";
import process from "node:process";
import { text } from "node:stream/consumers";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import { needs } from "../../tests/_needs.ts";
import { listen } from "../../transport/mod.ts";
import { served, settled, testTls } from "./_harness.ts";
import { forwarded } from "./forward.ts";

/** Three members; `c` leads `key` and answers as it is told, the others echo. */
async function three(answer: RequestListener) {
  const echoed: string[] = [];
  const others = await served(async (request, response) => {
    echoed.push(await text(request));
    response.end(`next ${echoed.at(-1)}`);
  });
  const first = await served(answer);
  const world = await settled(
    ["a", "b", "c"],
    (name) => ({ services: { http: (name === "c" ? first : others).addr } }),
  );
  const key = world.a.partitions.find(({ leader }) => leader!.name === "c")!.id;
  return {
    ...world,
    first,
    echoed,
    key,
    send: (init?: RequestInit) =>
      world.a.forward(
        key,
        new Request("https://shop.test/p?q=1", { duplex: "half", ...init } as RequestInit),
      ),
    async crash() {
      world.coordination.crash("c");
      await world.coordination.advance(5_000);
    },
    [Symbol.asyncDispose]: async () => void await Promise.all([first.close(), others.close()]),
  };
}

describe("cluster.forward()", needs("net", "read", "sys", "env"), () => {
  it("forwards end-to-end request and response data, also after close()", async () => {
    await using world = await three(async (request, response) => {
      const { url, headers } = request;
      const seen = [
        url,
        headers["x-own"],
        headers["x-hop"],
        headers["x-forwarded-host"],
        (await text(request)).length,
      ];
      response.writeHead(302, { "set-cookie": ["a=1", "b=2"], location: "/there" }).end(
        JSON.stringify(seen),
      );
    });
    const headers = { "x-own": "yes", "x-hop": "no", connection: "x-hop", expect: "100-continue" };
    for (const length of [3_000_000, 5]) {
      const response = await world.send({
        method: "POST",
        body: "x".repeat(length),
        headers: { ...headers, "content-length": `${length}` },
      });
      assertEquals(await response.json(), ["/p?q=1", "yes", null, "shop.test", length]);
      assertEquals([response.status, response.headers.getSetCookie()], [302, ["a=1", "b=2"]]);
      await world.a.close();
    }
  });

  it("relays a compressed response byte for byte", async () => {
    const bytes = new Uint8Array(gzipSync("packed"));
    await using world = await three(({ headers }, response) =>
      response.writeHead(200, { "content-encoding": String(headers["x-coding"]) }).end(bytes)
    );
    for (const coding of ["x-gzip", "gzip", "GZIP"]) {
      const response = await world.send({ headers: { "x-coding": coding } });
      assertEquals(
        [response.headers.get("content-encoding"), await response.bytes()],
        [coding, bytes],
      );
    }
  });

  it("keeps Host, and adds only the documented headers", async () => {
    await using world = await three(({ headers }, response) =>
      response.end(JSON.stringify({ ...headers, connection: undefined }))
    );
    const headers = { "if-none-match": '"1"', "sec-fetch-mode": "navigate", "content-length": "2" };
    const response = await world.send({ method: "PUT", headers, body: new Uint8Array(2) });
    assertEquals(await response.json(), {
      ...headers,
      host: "shop.test",
      "accept-encoding": "identity",
      "x-cluster-forwarded": "1",
      "x-forwarded-host": "shop.test",
      "x-forwarded-proto": "https",
    });
  });

  it("sends a body once and relays the status, whatever the method and status", async () => {
    const bodies: string[] = [];
    await using world = await three(async (request, response) => {
      bodies.push(await text(request));
      response.writeHead(Number(request.headers["x-status"]), "Own Text").end();
    });
    for (const status of [421, 401, 407, 307, 204, 304]) {
      for (const method of ["POST", "DELETE"]) {
        for (const length of [{ "content-length": "3" }, {}]) {
          const headers = { "x-status": String(status), ...length };
          const response = await world.send({ method, headers, body: "pay" });
          assertEquals(
            [response.status, response.statusText, await response.text(), bodies.splice(0)],
            [status, "Own Text", "", ["pay"]],
          );
        }
      }
    }
  });

  it("never passes a truncated body off as complete, and hangs up when the reader does", async () => {
    const closed = Promise.withResolvers();
    await using world = await three((request, response) => {
      request.on("error", () => {}).socket.on("close", closed.resolve);
      request.resume().on("end", () => response.write("part"));
    });
    await (await world.send()).body!.cancel();
    await closed.promise;
    const truncated = await world.send();
    world.first.cut();
    await assertRejects(() => truncated.text());
    for (const length of [5, 2_000_001]) {
      const headers = { "content-length": "2000000" };
      const response = await world.send({ method: "POST", headers, body: "x".repeat(length) });
      assertEquals(response.status, 502);
    }
  });

  it("ignores HTTP_PROXY", { ...needs("run"), timeout: 60_000 }, async () => {
    await using leader = await served((_, response) => response.end("leader"));
    await using proxy = await served((_, response) => response.end("proxy"));
    const url = `http://${proxy.addr}`;
    const env = { HTTP_PROXY: url, http_proxy: url, NO_PROXY: "", no_proxy: "" };
    const { stdout } = await promisify(execFile)(process.execPath, [
      ..."Deno" in globalThis ? ["run", "-A", "--no-check"] : [],
      fileURLToPath(new URL("./testdata/forward_main.ts", import.meta.url)),
      leader.addr,
    ], { env: { ...process.env, ...env, NODE_USE_ENV_PROXY: "1" } });
    assertEquals(stdout.trim(), "leader");
  });

  it("waits for the next leader when the port is closed, and gives it the whole body", async () => {
    await using world = await three(() => {});
    await world.first.close();
    await world.send({ headers: { "x-cluster-forwarded": "1" } }); // loads the code
    const response = world.send({ method: "POST", body: new Blob(["a ", "body"]).stream() });
    await world.crash();
    assertEquals(await (await response).text(), "next a body");
  });

  it("keeps a body of one large chunk for the next leader", async () => {
    await using world = await three(() => {});
    await world.first.close();
    await world.send({ headers: { "x-cluster-forwarded": "1" } }); // loads the code
    const response = world.send({ method: "POST", body: new Uint8Array(3_000_000) });
    await world.crash();
    assertEquals((await (await response).text()).length, "next ".length + 3_000_000);
  });

  it("gives a length to a body that is ready or absent", async () => {
    await using world = await three(async (request, response) =>
      response.end(`${request.headers["content-length"]} ${await text(request)}`)
    );
    const seen = async (method: string, body?: string) =>
      await (await world.send({ method, body })).text();
    assertEquals(
      [await seen("POST", "pay"), await seen("POST"), await seen("DELETE"), await seen("GET")],
      ["3 pay", "0 ", "undefined ", "undefined "],
    );
  });

  it("does not wait for the rest of a body, and sends all its chunks", async () => {
    for (const early of ["", "a", "ab"]) {
      const arrived = Promise.withResolvers();
      await using world = await three(async (request, response) => {
        arrived.resolve();
        response.end(await text(request));
      });
      const body = new ReadableStream({
        start(sink) {
          for (const letter of early) sink.enqueue(new TextEncoder().encode(letter));
          arrived.promise.then(() => {
            sink.enqueue(new TextEncoder().encode("z"));
            sink.close();
          });
        },
      });
      assertEquals(await (await world.send({ method: "POST", body })).text(), `${early}z`);
    }
  });

  it("sends nothing for a caller that gives up while the body is read", async () => {
    const methods: string[] = [];
    await using world = await three(({ method }, response) => {
      methods.push(method);
      response.end();
    });
    const abort = new AbortController();
    const body = new ReadableStream(
      {
        pull(sink) {
          abort.abort(new Error("enough"));
          sink.enqueue(new Uint8Array(1));
          sink.close();
        },
      },
      { highWaterMark: 0 },
    );
    const init = { method: "POST", body, signal: abort.signal };
    await assertRejects(() => world.send(init), Error, "enough");
    await world.send();
    assertEquals(methods, ["GET"]);
  });

  it("drops the response's hop-by-hop headers", async () => {
    await using world = await three((_, response) =>
      response.writeHead(200, { Connection: "X-Hop", "X-Hop": "no", "X-Own": "yes" }).end("body")
    );
    const response = await world.send();
    assertEquals([...response.headers.keys()], ["date", "x-own"]);
    await response.text();
  });

  it("forwards at most one hop, and the first member retries", async () => {
    let tries = 0;
    await using world = await three(async (request, response) => {
      const body = await text(request);
      if (++tries === 3) return response.end(body);
      const refusal = await world.send({
        headers: { "x-cluster-forwarded": String(request.headers["x-cluster-forwarded"]) },
      });
      response.writeHead(refusal.status, Object.fromEntries(refusal.headers)).end();
    });
    assertEquals(await (await world.send({ method: "POST", body: "once" })).text(), "once");
  });

  it("never repeats what a leader may have done before it died", async () => {
    for (const method of ["POST", "PUT", "DELETE"]) {
      await using world = await three(async (request, response) => {
        if (await text(request) === "") return response.end();
        await world.first.close();
        await world.crash();
      });
      await (await world.send()).text(); // on a connection that was used, runtimes try again by themselves
      const response = await world.send({
        method,
        body: "pay",
        headers: { "content-length": "3" },
      });
      assertEquals([method, response.status, world.echoed], [method, 502, []]);
    }
  });

  it("a read leaves a frozen leader once that is down; a caller can give up", async () => {
    const abort = new AbortController();
    await using world = await three(() =>
      void (abort.signal.aborted ? world.crash() : abort.abort(new Error("enough")))
    );
    await assertRejects(() => world.send({ signal: abort.signal }), Error, "enough");
    assertEquals(await (await world.send()).text(), "next ");
  });

  it("shows the member's certificate at addr, and answers 503 when there is no leader in time", async () => {
    const tls = testTls();
    const app = new Hono().post("/", async (c) => c.text(await c.req.text(), 201));
    await using server = await listen({
      fetch: app.fetch as never,
      tls: { ...tls, requestClientCert: true },
    });
    const { a } = await settled(["a"]);
    const options = { view: a, tls, subscribe: () => () => {}, timeoutMs: 5 };
    const request = () => new Request("http://shop.test/", { method: "POST", body: "sealed" });
    const { response } = await forwarded(request(), {
      ...options,
      leader: () => ({ ...a.self, addr: server.addr }),
    });
    assertEquals([response.status, await response.text()], [201, "sealed"]);
    const late = await forwarded(request(), { ...options, leader: () => undefined });
    assert(late.response.status === 503 && late.response.headers.has("retry-after"));
  });
});
