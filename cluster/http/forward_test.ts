import { assert, assertEquals, assertRejects } from "@std/assert";
import { Hono } from "hono";
import type { RequestListener } from "node:http";
import { text } from "node:stream/consumers";
import { describe, it } from "node:test";
import { gunzipSync, gzipSync } from "node:zlib";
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

describe("M117 cluster.forward()", needs("net", "read", "sys", "env"), () => {
  it("passes on what belongs to the request and to the answer, also after close()", async () => {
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

  it("an answer that was packed all the same can be read", async () => {
    await using world = await three((_, response) =>
      response.writeHead(200, { "content-encoding": "gzip" }).end(gzipSync("packed"))
    );
    const response = await world.send();
    const bytes = await response.bytes();
    assertEquals(
      new TextDecoder().decode(
        response.headers.has("content-encoding") ? gunzipSync(bytes) : bytes,
      ),
      "packed",
    );
  });

  it("waits for the next leader when the port is closed, and gives it the whole body", async () => {
    await using world = await three(() => {});
    await world.first.close();
    await world.send({ headers: { "x-cluster-forwarded": "1" } }); // loads the code
    const response = world.send({ method: "POST", body: new Blob(["a ", "body"]).stream() });
    await world.crash();
    assertEquals(await (await response).text(), "next a body");
  });

  it("is passed on once; who passed it on tries again", async () => {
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

  it("shows the member's certificate at addr, and answers 503 when nobody leads in time", async () => {
    const tls = testTls();
    const app = new Hono().post("/", async (c) => c.text(await c.req.text(), 201));
    await using server = await listen({
      fetch: app.fetch as never,
      tls: { ...tls, requestClientCert: true },
    });
    const { a } = await settled(["a"]);
    const options = { view: a, tls, subscribe: () => () => {}, patienceMs: 5 };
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
