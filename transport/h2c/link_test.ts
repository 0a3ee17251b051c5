// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import * as fc from "fast-check";
import { EventEmitter } from "node:events";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { ConnResetError } from "../transport.ts";
import * as h2 from "./frames.ts";
import { H2cLink } from "./link.ts";

const STATUS_200 = [0x88];
const FULL_FRAME = new Uint8Array(h2.MAX_PAYLOAD_BYTES);
const maxStreams = (count) => [0, 3, ...h2.uint32(count)];
const initialWindow = (bytes) => [0, 4, ...h2.uint32(bytes)];

/** A link whose server is the test. */
function connected(settings = []) {
  const decoder = new h2.FrameDecoder(), frames = [], events = [];
  let prefaceBytes = 24;
  const socket = Object.assign(new EventEmitter(), {
    writable: true,
    write(bytes, onWritten) {
      decoder.push(bytes.subarray(prefaceBytes), (frame) => frames.push(frame));
      prefaceBytes = 0;
      if (onWritten) queueMicrotask(onWritten);
    },
    end: () => socket.writable = false,
    destroy: () => socket.writable = false,
    ref: () => socket.hasRef = true,
    unref: () => socket.hasRef = false,
  });
  const link = new H2cLink(socket, "127.0.0.1:1");
  link.listen({
    onActivity() {},
    onRetired: () => events.push("retired"),
    onClosed: () => events.push("closed"),
  });
  const receive = (...frame) => socket.emit("data", h2.encodeFrame(...frame));
  /** The stream and length of each frame of a type since the last call. */
  const sent = async (type) => {
    await setImmediate();
    return frames.splice(0).filter((one) => one.type === type)
      .map(({ streamId, payload }) => [streamId, payload.length]);
  };
  const dial = async () => {
    const request = link.call("/");
    const [[id]] = await sent(h2.HEADERS);
    receive(h2.HEADERS, h2.END_HEADERS, id, STATUS_200);
    return request.conn({ onActivity() {}, onClosed() {} });
  };
  receive(h2.SETTINGS, 0, 0, settings);
  return { link, socket, events, receive, sent, dial };
}

describe("H2cLink", () => {
  it("obeys a stream's window, also when settings make it negative", async () => {
    const { link, receive, sent } = connected(initialWindow(10));
    link.post("/", new Uint8Array(30));
    assertEquals(await sent(h2.DATA), [[1, 10]]);
    receive(h2.SETTINGS, 0, 0, initialWindow(4));
    assertEquals(await sent(h2.DATA), []);
    receive(h2.WINDOW_UPDATE, 0, 1, h2.uint32(7));
    assertEquals(await sent(h2.DATA), [[1, 1]]);
  });

  it("gives the connection's window to the streams in turn", async () => {
    const { link, receive, sent } = connected(initialWindow(1e6));
    for (let i = 0; i < 2; i++) link.post("/", new Uint8Array(100_000));
    assertEquals((await sent(h2.DATA)).reduce((sum, [, bytes]) => sum + bytes, 0), 65_535);
    for (const id of [3, 1, 3]) {
      receive(h2.WINDOW_UPDATE, 0, 0, h2.uint32(5));
      assertEquals(await sent(h2.DATA), [[id, 5]]);
    }
  });

  it("grants only what was read, and drops a peer that sends more", async () => {
    const { link, receive, sent, dial } = connected();
    const conn = await dial();
    for (let i = 0; i < 64; i++) receive(h2.DATA, 0, 1, FULL_FRAME);
    assertEquals(await sent(h2.WINDOW_UPDATE), []);
    for (let i = 0; i < 16; i++) await conn.read();
    assertEquals(await sent(h2.WINDOW_UPDATE), [[1, 4]]);
    for (let i = 0; i < 16; i++) receive(h2.DATA, 0, 1, FULL_FRAME);
    assert(!link.ended);
    receive(h2.DATA, 0, 1, [1]);
    await assertRejects(() => conn.read(), ConnResetError);
  });

  it("replenishes the connection's window, also for streams that were reset", async () => {
    const { socket, sent } = connected();
    await sent();
    const frame = h2.encodeFrame(h2.DATA, 0, 1, FULL_FRAME);
    for (let i = 0; i < 40_000; i++) socket.emit("data", frame);
    assertEquals(await sent(h2.WINDOW_UPDATE), [[0, 4]]);
  });

  it("queues beyond the stream limit, and refuses what a GOAWAY leaves unprocessed", async () => {
    const { link, socket, receive, sent } = connected(maxStreams(2));
    const results = [1, 2, 3, 4].map(() => link.post("/", Uint8Array.of(1)).result);
    const respond = (id) => receive(h2.HEADERS, h2.END_HEADERS | h2.END_STREAM, id, STATUS_200);
    assertEquals(await sent(h2.DATA), [[1, 1], [3, 1]]);
    respond(1);
    assertEquals(await sent(h2.DATA), [[5, 1]]);
    receive(h2.GOAWAY, 0, 0, [...h2.uint32(3), ...h2.uint32(0)]);
    link.close();
    assertEquals([await sent(h2.GOAWAY), socket.hasRef], [[], true]);
    respond(3);
    const outcomes = (await Promise.all(results)).map(({ status, refused }) => refused || status);
    assertEquals(outcomes, [200, 200, true, true]);
    assertEquals([await sent(h2.GOAWAY), socket.hasRef], [[[0, 8]], false]);
  });

  it("keeps a complete response after a reset, and fails an incomplete one", async () => {
    const { receive, dial } = connected();
    const [whole, partial] = [await dial(), await dial()];
    receive(h2.DATA, h2.END_STREAM, 1, [7]);
    receive(h2.DATA, 0, 3, [7]);
    for (const id of [1, 3]) receive(h2.RST_STREAM, 0, id, h2.uint32(0));
    assertEquals([await whole.read(), await whole.read()], [Uint8Array.of(7), undefined]);
    await assertRejects(() => whole.write(Uint8Array.of(1)), ConnResetError);
    await assertRejects(() => partial.read(), ConnResetError);
  });

  it("retires before it runs out of stream ids", async () => {
    const { link, events, dial } = connected();
    link.nextId = 2 ** 30 - 1;
    await dial();
    assertEquals([link.ended, events], [true, ["retired"]]);
  });

  it("responds to pings, but queues only so many responses", async () => {
    const { link, receive, sent } = connected();
    receive(h2.PING, 0, 0, new Uint8Array(8));
    assertEquals(await sent(h2.PING), [[0, 8]]);
    for (let i = 0; i < 17_000; i++) receive(h2.PING, 0, 0, new Uint8Array(8));
    assert(link.ended);
  });

  it("settles every request and closes once, whatever frames arrive", async () => {
    const frame = fc.tuple(
      fc.nat(10),
      fc.nat(15),
      fc.nat(3),
      fc.array(fc.constantFrom(0, 4, 0x88)),
    );
    await fc.assert(
      fc.property(fc.array(frame), async (frames) => {
        const { link, socket, events, receive, sent } = connected();
        const pending = [link.post("/", FULL_FRAME).result, link.call("/").closed, link.ping()];
        await sent();
        for (const one of frames) receive(...one);
        socket.emit("close");
        const [{ cause }] = await Promise.all(pending);
        assert(cause === undefined || cause instanceof h2.ProtocolError);
        assertEquals(events.filter((event) => event === "closed").length, 1);
      }),
      { seed: 42, numRuns: 200 },
    );
  });
});
