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
    it("warns once without a secret, when a proxy reaches its loopback address", async () => {
      const logger = secretWarnings();
      await using member = await start(LOCAL, { logger });
      const open = async (headers: object) =>
        (await member.routes().fetch(post("h1/open", "", headers))).body!.cancel();
      await open({});
      assertEquals(logger.lines, []);
      for (const _ of [1, 2]) await open({ connection: "close" });
      assertMatch(logger.lines.join("\n"), /^anyone who reaches.*'secret'$/);
    });

    it("warns about a short secret", async () => {
      const logger = secretWarnings();
      await using _ = await start(LOCAL, { logger, secret: "fifteen letters" });
      assertMatch(logger.lines.join("\n"), /^.*openssl rand.*$/);
    });

    it("warns in an ordinary HTTPS server, but not behind mutual TLS", async () => {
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
        (await peer.dial(ordinary.addr, { longLived: true })).abort();
        assertMatch(logger.lines.join("\n"), /^.*cannot verify.*requestClientCert'$/);
      } finally {
        await member[Symbol.asyncDispose]();
        await ordinary.shutdown();
      }
    });
  });
}

describe("warnings at the start", needed, () => {
  it("name an address beyond loopback, unless there is a secret or a keyring", async () => {
    const gossip = swim({ keyring: new Keyring([new Uint8Array(16)]) });
    for (const [options, count] of [[{}, 1], [{ secret: OLD }, 0], [{ gossip }, 0]] as const) {
      const logger = secretWarnings();
      await using _ = await KINDS.Node("192.0.2.1:1", { logger, ...options });
      assertEquals(logger.lines.length, count);
    }
  });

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

  it("shows unencrypted connections in a metric and on the dashboard", async () => {
    await using cluster = await Cluster.join(options);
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
