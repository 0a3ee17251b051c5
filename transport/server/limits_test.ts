// @ts-nocheck: test code
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { connect } from "node:net";
import { describe, it } from "node:test";
import { connect as connectTls } from "node:tls";
import { testTls } from "../../cluster/http/_harness.ts";
import { KeepAlive } from "../../kit/keep_alive.ts";
import { needs } from "../../tests/_needs.ts";
import { listen, listenWith } from "./listen.ts";

const SLOW = { timeout: 30_000 };
const GET = "GET / HTTP/1.1\r\nHost: a\r\n";
const POST = "POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n";
const chunked = (text) =>
  `${POST}Transfer-Encoding: chunked\r\n\r\n${text.length}\r\n${text}\r\n0\r\n\r\n`;
const echo = async (request) => new Response(`${request.url} ${await request.text()}`);

for (const scheme of ["http", "https"]) {
  describe(`listen() over ${scheme}`, needs("net", "read"), () => {
    const serve = (options, member) =>
      listenWith(
        { fetch: echo, ...options, ...(scheme === "https" && { tls: testTls() }) },
        member,
      );

    /** Resolves to all that the server sent, once it has closed the connection. */
    const exchange = ({ port }, text, method = "write") =>
      new Promise((resolve) => {
        let received = "";
        const to = { host: "127.0.0.1", port, rejectUnauthorized: false };
        const socket = (scheme === "http" ? connect : connectTls)(to, () => socket[method](text));
        socket.on("data", (bytes) => received += bytes).on("error", () => {}).on(
          "close",
          () => resolve(received),
        );
      });

    it("reports the scheme in the request's URL", SLOW, async () => {
      await using server = await serve({});
      for (const text of [`${GET}Connection: close\r\n\r\n`, chunked("x")]) {
        assertMatch(await exchange(server, text), new RegExp(`${scheme}://a/`));
      }
    });

    it("serves HTTP/1.0 without a host, as in a load balancer's health check", SLOW, async () => {
      await using server = await serve({});
      assertMatch(
        await exchange(server, "GET /ready HTTP/1.0\r\n\r\n"),
        /^HTTP.1.. 200[^]*\/ready/,
      );
    });

    it(
      "times out incomplete headers, and a slow handler only with idleTimeoutMs",
      SLOW,
      async () => {
        const { promise, resolve } = Promise.withResolvers();
        const fetch = () => promise.then(() => new Response("late"));
        await using server = await serve({ fetch, headersTimeoutMs: 1_000 });
        await using strict = await serve({ fetch, idleTimeoutMs: 1_000 });
        const slow = exchange(server, `${GET}Connection: close\r\n\r\n`);
        await Promise.all([exchange(server, GET), exchange(strict, `${GET}\r\n`)]);
        resolve();
        assertMatch(await slow, /late/);
      },
    );

    it("limits declared and chunked bodies", SLOW, async () => {
      await using server = await serve({ maxBodyBytes: 4 });
      const declared = (text) => `${POST}Content-Length: ${text.length}\r\n\r\n${text}`;
      for (const request of [declared, chunked]) {
        assertMatch(await exchange(server, request("1234")), /^HTTP.1.1 200[^]*1234/);
        assertEquals((await exchange(server, request("12345"))).split(" ")[1], "413");
      }
    });

    it("responds to a half-closed request on a members' port", SLOW, async () => {
      await using other = await listen({ fetch: () => new Response("later") });
      await using server = await serve(
        { fetch: async () => new Response(await (await fetch(`http://${other.addr}`)).text()) },
        { onDirect() {}, keepAlive: new KeepAlive() },
      );
      for (const text of [`${GET}\r\n`, "GET / HTTP/1.0\r\nHost: a\r\n\r\n"]) {
        assertMatch(await exchange(server, text, "end"), /later/);
      }
    });

    it("rejects invalid limits", async () => {
      for (
        const bad of [{ headersTimeoutMs: 0 }, { idleTimeoutMs: 240_001 }, { maxBodyBytes: "1" }]
      ) {
        await assertRejects(() => serve(bad), RangeError, Object.keys(bad)[0]);
      }
    });
  });
}
