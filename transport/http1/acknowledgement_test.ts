// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { EventEmitter } from "node:events";
import { describe, it } from "node:test";
import { Hono } from "hono";
import { VirtualClock } from "../../tests/support/virtual_clock.ts";
import { TICK_MS } from "../liveness/core/stall_detector.ts";
import { LivenessMonitor } from "../liveness/monitor.ts";
import { Accepted } from "./accepted.ts";
import { Http1Client } from "./client.ts";
import { HEARTBEAT_MS, ID_HEADER, OFFSET_HEADER, SEQUENCE_HEADER } from "./protocol.ts";
import { PADDING } from "../conn/records.ts";
import { BULK_BYTES, SocketPool } from "./socket_pool.ts";

const OPTIONS = {
  connectTimeoutMs: 60_000,
  settingsTimeoutMs: 60_000,
  pingAfterMs: 60_000,
  pingTimeoutMs: 60_000,
};

/** The virtual time until a connection ends whose sockets go silent, while its peer runs. */
async function lifetimeMs({ writtenBytes }) {
  const clock = new VirtualClock();
  const sockets = [];
  const connect = () => {
    const socket = new EventEmitter();
    for (const name of ["write", "ref", "destroy", "setNoDelay"]) socket[name] = () => {};
    queueMicrotask(() => socket.emit("connect"));
    sockets.push(socket);
    return socket;
  };
  const liveness = new LivenessMonitor(clock, () => Promise.resolve({ roundTripMs: 1 }));
  const client = new Http1Client(OPTIONS, {}, new SocketPool(OPTIONS, connect, liveness));
  const dialling = client.dial("a:1", { signal: new AbortController().signal, release() {} });
  const head =
    `HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n${ID_HEADER}: 1\r\n${SEQUENCE_HEADER}: 0\r\n\r\n`;
  sockets[0].emit("data", Buffer.from(head));
  const conn = await dialling;
  const startMs = clock.now();
  let endMs = Infinity;
  conn.read().catch(() => endMs = clock.now());
  await conn.write(new Uint8Array(writtenBytes));
  for (let tick = 0; tick < 40; tick++) await clock.advance(TICK_MS);
  return endMs - startMs;
}

describe("a silent HTTP/1.1 response", () => {
  it("ends its connection soon after a write, before a heartbeat is missed", async () => {
    assertEquals(await lifetimeMs({ writtenBytes: 9 }), 2_500);
  });

  for (
    const [when, options] of Object.entries({
      "nothing was written": { writtenBytes: 0 },
      "a large upload may be buffered": { writtenBytes: BULK_BYTES },
    })
  ) {
    it(`waits for the heartbeat if ${when}`, async () => {
      assertEquals(await lifetimeMs(options), 4_750);
    });
  }
});

describe("an HTTP/1.1 acceptor", () => {
  it("acknowledges each upload in its response, before the next heartbeat", async () => {
    let accepted;
    const app = new Hono()
      .get("/", (c) => (accepted = new Accepted(c, {}, () => {})).response)
      .post("/", async (c) => c.body(null, await accepted.upload(c)));
    const reader = (await app.request("/")).body.getReader();
    await reader.read();
    try {
      for (const offset of [0, 1]) {
        const headers = { "content-length": "1", [OFFSET_HEADER]: `${offset}` };
        await app.request("/", { method: "POST", headers, body: Uint8Array.of(PADDING) });
        // Timers fire in order, however late.
        const late = Promise.withResolvers();
        const timer = setTimeout(late.resolve, HEARTBEAT_MS / 2);
        assert(await Promise.race([reader.read(), late.promise]), `upload ${offset}`);
        clearTimeout(timer);
      }
    } finally {
      accepted.conn.abort();
    }
  });
});
