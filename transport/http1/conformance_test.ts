// @ts-nocheck: test code
import { deadline } from "@std/async";
import { Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { compress } from "hono/compress";
import { etag } from "hono/etag";
import { secureHeaders } from "hono/secure-headers";
import { timeout } from "hono/timeout";
import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { transportConformance } from "../tests/_conformance.ts";
import { unusedAddr } from "../tests/_harness.ts";
import { http2 } from "../http2.ts";
import { defaultServer } from "./_harness.ts";

const pem = (name) =>
  readFileSync(new URL(`../../tests/testdata/tls/${name}.pem`, import.meta.url), "utf8");

async function fixture(app, hasTls) {
  const a = http2(hasTls ? { tls: { ca: pem("ca") } } : {});
  // Deno's server has HTTP/2, so there the routes refuse it, as they would behind a proxy.
  const b = http2({ httpVersion: () => 1 });
  const tls = hasTls ? { cert: pem("node"), key: pem("node-key") } : undefined;
  const server = await defaultServer(app.route("/", b.routes()).fetch, { tls });
  const sockets = [];
  const hanging = createServer((socket) => sockets.push(socket.on("error", () => {})));
  await new Promise((resolve) => hanging.listen(0, "127.0.0.1", resolve));
  if (hasTls) {
    const dial = a.dial.bind(a);
    a.dial = (to, options) => dial(to, { ...options, lowLatency: true });
  }
  return {
    a,
    b,
    addrB: server.addr,
    unusedAddr: await unusedAddr(),
    hanging: `127.0.0.1:${hanging.address().port}`,
    async close() {
      try {
        await b.close();
        await deadline(server.shutdown(), 10_000); // while the peer still runs
      } finally {
        await a.close();
        for (const socket of sockets) socket.destroy();
        hanging.close();
      }
    },
  };
}

transportConformance("HTTP/1.1 on a default server", {
  create: () => fixture(new Hono(), false),
  permissions: ["net"],
});

transportConformance("HTTP/1.1 with TLS, behind middleware", {
  create: () => {
    const limit = bodyLimit({ maxSize: 2 * 2 ** 20 });
    return fixture(
      new Hono().use(timeout(2_000), etag(), compress(), secureHeaders(), limit),
      true,
    );
  },
  permissions: ["net", "read"],
});
