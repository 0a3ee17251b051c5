// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertThrows } from "@std/assert";
import { Hono } from "hono";
import { get } from "node:http";
import { get as getSecurely } from "node:https";
import process from "node:process";
import { text } from "node:stream/consumers";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { deriveKey, readOnlyToken } from "../../transport/secure/keys.ts";
import { listen } from "../../transport/server/listen.ts";
import { Cluster } from "../cluster.ts";
import { resolveOptions } from "../options.ts";
import { settled, testTls } from "./_harness.ts";
import { READS } from "./reads.ts";

const secret = "the secret of this cluster";
const FORMER = "its former secret: é";
const FOREIGN = { host: "other.example" };
const HTML = { accept: "text/html" };
const STREAM = { accept: "text/event-stream" };
const bearer = (token) => ({ authorization: `Bearer ${token}` });
const basic = (login) => ({ authorization: `Basic ${btoa(login)}` });
/** The second argument that `Deno.serve` passes. */
const from = (hostname) => ({ remoteAddr: { hostname, port: 50_000 } });

const GUARDED = [
  ...[...Object.keys(READS), "/v1/events", "/status", "/plan"].map((path) => [`/cluster${path}`]),
  ...["/cluster", "/cluster/", "/cluster?ck-asset=none", "/cluster/status"]
    .flatMap((path) => [[path, HTML], [path, STREAM]]),
  ["/metrics"],
  ["/metrics", { accept: "application/json" }],
];
const OPEN = ["", "/cluster", "/health", "/ready", "/v1/topology", "/v1/watch"];

/** Unlike `fetch`, this can send any `host`. It does not read streams. */
function ask(addr, path, headers = {}, tls = undefined) {
  const [host, port] = addr.split(":");
  const options = { host, port, path, agent: false, ...tls };
  return new Promise((resolve, reject) => {
    const request = (tls ? getSecurely : get)(
      { ...options, headers: { connection: "keep-alive", ...headers } },
      async (response) => {
        const { statusCode: status, headers } = response.on("error", () => {});
        const body = headers["content-type"]?.includes("event-stream") ? "" : await text(response);
        request.destroy();
        resolve({ status, headers, body });
      },
    ).on("error", reject);
  });
}

const statusOf = async (...args) => (await ask(...args)).status;

for (const thread of [false, true]) {
  describe(`reading with thread: ${thread}`, needs("net", "read", "env", "sys"), () => {
    const join = (options) =>
      Cluster.join({ listen: "127.0.0.1:0", partitions: 4, thread, logger: false, ...options });
    const mount = (cluster, options, tls) => {
      const app = new Hono().route("/cluster", cluster.api(options))
        .route("/", cluster.metricsRoutes({ token: options.token }));
      return listen({ fetch: app.fetch, ...tls && { tls } });
    };

    it("needs the token for all but the probes and the routing view", async () => {
      await using cluster = await join({ secret });
      await cluster.store("payroll").set("ada", 1);
      await using server = await mount(cluster, { token: true });
      for (const addr of [cluster.self.addr, server.addr]) {
        for (const [path, headers] of GUARDED) {
          const refused = await ask(addr, path, { ...FOREIGN, ...headers });
          assertEquals(refused.status, 401, path);
          assertMatch(refused.headers["www-authenticate"], /^Basic /);
          assertMatch(refused.body, /ck-cluster token.*CK_OPEN_STATUS/);
          const token = { ...FOREIGN, ...headers, ...bearer(readOnlyToken(secret)) };
          assert(await statusOf(addr, path, token) !== 401, path);
        }
        for (const path of OPEN) {
          const { status, body } = await ask(addr, `/cluster${path}`, FOREIGN);
          assertEquals(status, 200, path);
          assert(!body.includes("payroll"), path);
        }
      }
    });

    it("takes each accepted secret and its token, which cannot administer", async () => {
      await using cluster = await join({ secret, acceptedSecrets: [FORMER] });
      const { addr } = cluster.self;
      const read = (headers) => statusOf(addr, "/metrics", { ...FOREIGN, ...headers });
      for (const one of [secret, FORMER]) {
        assertEquals(await read(bearer(encodeURIComponent(one))), 200);
        assertEquals(await read(bearer(readOnlyToken(one))), 200);
        assertEquals(await read(basic(`anyone:${readOnlyToken(one)}`)), 200);
      }
      const token = readOnlyToken(secret);
      const wrong = [bearer(readOnlyToken("other")), bearer(token.slice(1)), basic(token)];
      for (const headers of [...wrong, basic(`${token}:`), { authorization: "Basic %" }]) {
        assertEquals(await read(headers), 401);
      }
      const order = { method: "POST", headers: bearer(token) };
      assertEquals((await cluster.api().request("/rebalance", order)).status, 401);
    });

    it("exempts local requests to a port on loopback, with or without a secret", async () => {
      for (const [options, refusal] of [[{ secret }, 401], [{}, 403]]) {
        await using cluster = await join(options);
        const read = (headers) => statusOf(cluster.self.addr, "/cluster/status", headers);
        assertEquals([await read({}), await read({ host: "localhost:1" })], [200, 200]);
        const signs = [
          FOREIGN,
          { "x-forwarded-for": "192.0.2.1" },
          { connection: "close" },
          { origin: "http://localhost:5173" },
          { via: "1.1 proxy" },
          { "x-forwarded-host": "a.example" },
          { "x-forwarded-proto": "https" },
        ];
        for (const headers of signs) assertEquals(await read(headers), refusal);
        await using server = await mount(cluster, { token: true });
        assertEquals(await statusOf(server.addr, "/metrics"), options.secret ? 401 : 200);
        assertEquals(await statusOf(server.addr, "/metrics", FOREIGN), refusal);
      }
    });

    it("takes no caller of unknown address for a local one", async () => {
      await using cluster = await join({});
      const api = cluster.api({ token: true });
      const refused = await api.request("http://localhost/status");
      assertEquals(refused.status, 403);
      assertMatch((await refused.json()).error, /second argument/);
      assertEquals(
        (await api.request("http://localhost/status", {}, from("127.0.0.1"))).status,
        200,
      );
    });

    it("takes a short secret only from this machine, unless a long one is accepted too", async () => {
      for (const [acceptedSecrets, remote] of [[[], 403], [[secret], 200]]) {
        await using cluster = await join({ secret: "x", acceptedSecrets });
        const api = cluster.api({ token: true });
        for (const [path, init] of [["/nodes"], ["/rebalance", { method: "POST", body: "{}" }]]) {
          const status = async (hostname, more) =>
            (await api.request(
              path,
              { ...init, headers: { ...bearer("x"), ...more } },
              hostname && from(hostname),
            )).status;
          assertEquals(await status("192.0.2.1"), remote, path);
          assertEquals(await status("192.0.2.1", { "x-cluster-forwarded": "1" }), remote, path);
          assertEquals(await status(undefined), remote, path);
          for (const sign of [{ "x-forwarded-for": "192.0.2.1" }, { origin: "http://a.example" }]) {
            assertEquals(await status("127.0.0.1", sign), remote, path);
          }
          assertEquals(await status("127.0.0.1"), 200, path);
          assertEquals(await status("127.0.0.1", { origin: "http://localhost" }), 200, path);
        }
      }
    });

    it("admits a verified certificate, unless forward() has presented it", async () => {
      const tls = testTls();
      await using cluster = await join({ secret });
      await using server = await mount(
        cluster,
        { token: true },
        { ...tls, requestClientCert: true },
      );
      assertEquals(await statusOf(server.addr, "/metrics", {}, tls), 200);
      const forwarded = { "x-cluster-forwarded": "1" };
      assertEquals(await statusOf(server.addr, "/metrics", forwarded, tls), 401);
    });

    it("is open by openStatus or secret: false, except for details behind the token", async () => {
      for (const options of [{ secret, openStatus: true }, { secret: false }]) {
        await using cluster = await join(options);
        for (const path of ["/cluster/status", "/metrics"]) {
          assertEquals(await statusOf(cluster.self.addr, path, FOREIGN), 200);
        }
        const { status } = await cluster.api({ token: true, details: true }).request("/status");
        assertEquals(status, options.secret ? 401 : 200);
      }
    });

    it("rejects an invalid 'token'", async () => {
      await using cluster = await join({ secret });
      assertThrows(() => cluster.api({ token: "abc" }), TypeError, "token");
      assertThrows(() => cluster.metricsRoutes({ token: "abc" }), TypeError, "token");
    });
  });
}

describe("the read-only token", () => {
  it("is the same in every release, and is not the members' key", () => {
    assertEquals(
      readOnlyToken("change me"),
      "a48c1cdb4fa095475ed914a8afd0904077bb8f1f8d79ab86ebd6ff77cab5d14f",
    );
    assert(!readOnlyToken(secret).includes(deriveKey(secret, "cluster").toHex()));
  });

  it("is needed for the reasons of a probe", async () => {
    const { a } = await settled(["a"], { secret });
    const api = a.api({ token: true });
    await a.close();
    const read = async (headers) => (await api.request("/ready", { headers })).json();
    assertEquals((await read(bearer(readOnlyToken(secret)))).reasons, a.health.reasons);
    const { ready, ...rest } = await read({});
    assertEquals([ready, JSON.stringify(rest).includes(a.health.reasons[0])], [false, false]);
  });

  it("is waived by CK_OPEN_STATUS, unless the option says otherwise", needs("env"), () => {
    const { env } = process;
    const isOpen = (CK_OPEN_STATUS, options) => {
      process.env = { ...env, CK_OPEN_STATUS };
      try {
        return resolveOptions({ advertiseAddr: "127.0.0.1:1", secret, ...options }).openStatus;
      } finally {
        process.env = env;
      }
    };
    assertEquals([isOpen(""), isOpen("true"), isOpen("false")], [false, true, false]);
    assertEquals(isOpen("true", { openStatus: false }), false);
    assertEquals(isOpen("false", { secret: false }), false);
    assertThrows(() => isOpen("yes"), TypeError, "CK_OPEN_STATUS");
    assertThrows(() => isOpen("", { openStatus: "true" }), TypeError, "openStatus");
  });
});
