// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals, assertLess } from "@std/assert";
import { deadline } from "@std/async";
import { needs } from "../../tests/_needs.ts";
import { isDeno, listenOnNode, MESSAGE, RawClient, rawServer, STREAM, until } from "./_harness.ts";
import {
  END_HEADERS,
  END_STREAM,
  FRAME,
  frame,
  type FrameClient,
  frameClient,
  post,
  uint32,
} from "./_harness_frames.ts";
import { http2, type Http2Options, type Http2Transport } from "../http2.ts";
import { listen } from "../server/listen.ts";
import type { Conn } from "../transport.ts";

interface Attacked {
  readonly addr: string;
  readonly transport: Http2Transport;
  readonly packets: Uint8Array[];
  readonly conns: Conn[];
  /** A hostile client. */
  attacker(): Promise<FrameClient>;
  /** Whether a well-behaved client is still served. */
  serves(): Promise<void>;
}

const servers = {
  "the runtime's server": listen,
  ...(!isDeno && { "node:http2": listenOnNode }),
};

const PACKET = [0xcc, 0, 1, 9];
const CANCEL = uint32(8);

async function attacked(
  listenOn: typeof listen,
  check: (attacked: Attacked) => Promise<void>,
  options: Http2Options = {},
): Promise<void> {
  const transport = http2(options);
  const packets: Uint8Array[] = [];
  const conns: Conn[] = [];
  transport.serve({
    packet: (bytes) => packets.push(bytes),
    connection: (conn) => conns.push(conn),
  });
  const listener = await listenOn({ fetch: transport.fetch });
  const attackers: FrameClient[] = [];
  try {
    await check({
      addr: listener.addr,
      transport,
      packets,
      conns,
      attacker: async () => {
        const attacker = await frameClient(listener.addr);
        attackers.push(attacker);
        return attacker;
      },
      serves: async () => {
        const client = new RawClient(listener.addr);
        const { status } = await deadline(client.exchange(MESSAGE, [PACKET]), 5_000);
        client.close();
        assertEquals(status, 200);
      },
    });
  } finally {
    for (const attacker of attackers) attacker.close();
    await transport.close();
    await deadline(listener.close(), 5_000);
  }
}

for (const [name, listenOn] of Object.entries(servers)) {
  describe(`http2 under attack on ${name}`, needs("net"), () => {
    for (const path of [MESSAGE, STREAM]) {
      it(`survives 1,000 resets right after the headers of ${path.split("/").at(-1)}`, () =>
        attacked(listenOn, async ({ attacker, transport, serves }) => {
          // Servers disconnect clients that reset too often (CVE-2023-44487), so use many sessions.
          for (let session = 0; session < 20; session++) {
            const client = await attacker();
            for (let i = 0; i < 50; i++) {
              const id = 2 * i + 1;
              const open = frame(FRAME.headers, END_HEADERS, id, post(path));
              const reset = frame(FRAME.rst, 0, id, CANCEL);
              // In one segment, and in two.
              if (i % 2 === 0) client.send(open, reset);
              else {
                client.send(open);
                if (i % 10 === 1) await client.roundTrip();
                client.send(reset);
              }
            }
            await client.roundTrip();
            if (session % 2 === 0) client.close();
          }
          await serves();
          await until(() => transport.stats.openConnections === 0);
        }));
    }

    it("survives 10,000 stalled requests, and frees them when the socket closes", () =>
      attacked(listenOn, async ({ attacker, transport, serves }) => {
        const clients = await Promise.all(Array.from({ length: 50 }, () => attacker()));
        for (const client of clients) {
          const opens = Array.from(
            { length: 200 },
            (_, i) =>
              frame(FRAME.headers, END_HEADERS, 2 * i + 1, post(i % 2 === 0 ? MESSAGE : STREAM)),
          );
          client.send(...opens);
        }
        await until(() => transport.stats.requestsRefused > 1_000);
        assertLess(transport.stats.openConnections, 257);
        for (const client of clients) client.close();
        await until(() => transport.stats.openConnections === 0);
        await serves();
      }));

    it("survives 20,000 empty DATA frames, and one-byte frames", () =>
      attacked(listenOn, async ({ attacker, packets, serves }) => {
        const client = await attacker();
        client.send(frame(FRAME.headers, END_HEADERS, 1, post(MESSAGE)));
        const empty = frame(FRAME.data, 0, 1);
        for (let i = 0; i < 20; i++) client.send(...Array.from({ length: 1_000 }, () => empty));
        for (const byte of PACKET) client.send(frame(FRAME.data, 0, 1, [byte]));
        client.send(frame(FRAME.data, END_STREAM, 1));
        await until(() => packets.length === 1 || client.socket.destroyed);
        await serves();
      }));

    it("survives endless headers, oversized frames and random bytes", () =>
      attacked(listenOn, async ({ attacker, serves }) => {
        const endless = await attacker();
        endless.send(frame(FRAME.headers, 0, 1, post(MESSAGE)));
        const more = frame(FRAME.continuation, 0, 1, post(MESSAGE));
        for (let i = 0; i < 5_000; i++) endless.send(more);
        const giant = await attacker();
        giant.send(
          frame(FRAME.headers, END_HEADERS, 1, post(MESSAGE)),
          frame(FRAME.data, 0, 1, new Uint8Array(1 << 20)),
        );
        const noise = await attacker();
        for (let i = 0; i < 100; i++) {
          noise.send(Uint8Array.from({ length: 1_000 }, (_, at) => (at * 167 + i * 13) % 256));
        }
        await until(() => giant.socket.destroyed || giant.frames.some(isEnd));
        await until(() => noise.socket.destroyed || noise.frames.some(isEnd));
        await serves();
      }));

    it("a writer blocks on a peer that never reads, until it disconnects", () =>
      attacked(listenOn, async ({ attacker, conns, transport }) => {
        const client = await attacker();
        client.send(frame(FRAME.headers, END_HEADERS, 1, post(STREAM)));
        await until(() => conns.length === 1);
        let written = 0;
        const writing = (async () => {
          for (;;) {
            await conns[0]!.write(new Uint8Array(65_536));
            written++;
          }
        })().catch((error: Error) => error.name);
        for (let before = -1; before !== written && written < 64;) {
          before = written;
          for (let i = 0; i < 20; i++) await client.roundTrip();
        }
        // Bounded by the 64 KiB window and local buffers, whatever the peer requests.
        assertLess(written, 64);
        client.close();
        assertEquals(await deadline(writing, 5_000), "ConnResetError");
        await until(() => transport.stats.openConnections === 0);
      }));

    it("unread responses do not block other clients", () =>
      attacked(listenOn, async ({ attacker, packets, serves }) => {
        const client = await attacker();
        client.socket.pause();
        for (let i = 0; i < 90; i++) {
          client.send(
            frame(FRAME.headers, END_HEADERS, 2 * i + 1, post(MESSAGE)),
            frame(FRAME.data, END_STREAM, 2 * i + 1, PACKET),
          );
        }
        await until(() => packets.length === 90);
        await serves();
      }));
  });
}

describe("http2 and its handlers", needs("net"), () => {
  it("a handler that throws or rejects resets only its connection", async () => {
    for (
      const connection of [
        () => {
          throw new Error("broken");
        },
        async (conn: Conn) => {
          await conn.read();
          throw new Error("broken later");
        },
      ]
    ) {
      const server = http2();
      let received = 0;
      server.serve({
        packet: () => {
          received++;
          throw new Error("broken too");
        },
        connection,
      });
      const listener = await listen({ fetch: server.fetch });
      const client = http2();
      const conn = await client.dial(listener.addr);
      await conn.write(Uint8Array.of(1)).catch(() => {});
      const end = await deadline(conn.read().catch((error: Error) => error.name), 5_000);
      assertEquals(end, "ConnResetError");
      client.send(listener.addr, Uint8Array.of(1));
      await until(() => received === 1 && client.stats.packetsFailed === 1);
      await client.close();
      await server.close();
      await listener.close();
    }
  });
});

describe("http2 among peers that fail", needs("net"), () => {
  it("a peer that restarts is reached again within a second", { timeout: 60_000 }, async () => {
    const client = http2();
    let server = http2();
    const serve = () => server.serve({ packet: () => {}, connection: (conn) => conn.abort() });
    serve();
    let listener = await listen({ fetch: server.fetch });
    const { port, addr } = listener;
    client.send(addr, Uint8Array.of(1));
    await until(() => client.stats.packetsSent === 1);
    await server.close();
    await listener.close();
    // The backoff reads this clock, which now advances only between packets.
    const { now } = performance;
    let nowMs = Math.ceil(performance.now());
    performance.now = () => nowMs;
    const sendAfter = async (ms: number) => {
      const settled = () => client.stats.packetsSent + client.stats.packetsFailed;
      const before = settled();
      nowMs += ms;
      client.send(addr, Uint8Array.of(1));
      await until(() => settled() > before);
    };
    try {
      // Enough failures to reach the maximum backoff.
      for (let i = 0; i < 10; i++) await sendAfter(1_000);
      assertEquals(client.stats.packetsSent, 1);
      server = http2();
      serve();
      listener = await listen({ fetch: server.fetch, port });
      await sendAfter(1_000);
      assertEquals(client.stats.packetsSent, 2);
    } finally {
      performance.now = now;
      await client.close();
      await server.close();
      await listener.close();
    }
  });

  it("a server that resets, refuses, floods or sends garbage causes only packet loss", async () => {
    const client = http2({ packetTimeoutMs: 300, minBackoffMs: 1, maxBackoffMs: 1 });
    const kinds: ((stream: Parameters<Parameters<typeof rawServer>[0]>[0]) => void)[] = [
      (stream) => stream.close(8),
      (stream) => stream.close(7),
      (stream) => stream.close(0),
      (stream) => stream.respond({ ":status": 999 }, { endStream: true }),
      (stream) => {
        stream.respond({ ":status": 200 });
        stream.close(2);
      },
      (stream) => stream.write(new Uint8Array(10)), // DATA before HEADERS.
    ];
    for (const kind of kinds) {
      const server = await rawServer(kind);
      const before = client.stats.packetsSent + client.stats.packetsFailed;
      client.send(server.addr, Uint8Array.of(1));
      await until(() => client.stats.packetsSent + client.stats.packetsFailed > before);
      const conn = await client.dial(server.addr, { timeoutMs: 500 }).catch(() => undefined);
      const end = await deadline(
        conn?.read().catch(() => undefined) ?? Promise.resolve(undefined),
        5_000,
      );
      assertEquals(end, undefined);
      conn?.abort();
      server.close();
    }
    await until(() => client.stats.openConnections === 0);
    await client.close();
  });
});

function isEnd({ type }: { readonly type: number }): boolean {
  return type === FRAME.goaway || type === FRAME.rst;
}
