// @ts-nocheck: test code
import { createServer as createHttp1Server } from "node:http";
import { connect } from "node:http2";
import { type AddressInfo, Socket, type TcpSocketConnectOpts } from "node:net";
import process from "node:process";
import { describe, it } from "node:test";
import {
  assert,
  assertEquals,
  assertGreater,
  assertMatch,
  assertRejects,
  assertThrows,
} from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { isDeno, rawServer, relay, until } from "./_harness.ts";
import { http2, type Http2Options, type Http2Transport } from "../http2.ts";
import { TLS_CLIENT } from "../http2/options.ts";
import { listen } from "../server/listen.ts";
import { UnreachableError } from "../transport.ts";
import { Program, thisRuntime } from "../../tests/support/program.ts";

/** Runs a check with a transport, then closes the transport and the check's resources. */
async function withTransport(
  options: Http2Options,
  check: (transport: Http2Transport, open: Opener) => Promise<void>,
): Promise<void> {
  const transport = http2(options);
  const opened: { close(): unknown }[] = [];
  const keep = async <T extends { close(): unknown }>(opening: Promise<T>): Promise<T> => {
    const each = await opening;
    opened.push(each);
    return each;
  };
  try {
    await check(transport, {
      server: (handler, settings) => keep(rawServer(handler, settings)),
      relay: (target) => keep(relay(target)),
      listen: (options) => keep(listen(options)),
    });
  } finally {
    await transport.close();
    for (const each of opened) await each.close();
  }
}

interface Opener {
  readonly server: typeof rawServer;
  readonly relay: typeof relay;
  readonly listen: typeof listen;
}

/** Parts of `node:http2` that its types omit. */
interface Numbered {
  request(...args: unknown[]): unknown;
  setNextStreamID(id: number): void;
}

const packet = Uint8Array.of(1);

/** Accepts every packet. */
const accepted: Parameters<typeof rawServer>[0] = (stream) =>
  stream.respond({ ":status": 200 }, { endStream: true });

function clientTests(usesTlsClient: boolean): void {
  const isFetch = usesTlsClient && isDeno;
  const using: typeof withTransport = (options, check) =>
    withTransport({ ...options, [TLS_CLIENT]: usesTlsClient }, check);

  it("a 500 response fails only that packet", () =>
    using({}, async (transport, open) => {
      const server = await open.server((stream) =>
        stream.respond({ ":status": 500 }, { endStream: true })
      );
      transport.send(server.addr, packet);
      await until(() => transport.stats.packetsFailed === 1);
      await assertRejects(() => transport.dial(server.addr), UnreachableError, "500");
    }));

  it("diagnoses an HTTP/1.1 server without the routes", () =>
    using({}, async (transport) => {
      const server = createHttp1Server((_, response) => response.end("no"));
      await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", () => resolve()));
      const { port } = server.address() as AddressInfo;
      try {
        const dial = () => transport.dial(`127.0.0.1:${port}`);
        await assertRejects(dial, UnreachableError, "another handler takes the request");
      } finally {
        server.closeAllConnections();
        await new Promise<void>((resolve) => server.close(() => resolve()));
      }
      // A closed port gives a different error.
      const dial = () => transport.dial(`127.0.0.1:${port}`);
      const gone = await assertRejects(
        dial,
        UnreachableError,
        `Cannot connect to 127.0.0.1:${port}`,
      );
      assert(/refused/i.test(gone.message), gone.message);
    }));

  it("bypasses the environment's proxy, including for IPv6", needs("env"), async () => {
    const { ALL_PROXY } = process.env;
    process.env.ALL_PROXY = "http://127.0.0.1:9"; // no listener
    try {
      for (const hostname of ["127.0.0.1", "::1"]) {
        const [server, client] = [http2(), http2()];
        server.serve({ packet: () => {}, connection: (conn) => void conn.close() });
        const listener = await listen({ hostname, fetch: server.fetch });
        try {
          assertEquals(await (await client.dial(listener.addr)).read(), undefined);
        } finally {
          await client.close();
          await server.close();
          await listener.close();
        }
      }
    } finally {
      if (ALL_PROXY === undefined) delete process.env.ALL_PROXY;
      else process.env.ALL_PROXY = ALL_PROXY;
    }
  });

  it("a packet to an unresponsive peer fails after the timeout", () =>
    using({ packetTimeoutMs: 50 }, async (transport, open) => {
      const server = await open.server(() => {});
      transport.send(server.addr, packet);
      await until(() => transport.stats.packetsFailed === 1);
      assertEquals(server.sessions.length, 1);
    }));

  it("Infinity disables timeouts", () =>
    using(
      { connectTimeoutMs: Infinity, packetTimeoutMs: Infinity, pingTimeoutMs: Infinity },
      async (transport, open) => {
        const server = await open.server((stream) =>
          // A timer that overflows is due after 1 ms, so it would fire before this one.
          setTimeout(() => stream.respond({ ":status": 200 }, { endStream: true }), 1)
        );
        transport.send(server.addr, packet);
        await until(() => transport.stats.packetsSent + transport.stats.packetsFailed === 1);
        assertEquals(transport.stats.packetsSent, 1);
      },
    ));

  it("an endless response body does not block the next packet", () =>
    using({}, async (transport, open) => {
      const server = await open.server((stream) => {
        stream.respond({ ":status": 200 });
        const flood = () => {
          while (stream.write(new Uint8Array(16_384)));
        };
        stream.on("drain", flood);
        flood();
      });
      transport.send(server.addr, packet);
      await until(() => transport.stats.packetsSent === 1);
    }));

  it("sends one POST at a time per address, and batches queued packets", () =>
    using({}, async (transport, open) => {
      const bodies: number[] = [];
      const responders: (() => void)[] = [];
      const server = await open.server((stream, index) => {
        stream.on(
          "data",
          (chunk: Uint8Array) => bodies[index] = (bodies[index] ?? 0) + chunk.length,
        );
        responders.push(() => stream.respond({ ":status": 200 }, { endStream: true }));
      });
      transport.send(server.addr, packet);
      await until(() => bodies.length === 1);
      for (let i = 0; i < 40; i++) transport.send(server.addr, packet);
      // An acknowledgement can overtake frames that leave in the same write.
      for (let i = 0; i < 3; i++) await server.sessions[0]!.roundTrip();
      assertEquals(responders.length, 1);
      responders[0]!();
      await until(() => bodies[1] === 32 * 4);
      responders[1]!();
      await until(() => bodies[2] === 8 * 4);
      responders[2]!();
      await until(() => transport.stats.packetsSent === 41);
      assertEquals(server.sessions.length, 1);
    }));

  it("maxBatchPackets 1 sends one frame per POST, as ckit does", () =>
    using({ maxBatchPackets: 1 }, async (transport, open) => {
      const bodies: number[] = [];
      const server = await open.server((stream) => {
        let bytes = 0;
        stream.on("data", (chunk: Uint8Array) => bytes += chunk.length);
        stream.on("end", () => {
          bodies.push(bytes);
          stream.respond({ ":status": 200 }, { endStream: true });
        });
      });
      for (let i = 0; i < 3; i++) transport.send(server.addr, packet);
      await until(() => bodies.length === 3);
      assertEquals(bodies, [4, 4, 4]);
    }));

  it("sends only the headers that the protocol needs", () =>
    using({}, async (transport, open) => {
      const seen = Promise.withResolvers<string[]>();
      const listener = await open.listen({
        fetch: (request) => {
          seen.resolve([...request.headers.keys()].filter((name) => name !== "host"));
          return new Response(null);
        },
      });
      transport.send(listener.addr, packet);
      // fetch adds default headers, which are minimized.
      const own = isFetch ? ["accept", "accept-encoding", "accept-language", "user-agent"] : [];
      assertEquals(
        (await seen.promise).sort(),
        [...own, ...(isDeno ? ["content-length"] : []), "content-type"].sort(),
      );
      await until(() => transport.stats.packetsSent === 1);
    }));

  it("maxQueuedBytes drops the oldest", () =>
    using({ maxQueuedBytes: 1_000 }, (transport) => {
      for (let i = 0; i < 10; i++) transport.send("127.0.0.1:1", new Uint8Array(300));
      assertEquals(transport.stats.queuedPackets, 3);
      assertEquals(transport.stats.packetsDropped, 7);
      return Promise.resolve();
    }));

  it("after GOAWAY, open requests complete and new ones use a new session", () =>
    using({}, async (transport, open) => {
      const responders: (() => void)[] = [];
      const server = await open.server((stream) =>
        responders.push(() => stream.respond({ ":status": 200 }, { endStream: true }))
      );
      transport.send(server.addr, packet);
      await until(() => responders.length === 1);
      server.sessions[0]!.goaway();
      const dialling = transport.dial(server.addr).catch(() => undefined);
      await until(() => responders.length === 2);
      assertEquals(server.sessions.length, 2);
      responders[0]!();
      await until(() => transport.stats.packetsSent === 1);
      assertEquals(transport.stats.packetsFailed, 0);
      responders[1]!();
      await dialling;
    }));

  it("a session that the peer destroyed is replaced", () =>
    using({}, async (transport, open) => {
      const server = await open.server(accepted);
      transport.send(server.addr, packet);
      await until(() => transport.stats.packetsSent === 1);
      // Without a GOAWAY. The socket closes once the client has closed its end too.
      server.sessions[0]!.socket.end();
      await until(() => server.sessions[0]!.destroyed);
      transport.send(server.addr, packet);
      await until(() => transport.stats.packetsSent + transport.stats.packetsFailed === 2);
      assertEquals(transport.stats.packetsSent, 2);
      assertEquals(server.sessions.length, 2);
    }));

  it(
    "a session that runs out of stream ids is replaced",
    { skip: isDeno || !usesTlsClient },
    () =>
      using({}, async (transport, open) => {
        const server = await open.server(accepted);
        const any = connect(`http://${server.addr}`);
        any.destroy();
        const sessions = Object.getPrototypeOf(any) as Numbered;
        const { request } = sessions;
        const leaveOne = () => {
          sessions.request = function (...args) {
            sessions.request = request;
            this.setNextStreamID(2 ** 31 - 1);
            return request.apply(this, args);
          };
          transport.send(server.addr, packet);
        };
        leaveOne();
        await until(() => transport.stats.packetsSent === 1);
        transport.send(server.addr, packet);
        await until(() => transport.stats.packetsSent + transport.stats.packetsFailed === 2);
        leaveOne();
        await until(() => transport.stats.packetsSent + transport.stats.packetsFailed === 3);
        (await transport.dial(server.addr)).abort();
        assertEquals(transport.stats.packetsFailed, 0);
      }),
  );

  it("PING detects a black hole after a POST timeout, and the next POST reconnects", () =>
    using({ packetTimeoutMs: 300, pingTimeoutMs: 300 }, async (transport, open) => {
      const server = await open.server(accepted);
      const path = await open.relay(server.addr);
      transport.send(path.addr, packet);
      await until(() => transport.stats.packetsSent === 1);
      path.blackHole = true;
      transport.send(path.addr, packet);
      await until(() => transport.stats.packetsFailed === 1);
      await until(() => path.open === 0);
      path.blackHole = false;
      transport.send(path.addr, packet);
      await until(() => transport.stats.packetsSent === 2);
      assertEquals(path.connections, 2);
    }));

  it(
    "waits for a busy peer's first frame without reconnecting",
    { skip: isFetch },
    () =>
      using({ packetTimeoutMs: 300 }, async (transport, open) => {
        const server = await open.server(accepted);
        const path = await open.relay(server.addr);
        path.held = true;
        for (const failed of [1, 2]) {
          transport.send(path.addr, packet);
          await until(() => transport.stats.packetsFailed === failed);
        }
        path.held = false;
        // On a loaded machine, further packets may time out.
        for (let total = 3; transport.stats.packetsSent === 0 && total < 20; total++) {
          transport.send(path.addr, packet);
          await until(() => transport.stats.packetsSent + transport.stats.packetsFailed === total);
        }
        assertEquals([transport.stats.packetsSent, path.connections], [1, 1]);
      }),
  );

  it(
    "settingsTimeoutMs limits the wait for the first frame, regardless of further sends",
    { skip: isFetch },
    () =>
      using(
        { packetTimeoutMs: 50, settingsTimeoutMs: 200, minBackoffMs: 1 },
        async (transport, open) => {
          const path = await open.relay((await open.server(() => {})).addr);
          path.blackHole = true;
          transport.send(path.addr, packet);
          await until(() => transport.stats.packetsFailed === 1);
          await until(() => path.open === 0);
          assertEquals(path.connections, 1);
          // A packet that is sent during the backoff opens no connection.
          await until(() => (transport.send(path.addr, packet), path.connections === 2));
        },
      ),
  );

  it("pings an idle connection and resets it if there is no response", () =>
    using({ pingAfterMs: 50, pingTimeoutMs: 500 }, async (transport, open) => {
      let requests = 0;
      const server = await open.server((stream) =>
        stream.respond({ ":status": 200 }, { endStream: requests++ > 0 })
      );
      const path = await open.relay(server.addr);
      const conn = await transport.dial(path.addr);
      // Each ping waits for the previous acknowledgement. fetch pings with a request.
      await until(() => (isFetch ? requests - 1 : server.sessions[0]!.pings) >= 3);
      assertEquals(transport.stats.openConnections, 1);
      path.blackHole = true;
      assertEquals(await conn.read().catch((error: Error) => error.name), "ConnResetError");
    }));

  it("abandoned connections leak no sockets", () =>
    using({ pingAfterMs: 50, pingTimeoutMs: 200 }, async (transport, open) => {
      const server = await open.server((stream, index) => {
        if (index === 0) stream.respond({ ":status": 200 });
      });
      const path = await open.relay(server.addr);
      const conn = await transport.dial(path.addr);
      await assertRejects(() => transport.dial(path.addr, { timeoutMs: 50 }), UnreachableError);
      path.blackHole = true;
      await assertRejects(() => conn.read());
      await until(() => path.open === 0);
    }));

  it(
    "a connect timeout closes the connecting socket",
    { skip: isDeno },
    () =>
      using({ connectTimeoutMs: 20 }, async (transport) => {
        const sockets: Socket[] = [];
        const { connect } = Socket.prototype;
        const begin = connect as (options: TcpSocketConnectOpts) => Socket;
        Socket.prototype.connect = function (this: Socket) {
          sockets.push(this);
          return begin.call(this, { port: 1, host: "nowhere.test", lookup: () => {} });
        };
        try {
          await assertRejects(() => transport.dial("127.0.0.1:1"), UnreachableError);
        } finally {
          Socket.prototype.connect = connect;
        }
        assertEquals(sockets.map(({ destroyed }) => destroyed), [true]);
      }),
  );

  it("idle sessions are closed", () =>
    using({ idleTimeoutMs: 50 }, async (transport, open) => {
      const server = await open.server(accepted);
      transport.send(server.addr, packet);
      await until(() => server.sessions.length === 1 && server.sessions[0]!.destroyed);
      assertEquals(transport.stats.packetsSent, 1);
    }));

  // fetch enforces the limit without exposing it, and queues the excess.
  it(
    "the peer's limit of concurrent streams opens another session",
    { skip: isFetch },
    () =>
      using({}, async (transport, open) => {
        const server = await open.server(
          (stream) => stream.respond({ ":status": 200 }),
          { maxConcurrentStreams: 1 },
        );
        const first = await transport.dial(server.addr);
        await server.sessions[0]!.roundTrip(); // The peer's SETTINGS have arrived.
        const second = await transport.dial(server.addr);
        assertEquals(server.sessions.length, 2);
        first.abort();
        second.abort();
      }),
  );

  it("backs off packets, but not dials, to a peer that disconnects", () =>
    using({ minBackoffMs: 1_000 }, async (transport, open) => {
      const wall = await open.relay();
      for (let i = 1; i <= 5; i++) {
        transport.send(wall.addr, packet);
        await until(() => transport.stats.packetsFailed === i);
      }
      assertEquals(wall.connections, 2); // one for each HTTP version
      await assertRejects(() => transport.dial(wall.addr), UnreachableError);
      assertEquals(wall.connections, 4);
    }));

  it("callers share one attempt to connect", () =>
    using({}, async (transport, open) => {
      const server = await open.server((stream) => stream.respond({ ":status": 200 }));
      const conns = await Promise.all([1, 2, 3].map(() => transport.dial(server.addr)));
      assertEquals(server.sessions.length, 1);
      for (const conn of conns) conn.abort();
    }));

  it("a connection attempt times out", () =>
    using({ connectTimeoutMs: 50 }, async (transport, open) => {
      const server = await open.server(() => {});
      const path = await open.relay(server.addr);
      path.blackHole = true;
      // The TCP connection creates a session, so the stream's timeout applies.
      const error = await assertRejects(
        () => transport.dial(path.addr, { timeoutMs: 100 }),
        UnreachableError,
      );
      assertMatch(error.message, /within (50|100) ms/);
    }));
}

describe("http2 client for cleartext", needs("net", "read", "run"), () => clientTests(false));
describe("http2 client for TLS", needs("net", "read", "run"), () => clientTests(true));

describe("http2 client", needs("net", "read", "run"), () => {
  it("closes the least recently used session beyond maxIdleSessions, and no busy one", () =>
    withTransport({ maxIdleSessions: 2 }, async (transport, open) => {
      const busy = await open.server((stream) => stream.respond({ ":status": 200 }));
      await transport.dial(busy.addr);
      const [a, b, c] = await Promise.all([1, 2, 3].map(() => open.server(accepted)));
      for (const [sent, server] of [a, b, a, c, a, c].entries()) {
        transport.send(server.addr, packet);
        await until(() => transport.stats.packetsSent > sent);
      }
      await until(() => b.sessions[0].destroyed);
      await transport.dial(busy.addr);
      assertEquals([a, c, busy].map(({ sessions }) => sessions.length), [1, 1, 1]);
    }));

  it("rejects options out of range", () => {
    assertThrows(() => http2({ maxQueuedPackets: 0 }), RangeError, "'maxQueuedPackets'");
    assertThrows(() => http2({ packetTimeoutMs: NaN }), RangeError, "'packetTimeoutMs'");
    assertThrows(() => http2({ maxBatchPackets: 1.5 }), RangeError, "'maxBatchPackets'");
  });

  it("survives three rounds of GOAWAY on 20 sessions without packet loss", {
    timeout: 60_000,
  }, async () => {
    const { code, output } = await child("goaway_main.ts");
    assertEquals([code, output], [0, "sent 1800 failed 0 sessions 60\n"]);
  });

  it("the process exits once everything is closed", { timeout: 60_000 }, async () => {
    const { code, output } = await child("exit_main.ts");
    assertEquals(code, 0);
    assert(output.startsWith("closed after "), output);
    assertGreater(Number(output.trim().split(" ").at(-1)), 0);
  });
});

/** Runs a program to its end on the same runtime. */
async function child(name: string): Promise<{ code: unknown; output: string }> {
  const command = [...thisRuntime(), new URL(`../testdata/${name}`, import.meta.url)];
  const { code, out } = await new Program(command, { echoErrors: true }).endWithin(55_000);
  return { code, output: out };
}
