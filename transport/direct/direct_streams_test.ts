// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { http2 } from "../http2.ts";
import { KeepAlive } from "../../kit/keep_alive.ts";
import { listenWith } from "../server/listen.ts";
import { UnreachableError } from "../transport.ts";
import { DirectStreams } from "./direct_streams.ts";

const pem = (name) =>
  readFileSync(new URL(`../../tests/testdata/tls/${name}.pem`, import.meta.url), "utf8");

/** Echoes 4 MiB and returns the kind of stream used. */
async function echo(
  { hasDirect = true, lowLatency = true, serverTls = undefined, tls = undefined },
) {
  const [base, direct] = [http2(), new DirectStreams(undefined)];
  await using listener = await listenWith(
    { fetch: base.fetch, tls: serverTls },
    hasDirect ? { onDirect: direct.accept, keepAlive: new KeepAlive() } : undefined,
  );
  await using server = direct.over(base);
  server.serve({
    packet() {},
    async connection(conn) {
      for (let bytes; (bytes = await conn.read());) await conn.write(bytes);
    },
  });
  await using client = new DirectStreams(tls).over(http2({ tls }));
  const conn = await client.dial(listener.addr, { lowLatency });
  const written = conn.write(new Uint8Array(4 << 20));
  for (let bytes = 0; bytes < 4 << 20;) bytes += (await conn.read()).length;
  await written;
  return base.stats.connectionsAccepted === 0 ? "direct" : "http2";
}

describe("direct streams", needs("net", "read"), () => {
  it("share their port with HTTP/2, and fall back to it", async () => {
    assertEquals(
      [await echo({}), await echo({ lowLatency: false }), await echo({ hasDirect: false })],
      ["direct", "http2", "http2"],
    );
  });

  it("fall back behind a silent proxy whose dial was given up, but wait for a paused member", async () => {
    const sockets = [];
    let echoes = false;
    const server = createServer((socket) => {
      sockets.push(socket.on("error", () => {}));
      socket.once("data", (preface) => echoes && socket.write(preface));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const addr = `127.0.0.1:${server.address().port}`;
    const base = { dial: (_, { signal }) => (signal?.throwIfAborted(), "http"), close() {} };
    const [toProxy, toMember] = [0, 1].map(() => new DirectStreams().over(base, () => true));
    try {
      echoes = true;
      await toMember.dial(addr);
      echoes = false;
      const signal = AbortSignal.timeout(2_500);
      await Promise.all(
        [toProxy, toMember].map((one) => assertRejects(() => one.dial(addr, { signal }))),
      );
      echoes = true;
      const conns = [await toProxy.dial(addr), await toMember.dial(addr)];
      assertEquals(conns.map((conn) => conn === "http"), [true, false]);
    } finally {
      await Promise.all([toProxy.close(), toMember.close()]);
      for (const socket of sockets) socket.destroy();
      server.close();
    }
  });

  it("check certificates both ways, and are never cleartext on a TLS port", async () => {
    const tls = { ca: pem("ca"), cert: pem("node"), key: pem("node-key") };
    const serverTls = { ...tls, requestClientCert: true };
    assertEquals(await echo({ serverTls, tls }), "Deno" in globalThis ? "direct" : "http2");
    assertEquals(
      await echo({ serverTls, tls: { ...tls, serverName: "127.0.0.1" } }),
      "Deno" in globalThis ? "direct" : "http2",
    );
    const misnamed = ["other.invalid", "127.0.0.9"].map((serverName) => ({ ...tls, serverName }));
    for (
      const wrong of [undefined, { ca: tls.ca }, { cert: tls.cert, key: tls.key }, ...misnamed]
    ) {
      await assertRejects(() => echo({ serverTls, tls: wrong }), UnreachableError);
    }
  });
});
