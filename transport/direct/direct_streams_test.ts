// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { readFileSync } from "node:fs";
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
    assertEquals([
      await echo({}),
      await echo({ lowLatency: false }),
      await echo({ hasDirect: false }),
    ], ["direct", "http2", "http2"]);
  });

  it("check certificates both ways, and are never cleartext on a TLS port", async () => {
    const tls = { ca: pem("ca"), cert: pem("node"), key: pem("node-key") };
    const serverTls = { ...tls, requestClientCert: true };
    assertEquals(await echo({ serverTls, tls }), "Deno" in globalThis ? "direct" : "http2");
    for (
      const wrong of [undefined, { ca: tls.ca }, { cert: tls.cert, key: tls.key }, {
        ...tls,
        serverName: "other.invalid",
      }]
    ) {
      await assertRejects(() => echo({ serverTls, tls: wrong }), UnreachableError);
    }
  });
});
