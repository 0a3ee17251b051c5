// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { once } from "node:events";
import { request } from "node:http";
import { text } from "node:stream/consumers";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { listen } from "./listen.ts";

const bytesOf = (text) => new TextEncoder().encode(text);
const streamOf = (source) => new Response(new ReadableStream(source));

async function call({ port }, options = {}) {
  const client = request({ host: "127.0.0.1", port, agent: false, ...options }).end();
  return (await once(client, "response"))[0];
}

const RESPONSES = {
  text: () => new Response("é", { status: 201 }),
  "no bytes": () => new Response(""),
  "no body": () => new Response(null, { status: 204 }),
  "bytes without a type": () => new Response(bytesOf("é")),
  blob: () => new Response(new Blob(["é"], { type: "text/html" })),
  cookies: () => new Response("é", { headers: [["set-cookie", "a=1"], ["set-cookie", "b=2"]] }),
  chunked: () => new Response("é", { headers: { "transfer-encoding": "chunked" } }),
  chunks: () => new Response(ReadableStream.from([..."abcde"].map(bytesOf))),
  "own writes": (_, { outgoing }) => {
    outgoing.end("é");
    return new Response(null, { headers: { "x-hono-already-sent": "true" } });
  },
};

const isNode = !("Deno" in globalThis || "Bun" in globalThis);

describe("a GET over HTTP/1 on Node", isNode ? needs("net") : { skip: true }, () => {
  for (const [name, fetch] of Object.entries(RESPONSES)) {
    it(`gets the response that @hono/node-server sends to a POST: ${name}`, async () => {
      await using server = await listen({ fetch });
      const [own, theirs] = await Promise.all(["GET", "POST"].map(async (method) => {
        const response = await call(server, { method });
        return [response.statusCode, { ...response.headers, date: "" }, await text(response)];
      }));
      assertEquals(own, theirs);
    });
  }

  it("has the URL of a POST, or is refused like it", async () => {
    await using server = await listen({ fetch: ({ url }) => new Response(url) });
    for (const host of ["a", "A.b:80", "a:99999", "[::1]:8", "a@b", "a/b"]) {
      for (const path of ["/", "//b", "/a/../b?c=%", "/a\\b", "/?a\\b", "http://b/c", "*"]) {
        const [own, theirs] = await Promise.all(["GET", "POST"].map(async (method) => {
          const response = await call(server, { method, path, headers: { host } });
          return response.statusCode === 200 ? await text(response) : void response.resume();
        }));
        assertEquals(own, theirs, `${host} ${path}`);
      }
    }
  });

  it("gets headers before the first chunk, and cancels the body on disconnect", async () => {
    const cancelled = Promise.withResolvers();
    await using server = await listen({ fetch: () => streamOf({ cancel: cancelled.resolve }) });
    (await call(server)).on("error", () => {}).destroy();
    await cancelled.promise;
  });

  it("cancels a body that is returned after the client disconnects", async () => {
    const cancelled = Promise.withResolvers();
    await using server = await listen({
      async fetch({ signal }) {
        client.destroy();
        await once(signal, "abort");
        return streamOf({ cancel: cancelled.resolve });
      },
    });
    const client = request({ host: "127.0.0.1", port: server.port }).on("error", () => {}).end();
    await cancelled.promise;
  });

  it("reads a body no faster than the client, and is not aborted by its end", async () => {
    const [chunkBytes, count] = [64 * 1024, 1_000];
    const closed = Promise.withResolvers();
    let [pulls, mostBufferedBytes, receivedBytes] = [0, 0, 0];
    await using server = await listen({
      fetch({ signal }, { outgoing }) {
        outgoing.on("close", () => closed.resolve(signal.aborted));
        return streamOf({
          pull(body) {
            mostBufferedBytes = Math.max(mostBufferedBytes, outgoing.writableLength);
            if (pulls++ < count) body.enqueue(new Uint8Array(chunkBytes));
            else body.close();
          },
        });
      },
    });
    for await (const { length } of await call(server)) receivedBytes += length;
    assertEquals([receivedBytes, await closed.promise], [count * chunkBytes, false]);
    assert(mostBufferedBytes < 4 * chunkBytes, `${mostBufferedBytes}`);
  });

  it("gets status 500 if the body fails at once, and a reset if it fails later", async (t) => {
    t.mock.method(console, "error", () => {});
    let body;
    await using server = await listen({
      fetch: ({ url }) =>
        streamOf({ start: (given) => url.endsWith("/now") ? given.error("broken") : body = given }),
    });
    assertEquals((await call(server, { path: "/now" })).resume().statusCode, 500);
    const response = await call(server);
    body.error(new Error("broken"));
    assertEquals((await once(response.resume(), "error"))[0].code, "ECONNRESET");
  });
});
