// @ts-nocheck: test code
import { describe, it } from "node:test";
import zlib from "node:zlib";
import { assertEquals, assertRejects } from "@std/assert";
import { deadline } from "@std/async";
import { Hono } from "hono";
import { memFetch } from "./fetch.ts";

describe("memFetch", () => {
  const encoded = (body, coding) =>
    memFetch(() =>
      new Response(body, { headers: { "content-encoding": coding, "content-length": "1" } })
    )("/");

  it("decompresses a body, and drops the headers that describe the compressed one", async () => {
    const text = "tea ".repeat(100_000);
    for (
      const [coding, body] of [
        ["gzip", zlib.gzipSync(text)],
        ["X-Gzip", zlib.gzipSync(text)],
        ["deflate", zlib.deflateSync(text)],
        ["deflate", zlib.deflateRawSync(text)],
        ["br", zlib.brotliCompressSync(text)],
        ["zstd", zlib.zstdCompressSync(text)],
        ["gzip, br", zlib.brotliCompressSync(zlib.gzipSync(text))],
      ]
    ) {
      const response = await encoded(body, coding);
      assertEquals([...response.headers.keys()].filter((name) => /g$|h$/.test(name)), []);
      assertEquals(await response.text(), text, coding);
    }
  });

  it("returns an empty body for an empty compressed one, and for HEAD", async () => {
    for (const coding of ["gzip", "br", "gzip, deflate"]) {
      assertEquals(await (await encoded("", coding)).text(), "");
    }
    const headers = { "content-encoding": "gzip", "content-length": "23" };
    const fetch = memFetch(() => new Response(zlib.gzipSync("tea"), { headers }));
    const response = await fetch("/", { method: "HEAD" });
    assertEquals([response.body, response.headers.get("content-length")], [null, "23"]);
  });

  it("decompresses only as fast as the body is read, and passes on a cancel or an error", async () => {
    const member = zlib.gzipSync(crypto.getRandomValues(new Uint8Array(32_768)));
    const cancelled = Promise.withResolvers();
    let pulls = 0;
    const endless = new ReadableStream({
      pull: (source) => ++pulls < 2_000 ? source.enqueue(member) : source.close(),
      cancel: cancelled.resolve,
    });
    const reader = (await encoded(endless, "gzip")).body.getReader();
    await reader.read();
    // Decoding as much in another response gives this one the time to run ahead.
    await (await encoded(new Blob(Array(200).fill(member)), "gzip")).arrayBuffer();
    assertEquals(pulls < 20, true, `${pulls} chunks were pulled`);
    await reader.cancel();
    await cancelled.promise;

    const chunks = [member];
    const broken = new ReadableStream(
      {
        pull: (source) =>
          chunks.length ? source.enqueue(chunks.pop()) : source.error(new URIError()),
      },
      { highWaterMark: 0 },
    );
    await assertRejects(async () => await (await encoded(broken, "gzip")).arrayBuffer(), URIError);
  });

  it("keeps a body in an unknown coding, and fails the read of a damaged one", async () => {
    const unknown = await encoded("as it is", "gzip, other");
    assertEquals(unknown.headers.get("content-encoding"), "gzip, other");
    assertEquals(await unknown.text(), "as it is");
    for (const body of ["no gzip", zlib.gzipSync("cut short").subarray(0, -9)]) {
      await assertRejects(async () => await (await encoded(body, "gzip")).text());
    }
  });

  it("calls the handler with method, headers and body", async () => {
    const app = new Hono();
    app.post("/echo/:name", async (c) => {
      return c.text(`${c.req.param("name")} ${c.req.header("x-a")} ${await c.req.text()}`, 201);
    });
    const fetch = memFetch((request) => app.fetch(request));
    const init = { method: "POST", headers: { "x-a": "b" }, body: "hi" };
    for (
      const input of [
        "/echo/n",
        "http://other.test/echo/n",
        new URL("http://other.test/echo/n"),
      ]
    ) {
      const response = await fetch(input, init);
      assertEquals([response.status, await response.text()], [201, "n b hi"]);
    }
    const response = await fetch(new Request("http://other.test/echo/n", init));
    assertEquals(await response.text(), "n b hi");
    assertEquals((await fetch("/nothing")).status, 404);
  });

  it("resolves relative URLs against baseUrl", async () => {
    const fetch = memFetch((request) => new Response(request.url), {
      baseUrl: "https://node.test/x/",
    });
    assertEquals(await (await fetch("y?z")).text(), "https://node.test/x/y?z");
  });

  it("rejects when the signal aborts before or during the call", async () => {
    const abort = new AbortController();
    let seen: AbortSignal | undefined;
    const fetch = memFetch((request) => {
      seen = request.signal;
      return new Promise(() => {});
    });
    const fetching = assertRejects(
      () => fetch("/", { signal: abort.signal }),
      RangeError,
      "enough",
    );
    abort.abort(new RangeError("enough"));
    await fetching;
    assertEquals(seen?.aborted, true);
    await assertRejects(() => fetch("/", { signal: abort.signal }), RangeError);
    const late = new AbortController();
    const handler = () => {
      late.abort(new RangeError("by the handler"));
      return new Promise<Response>(() => {});
    };
    const hung = memFetch(handler)("/", { signal: late.signal });
    await assertRejects(() => deadline(hung, 5_000), RangeError, "by the handler");
  });

  it("aborts a streaming body at both ends", async () => {
    for (const signalSource of ["init", "request"]) {
      const cancelled = Promise.withResolvers<unknown>();
      const fetch = memFetch(() =>
        new Response(
          new ReadableStream({
            start: (controller) => controller.enqueue(Uint8Array.of(1)),
            cancel: cancelled.resolve,
          }),
        )
      );
      const abort = new AbortController();
      const { signal } = abort;
      const response =
        await (signalSource === "init"
          ? fetch("/", { signal })
          : fetch(new Request("http://node.test/", { signal })));
      const reader = response.body!.getReader();
      assertEquals((await reader.read()).value, Uint8Array.of(1));
      const reading = assertRejects(
        () => deadline(reader.read(), 5_000),
        RangeError,
        "enough",
      );
      abort.abort(new RangeError("enough"));
      await reading;
      await deadline(cancelled.promise, 5_000);
    }
  });

  it("follows redirects as fetch does", async () => {
    const seen: string[] = [];
    const fetch = memFetch(async (request) => {
      const { pathname, searchParams, host } = new URL(request.url);
      const secret = request.headers.get("authorization") ?? "";
      const type = request.headers.get("content-type") ?? "";
      seen.push(`${request.method} ${host}${pathname} ${await request.text()}|${secret}|${type}`);
      const status = Number(pathname.slice(1));
      if (!(status > 300)) return new Response("here");
      return new Response("moved", {
        status,
        headers: { location: searchParams.get("to") ?? "/end" },
      });
    });
    const init = {
      method: "POST",
      body: "hi",
      headers: { authorization: "a", "content-type": "text/x" },
    };
    const methods = { 301: "GET", 302: "GET", 303: "GET", 307: "POST", 308: "POST" };
    for (const [status, method] of Object.entries(methods)) {
      for (const input of [`/${status}`, new Request(`http://mem.invalid/${status}`, init)]) {
        const response = await (input instanceof Request ? fetch(input) : fetch(input, init));
        assertEquals(
          [await response.text(), response.url, response.redirected, response.status],
          ["here", "http://mem.invalid/end", true, 200],
        );
        const rest = method === "GET" ? "|a|" : "hi|a|text/x";
        assertEquals(seen.splice(0), [
          `POST mem.invalid/${status} hi|a|text/x`,
          `${method} mem.invalid/end ${rest}`,
        ]);
      }
    }
    await fetch("/302?to=http://other.test/x", { headers: { authorization: "a" } });
    assertEquals(seen.at(-1), "GET other.test/x ||"); // secrets stay with their origin
    const manual = await fetch("/302", { redirect: "manual" });
    assertEquals([manual.status, manual.redirected, await manual.text()], [302, false, "moved"]);
    await assertRejects(() => fetch("/302", { redirect: "error" }), TypeError, "redirects to /end");
    await assertRejects(() => fetch("/302?to=data:,x"), TypeError, "redirects to data:");
  });

  it("rejects endless redirects, and a redirect of a consumed stream", async () => {
    let calls = 0;
    const fetch = memFetch(() => {
      calls++;
      return new Response(null, { status: 307, headers: { location: "/" } });
    });
    await assertRejects(() => fetch("/"), TypeError, "redirects to /");
    assertEquals(calls, 21);
    const body = new Response("x").body!;
    const init = { method: "POST", body, duplex: "half" } as RequestInit;
    await assertRejects(() => fetch("/", init), TypeError, "its body is a stream");
  });

  it("rejects with the handler's error", async () => {
    const fetch = memFetch(() => {
      throw new SyntaxError("broken");
    });
    await assertRejects(() => fetch("/"), SyntaxError, "broken");
  });
});
