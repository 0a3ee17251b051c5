// @ts-nocheck: test code
import {
  assert,
  assertEquals,
  assertMatch,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { exits } from "../../cli/_harness.ts";
import { createClient } from "../../cluster/client/mod.ts";
import { Keyring, swim } from "../../gossip/swim/mod.ts";
import { SILENT } from "../../kit/logger.ts";
import { Cluster, Node } from "../../mod.ts";
import { defaultServer } from "../../transport/http1/_harness.ts";
import { BASE_PATH, CONTENT_TYPE } from "../../transport/http2/protocol.ts";
import { encodeFrame, http2, listen } from "../../transport/mod.ts";
import { secured } from "../../transport/rpc/secret.ts";
import { NEW, OLD, secretWarnings } from "../../transport/secure/_harness.ts";
import { needs } from "../_needs.ts";
import { eventually, Program, thisRuntime } from "../support/program.ts";
import { openRaft } from "./_harness.ts";

const needed = needs("net", "read", "env", "sys", "run");
const LOCAL = "127.0.0.1:1";
const REMOTE_HOST = "203.0.113.1", REMOTE = `${REMOTE_HOST}:1`;

function post(path: string, body?: BodyInit, headers: object = {}): Request {
  const init = {
    method: "POST",
    body,
    duplex: "half",
    headers: { "content-type": CONTENT_TYPE, ...headers },
  };
  return new Request(new URL(path, `http://${LOCAL}${BASE_PATH}`), init as RequestInit);
}

function credentials() {
  const pem = (name: string) =>
    readFileSync(new URL(`../testdata/tls/${name}.pem`, import.meta.url), "utf8");
  return { ca: pem("ca"), cert: pem("node"), key: pem("node-key") };
}

/** Each starts a lone member, which dials no address. */
const KINDS = {
  async Node(advertiseAddr: string, options: object) {
    const node = new Node({ name: "a", clusterName: "c", advertiseAddr, ...options });
    return await node.start().then(() => node);
  },
  RaftNode: (addr: string, { tls, ...options }: { tls?: object }) =>
    openRaft(addr, [addr], { ...options, transport: http2(tls && { tls }) }),
  async Cluster(advertiseAddr: string, options: object) {
    const cluster = new Cluster({ advertiseAddr, partitions: 1, ...options });
    return await cluster.start([]).then(() => cluster);
  },
};

for (const [kind, start] of Object.entries(KINDS)) {
  describe(`a mounted ${kind}`, needed, () => {
    /** The status of each route that accepts packets or a stream. */
    async function statuses(member, hostname?: string, headers: object = {}): Promise<number[]> {
      const env = hostname && { remoteAddr: { hostname, port: 9 } };
      const found = new Set<number>();
      for (const path of ["message", "stream", "h1/message", "h1/open"]) {
        const response = await member.routes().fetch(post(path, "", headers), env);
        await response.body?.cancel();
        found.add(response.status);
      }
      return [...found];
    }

    it("admits only its own machine without a secret, and logs each cause once", async () => {
      const logger = secretWarnings();
      await using member = await start(LOCAL, { logger });
      for (const host of ["127.0.0.1", "::1", "::ffff:127.0.0.1"]) {
        assertEquals(await statuses(member, host), [200]);
      }
      assertEquals(logger.lines, []);
      assertEquals(await statuses(member, REMOTE_HOST), [403]);
      assertEquals(await statuses(member, "127.0.0.1", { connection: "close" }), [403]);
      assertEquals(await statuses(member, "127.0.0.1", { "x-real-ip": REMOTE_HOST }), [403, 421]);
      assertEquals(await statuses(member), [403]);
      assertMatch(logger.lines.join("\n"), /^.*another machine.*\n.*unknown address.*false$/);
    });

    it("admits anyone with secret: false, and lets anyone prove a long secret", async () => {
      for (const secret of [false, OLD]) {
        await using member = await start(LOCAL, { logger: SILENT, secret });
        assertEquals(await statuses(member, REMOTE_HOST), [200]);
        assertEquals(await statuses(member), [200]);
      }
    });

    it("lets no other machine guess a short secret", async () => {
      const logger = secretWarnings();
      await using member = await start(LOCAL, { logger, secret: "fifteen letters" });
      assertEquals(await statuses(member, "127.0.0.1"), [200]);
      assertEquals(await statuses(member, REMOTE_HOST), [403]);
      assertEquals(await statuses(member, "127.0.0.1", { connection: "close" }), [403]);
      assertEquals(await statuses(member, "127.0.0.1", { "x-real-ip": REMOTE_HOST }), [403, 421]);
      assertEquals(await statuses(member), [403]);
      assertMatch(
        logger.lines.join("\n"),
        /^.*a proxy.*16 characters\n.*unknown address.*16 characters$/,
      );
    });

    it("needs no secret at localhost, in any letter case", async () => {
      await using member = await start("LOCALHOST:1", { logger: SILENT });
      assertEquals(await statuses(member, "127.0.0.1"), [200]);
      assertEquals(await statuses(member, REMOTE_HOST), [403]);
    });

    it("refuses callers of an ordinary HTTPS server, but not of one with mutual TLS", async () => {
      const logger = secretWarnings(), tls = credentials();
      const member = await start(LOCAL, { logger, tls });
      const { fetch } = member.routes();
      const ordinary = await defaultServer(fetch, { tls: { cert: tls.cert, key: tls.key } });
      try {
        await using mutual = await listen({ fetch, tls: { ...tls, requestClientCert: true } });
        await using peer = http2({ tls });
        for (const longLived of [true, false]) {
          (await peer.dial(mutual.addr, { longLived })).abort();
        }
        assertEquals(logger.lines, []);
        await assertRejects(() => peer.dial(ordinary.addr, { longLived: true }), Error, "403");
        assertMatch(logger.lines.join("\n"), /^.*not verified.*requestClientCert'.*$/);
      } finally {
        await member[Symbol.asyncDispose]();
        await ordinary.shutdown();
      }
    });

    it("does not start beyond loopback without a long secret or mutual TLS", async () => {
      const { ca, cert, key } = credentials();
      for (
        const [options, remedy] of [
          [{}, "secret: false"],
          [{ secret: "fifteen letters" }, "at least 16 characters"],
          [{ tls: { ca } }, "secret: false"],
          [{ tls: { cert, key } }, "secret: false"],
          [{ tls: { ca, cert, key, rejectUnauthorized: false } }, "secret: false"],
        ]
      ) {
        await assertRejects(() => start(REMOTE, { logger: SILENT, ...options }), TypeError, remedy);
      }
    });
  });
}

describe("a Node beyond loopback", needed, () => {
  it("starts with a long secret, a keyring, mutual TLS or secret: false", async () => {
    for (
      const options of [
        { secret: "sixteen letters!" },
        { secret: "old", acceptedSecrets: [NEW] },
        { gossip: swim({ keyring: new Keyring([new Uint8Array(16)]) }) },
        { tls: credentials() },
        { tls: { certificates: credentials } },
        { secret: false },
      ]
    ) {
      const logger = secretWarnings();
      await using _ = await KINDS.Node(REMOTE, { logger, ...options });
      assertEquals(logger.lines, []);
    }
  });
});

describe("warnings at the start", needed, () => {
  it("name a 'ca' for which listen() never asks", async () => {
    const main = new URL("./testdata/listen_main.ts", import.meta.url);
    const { err } = await new Program([...thisRuntime(), main], {
      env: { TLS: JSON.stringify(credentials()) },
      timeoutMs: 120_000,
    }).ended;
    assertEquals(err.match(/requestClientCert|explicit/g), ["requestClientCert", "explicit"]);
  });
});

describe("the routes of a member with a secret", () => {
  function served() {
    const transport = http2({ httpVersion: () => 2 });
    secured(transport, { secret: OLD, refused() {} }).serve({ packet() {}, connection() {} });
    return transport;
  }

  /** The start of a frame of 32 MiB. */
  function unfinished(bytes: number) {
    const chunk = new Uint8Array(5 + bytes);
    chunk.set([0xcd, 2]);
    return new ReadableStream({ start: (controller) => controller.enqueue(chunk) });
  }

  it("evict the oldest unfinished packets, and keep accepting whole ones", async () => {
    await using transport = served();
    const send = async (path: string, body: BodyInit) =>
      (await transport.fetch(post(path, body))).status;
    for (const path of ["message", "h1/message"]) {
      const stalled = [1, 2, 3].map(() => send(path, unfinished(1_000_000)));
      assertEquals(await stalled[0], 503);
      assertEquals(await send(path, encodeFrame(new Uint8Array(2_000_000))), 200);
      assertEquals(await Promise.all(stalled), [503, 503, 503]);
      assertEquals(await send(path, unfinished(2_100_000)), 503);
    }
  });

  it("refuse a stream before its first frame is whole", async () => {
    await using transport = served();
    const response = await transport.fetch(post("stream", unfinished(100)));
    assertStringIncludes(
      new Uint8Array(await response.arrayBuffer()).join(),
      encodeFrame(Uint8Array.of(2)).join(),
    );
  });

  it("respond only to their exact spelling", async () => {
    await using transport = served();
    for (const route of ["message", "stream", "h1/message", "h1/open", "h1/upload"]) {
      assertEquals((await transport.fetch(post(`/api/v1/%63kit/transport/${route}`))).status, 404);
    }
  });
});

describe("a Cluster with a secret", needed, () => {
  const options = {
    listen: "127.0.0.1:0",
    partitions: 1,
    closeOnSignals: false,
    secret: NEW,
    acceptedSecrets: [OLD],
  };

  it("serves clients, workers and the CLI with an accepted secret", async () => {
    await using cluster = await Cluster.join({ ...options, encryption: "required" });
    await using client = await createClient({ endpoints: [cluster.self.addr], secret: OLD });
    client.queue<string>("q").work(async ({ data }) => void await client.store("s").set("k", data));
    await client.queue("q").add("worked");
    await eventually("the task has run", () => cluster.store("s").get("k"));
    const env = { CK_SECRET: OLD, CK_ENCRYPTION: "required", CLUSTER_URL: cluster.self.addr };
    assertStringIncludes((await exits(0, ["get", "s", "k"], { cwd: tmpdir(), env })).out, "worked");
  });

  it("encrypts by default, also for a client that asks not to", async () => {
    await using cluster = await Cluster.join(options);
    const endpoints = [cluster.self.addr];
    await using _ = await createClient({ endpoints, secret: NEW, encryption: "off" });
    assertMatch(
      await (await cluster.metricsRoutes().request("/metrics")).text(),
      /^clusterkit_unencrypted_connections\S* 0$/m,
    );
  });

  it("shows unencrypted connections in a metric and on the dashboard", async () => {
    await using cluster = await Cluster.join({ ...options, encryption: "preferred" });
    const endpoints = [cluster.self.addr];
    await using _encrypted = await createClient({ endpoints, secret: NEW });
    await using _plain = await createClient({ endpoints, secret: NEW, encryption: "off" });
    assertMatch(
      await (await cluster.metricsRoutes().request("/metrics")).text(),
      /^clusterkit_unencrypted_connections\S* 1$/m,
    );
    assertStringIncludes(
      await (await cluster.api().request("/", { headers: { accept: "text/html" } })).text(),
      "unencrypted connections: 1",
    );
  });

  it("logs refusals at a bounded rate", async () => {
    const logger = secretWarnings();
    await using cluster = await Cluster.join({ ...options, logger });
    await using stranger = secured(http2(), { secret: undefined, refused() {} });
    for (let i = 0; i < 10; i++) await assertRejects(() => stranger.dial(cluster.self.addr));
    assert(logger.lines.length > 0 && logger.lines.length < 10);
  });

  it("rejects an unknown 'encryption', and a required one without a secret", () => {
    assertThrows(
      () => new Cluster({ advertiseAddr: LOCAL, encryption: "on" as "off" }),
      TypeError,
      "preferred",
    );
    assertThrows(
      () => new Cluster({ advertiseAddr: LOCAL, encryption: "required" }),
      TypeError,
      "'secret'",
    );
  });
});
