// @ts-nocheck: test code
import { readFileSync } from "node:fs";
import { request } from "node:https";
import { connect } from "node:http2";
import { Socket } from "node:net";
import { describe, it } from "node:test";
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { until } from "./_harness.ts";
import { http2, type Http2Options, type TlsCredentials } from "../http2.ts";
import { listen, type ServerTlsOptions } from "../server/listen.ts";
import { UnreachableError } from "../transport.ts";

const readable = needs("read").skip === false;
const pem = (name: string) =>
  readable
    ? readFileSync(new URL(`../../tests/testdata/tls/${name}.pem`, import.meta.url), "utf8")
    : "";
const caOld = pem("ca-old-cert");
const caNew = pem("ca-new-cert");
const bothCas = caOld + caNew;
const nodeOld = { cert: pem("node-old-cert"), key: pem("node-old-key") };
const nodeNew = { cert: pem("node-new-cert"), key: pem("node-new-key") };

async function secured(
  tls: ServerTlsOptions,
  check: (
    served: {
      addr: string;
      received: () => number;
      /** Client ports that packets came from. */
      sessions: () => number;
      client: (options: Http2Options["tls"]) => ReturnType<typeof http2>;
    },
  ) => Promise<void>,
  hostname = "127.0.0.1",
): Promise<void> {
  const server = http2();
  let received = 0;
  const ports = new Set<string>();
  server.serve({
    packet: (_bytes, from) => {
      received++;
      ports.add(from);
    },
    connection: async (conn) => {
      await conn.write(await conn.read() ?? new Uint8Array());
      await conn.close();
    },
  });
  const clients: ReturnType<typeof http2>[] = [];
  const listener = await listen({
    hostname,
    tls,
    fetch: (request, env) =>
      new URL(request.url).pathname === "/hello" ? new Response("hi") : server.fetch(request, env),
  });
  try {
    await check({
      addr: listener.addr,
      received: () => received,
      sessions: () => ports.size,
      client: (options) => {
        const client = http2({
          minBackoffMs: 1,
          maxBackoffMs: 1,
          ...(options && { tls: options }),
        });
        clients.push(client);
        return client;
      },
    });
  } finally {
    for (const client of clients) await client.close();
    await server.close();
    await listener.close();
  }
}

/** The error message of a failed dial. */
async function failure(dial: () => Promise<unknown>): Promise<string> {
  return (await assertRejects(dial, UnreachableError)).message;
}

describe("http2 with TLS", needs("net", "read"), () => {
  for (const hostname of ["127.0.0.1", "::1"]) {
    it(`moves packets and connections to ${hostname}`, () =>
      secured(nodeOld, async ({ addr, received, client }) => {
        const transport = client({ ca: caOld });
        transport.send(addr, Uint8Array.of(1));
        await until(() => received() === 1);
        const conn = await transport.dial(addr);
        await conn.write(Uint8Array.of(7));
        assertEquals(await conn.read(), Uint8Array.of(7));
        await conn.close();
      }, hostname));
  }

  it("rejects an untrusted certificate unless rejectUnauthorized is false", () =>
    secured(nodeOld, async ({ addr, received, client }) => {
      const strict = client({ ca: caNew });
      // The wording depends on the runtime.
      assertMatch(
        await failure(() => strict.dial(addr)),
        /certificate: UnknownIssuer|first certificate|self.signed certificate/,
      );
      strict.send(addr, Uint8Array.of(1));
      await until(() => strict.stats.packetsFailed === 1);
      const lax = client({ ca: caNew, rejectUnauthorized: false });
      lax.send(addr, Uint8Array.of(1));
      await until(() => received() === 1);
    }));

  it("refuses an IPv6 address that the certificate does not name", () =>
    secured(nodeOld, async ({ addr, client }) => {
      const transport = client({ ca: caOld });
      assertMatch(await failure(() => transport.dial(addr)), /altnames|not valid for name|cert/);
    }, "::ffff:127.0.0.1"));

  it("serverName replaces the dialled host in the check", () =>
    secured(nodeOld, async ({ addr, client }) => {
      const right = client({ ca: caOld, serverName: "node-old.cluster.test" });
      await (await right.dial(addr)).close();
      const wrong = client({ ca: caOld, serverName: "other.cluster.test" });
      assertMatch(await failure(() => wrong.dial(addr)), /altnames|not valid for name/);
    }));

  it("checks a serverName that is an IP address in place of the dialled one", async () => {
    await secured(nodeOld, async ({ addr, client }) => {
      // Hono's server for Node accepts only the spelling that a URL has.
      const unnamed = new URL(`https://${addr}`).host;
      for (const serverName of ["127.0.0.1", "::1"]) {
        await (await client({ ca: caOld, serverName }).dial(unnamed)).close();
      }
    }, "::ffff:127.0.0.1");
    await secured(nodeOld, async ({ addr, client }) => {
      const wrong = client({ ca: caOld, serverName: "127.0.0.9" });
      assertMatch(await failure(() => wrong.dial(addr)), /altnames|not valid for name/);
    });
  });

  it("mixing cleartext and TLS fails without crashing either end", () =>
    secured(nodeOld, async ({ addr, client, received }) => {
      const plain = client(undefined);
      const hint = /as a server without HTTP does, or one with TLS/;
      assertMatch(await failure(() => plain.dial(addr, { timeoutMs: 1_000 })), hint);
      const transport = client({ ca: caOld });
      transport.send(addr, Uint8Array.of(1));
      await until(() => received() === 1);
    }));

  it("mutual TLS admits only clients with a certificate", () =>
    secured({ ...nodeOld, ca: caOld, requestClientCert: true }, async ({ addr, client }) => {
      const known = client({ ca: caOld, ...nodeOld });
      await (await known.dial(addr)).close();
      for (const stranger of [client({ ca: caOld }), client({ ca: caOld, ...nodeNew })]) {
        const message = await failure(() => stranger.dial(addr, { timeoutMs: 2_000 }));
        assertMatch(message, /certificate/i);
      }
    }));

  it("certificates() rotates both sides while they run", async () => {
    let atServer: TlsCredentials = { ca: bothCas, ...nodeOld };
    let atClient: TlsCredentials = { ca: bothCas, ...nodeOld };
    const tls = { certificates: () => atServer, requestClientCert: true };
    await secured(tls, async ({ addr, received, client }) => {
      const transport = client({ certificates: () => atClient });
      const old = await transport.dial(addr);
      transport.send(addr, Uint8Array.of(1));
      await until(() => received() === 1);

      atServer = { ca: bothCas, ...nodeNew };
      atClient = { ca: bothCas, ...nodeNew };
      transport.send(addr, Uint8Array.of(2));
      await until(() => received() === 2);
      assertEquals(await subjectOf(addr, { ca: bothCas, ...nodeNew }), "node-new");

      // The connection on the old session continues.
      await old.write(Uint8Array.of(7));
      assertEquals(await old.read(), Uint8Array.of(7));
      await old.close();
      assertEquals(transport.stats.packetsFailed, 0);
    });
  });

  it("keeps the session when certificates() returns an equal object", async () => {
    const certificates = () => ({ ca: caOld, ...nodeOld });
    const tls = { certificates, requestClientCert: true };
    await secured(tls, async ({ addr, received, sessions, client }) => {
      const transport = client({ certificates });
      for (let sent = 1; sent <= 5; sent++) {
        transport.send(addr, Uint8Array.of(1));
        await until(() => received() === sent);
      }
      assertEquals(sessions(), 1);
    });
  });

  it("enables TCP keep-alive to detect clients whose host has failed", async () => {
    const { setKeepAlive } = Socket.prototype;
    const calls: unknown[] = [];
    Socket.prototype.setKeepAlive = function (this: Socket, isEnabled?: boolean, afterMs?: number) {
      calls.push([isEnabled, afterMs]);
      return setKeepAlive.call(this, isEnabled, afterMs);
    } as typeof setKeepAlive;
    try {
      await secured(nodeOld, async ({ addr, client }) => {
        await (await client({ ca: caOld }).dial(addr)).close();
        assertEquals(calls, [[true, 180_000]]);
      });
    } finally {
      Socket.prototype.setKeepAlive = setKeepAlive;
    }
  });

  it("serves the user's routes over HTTP/1.1 on the same port", () =>
    secured(nodeOld, async ({ addr }) => {
      const exchange = (path: string) =>
        new Promise<number>((resolve, reject) => {
          const ongoing = request(
            `https://${addr}${path}`,
            { ca: caOld, agent: false },
            (response) => {
              response.resume();
              resolve(response.statusCode ?? 0);
            },
          );
          ongoing.on("error", reject);
          ongoing.end();
        });
      assertEquals(await exchange("/hello"), 200);
      assertEquals(await exchange("/api/v1/ckit/transport/message"), 505);
    }));
});

function subjectOf(addr: string, credentials: TlsCredentials): Promise<string> {
  return new Promise((resolve, reject) => {
    const session = connect(`https://${addr}`, { ...credentials });
    session.on("error", reject);
    session.on("connect", (_session, socket) => {
      const { subject } = (socket as unknown as {
        getPeerCertificate(): { subject: { CN: string } };
      }).getPeerCertificate();
      resolve(subject.CN);
      session.destroy();
    });
  });
}
