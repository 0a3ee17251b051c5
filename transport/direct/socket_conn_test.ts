// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { needs } from "../../tests/_needs.ts";
import { WRITTEN } from "../conn/consume.ts";
import { ConnResetError } from "../transport.ts";
import { SocketConn } from "./socket_conn.ts";

/** Far more than the buffers of a kernel hold. */
const MAX_BYTES = 128 << 20;

async function socketPair() {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const dialled = connect(server.address().port, "127.0.0.1");
  const [[accepted]] = await Promise.all([once(server, "connection"), once(dialled, "connect")]);
  const sockets = [dialled, accepted].map((socket) => socket.on("error", () => {}));
  server.close();
  return Object.assign(sockets, {
    [Symbol.dispose]: () => sockets.forEach((one) => one.destroy()),
  });
}

function connOf(socket) {
  const conn = new SocketConn(socket, "peer");
  conn.useRecords();
  return conn;
}

/** Writes numbered chunks until one has to wait, and then three more. */
function fill(conn) {
  const chunks = [], writes = [];
  for (let more = 3; more >= 0;) {
    assert(chunks.length * 10_000 < MAX_BYTES, "no write had to wait");
    chunks.push(new Uint8Array(10_000).fill(chunks.length));
    writes.push(conn.write(chunks.at(-1)));
    if (writes.at(-1) !== WRITTEN || more < 3) more--;
  }
  return { bytes: Buffer.concat(chunks), written: Promise.all(writes) };
}

async function readAll(conn) {
  const chunks = [];
  for (let chunk; (chunk = await conn.read((one) => chunks.push(one)));) chunks.push(chunk);
  return Buffer.concat(chunks);
}

describe("a socket's connection", needs("net"), () => {
  it("passes by the streams of Deno and Node", { skip: "Bun" in globalThis }, async () => {
    using sockets = await socketPair();
    const [one, other] = sockets.map(connOf);
    const used = [];
    for (const socket of sockets) {
      socket.on("data", () => used.push("Readable")).write = () => used.push("Writable");
    }
    for (const [from, to] of [[one, other], [other, one]]) {
      assert(from.write(Uint8Array.of(7)) === WRITTEN);
      assertEquals(used, []);
      assertEquals(await to.read(), Uint8Array.of(7));
    }
    assertEquals(used, []);
  });

  it("remains a plain stream if a mock has replaced its methods", async () => {
    using sockets = await socketPair();
    const read = sockets[0]._read;
    sockets[0]._read = (size) => read.call(sockets[0], size);
    const [mocked, other] = sockets.map(connOf), seen = once(sockets[0], "data");
    await other.write(Uint8Array.of(7));
    assertEquals(await mocked.read(), Uint8Array.of(7));
    assertEquals(await Promise.race([seen.then(() => "data"), nextTurn()]), "data");
  });

  it("sends a record, and responds to a ping with padding", async () => {
    using sockets = await socketPair();
    const conn = connOf(sockets[0]);
    await conn.write(Uint8Array.of(7, 8));
    assertEquals([...(await once(sockets[1], "data"))[0]], [1, 0, 0, 2, 7, 8]);
    sockets[1].write(Uint8Array.of(4, 0, 0, 0));
    assertEquals([...(await once(sockets[1], "data"))[0]], [0]);
  });

  it("makes writes wait for a reader, and keeps their order", async () => {
    using sockets = await socketPair();
    const [writer, reader] = sockets.map(connOf);
    const received = readAll(reader);
    const sent = [];
    for (let round = 0; round < 3; round++) {
      const { bytes, written } = fill(writer);
      sent.push(bytes);
      await written;
    }
    await writer.close();
    assert((await received).equals(Buffer.concat(sent)));
  });

  it("delivers the writes that wait when it is closed", async () => {
    using sockets = await socketPair();
    const [writer, reader] = sockets.map(connOf);
    const { bytes, written } = fill(writer);
    written.catch(() => {});
    await writer.close();
    assert((await readAll(reader)).equals(bytes));
  });

  it("stops reading for a slow reader, and goes on with it", async () => {
    using sockets = await socketPair();
    const [writer, reader] = sockets.map(connOf);
    const bytes = Buffer.alloc(32 << 20, "a pattern of odd length");
    const written = writer.write(bytes).then(() => writer.close());
    while (!sockets[1].isPaused()) await nextTurn();
    for (let turn = 0; turn < 200; turn++) await nextTurn();
    assert(sockets[1].bytesRead < 4 << 20, `${sockets[1].bytesRead} bytes were read`);
    assert((await readAll(reader)).equals(bytes));
    await written;
  });

  it("fails the writes that wait when the peer is gone", async () => {
    using sockets = await socketPair();
    const { written } = fill(connOf(sockets[0]));
    sockets[1].destroy();
    await assertRejects(() => written, ConnResetError);
  });
});
