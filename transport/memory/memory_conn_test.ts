// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { delay } from "@std/async";
import { ConnResetError } from "../transport.ts";
import { memConnPair } from "./memory_conn.ts";

describe("memConnPair", () => {
  it("carries bytes both ways and copies them", async () => {
    const [a, b] = memConnPair();
    const bytes = Uint8Array.of(1, 2);
    await a.write(bytes);
    bytes.fill(9);
    await b.write(Uint8Array.of(3));
    assertEquals(await b.read(), Uint8Array.of(1, 2));
    assertEquals(await a.read(), Uint8Array.of(3));
  });

  it("reports the peer's address", () => {
    const [a, b] = memConnPair({ addrs: ["x:1", "y:2"] });
    assertEquals([a.remoteAddr, b.remoteAddr], ["y:2", "x:1"]);
  });

  it("write() blocks on a full buffer and resumes after a read", async () => {
    const [a, b] = memConnPair({ maxBufferBytes: 4 });
    let done = 0;
    await a.write(new Uint8Array(3));
    const waiting = a.write(new Uint8Array(1)).then(() => done++);
    await Promise.resolve();
    assertEquals(done, 0);
    await b.read();
    await waiting;
    assertEquals(done, 1);
  });

  it("close() lets the peer read buffered data before the end of the stream", async () => {
    const [a, b] = memConnPair();
    await a.write(Uint8Array.of(1));
    await a.close();
    await a.close();
    assertEquals(await b.read(), Uint8Array.of(1));
    assertEquals(await b.read(), undefined);
    assertEquals(await b.read(), undefined);
    await assertRejects(() => b.write(Uint8Array.of(1)), ConnResetError);
    await assertRejects(() => a.read(), ConnResetError);
    await assertRejects(() => a.write(Uint8Array.of(1)), ConnResetError);
  });

  it("close() and abort() unblock writers on both ends", async () => {
    for (const end of ["close", "abort"] as const) {
      for (const who of [0, 1] as const) {
        const pair = memConnPair({ maxBufferBytes: 1 });
        const writing = assertRejects(() => pair[0].write(new Uint8Array(5)), ConnResetError);
        await pair[who][end]();
        await writing;
      }
    }
  });

  it("abort() drops unread data on both ends", async () => {
    const [a, b] = memConnPair();
    await a.write(Uint8Array.of(1));
    await b.write(Uint8Array.of(1));
    a.abort(new Error("enough"));
    await assertRejects(() => b.read(), ConnResetError, "other end");
    await assertRejects(() => a.read(), ConnResetError, "local end");
    a.abort();
    b.abort();
  });

  it("setReadDeadline() fails reads, even with buffered data, until it is cleared", async () => {
    const [a, b] = memConnPair();
    await a.write(Uint8Array.of(1));
    b.setReadDeadline(0);
    const error = await assertRejects(() => b.read(), DOMException);
    assertEquals(error.name, "TimeoutError");
    b.setReadDeadline(undefined);
    assertEquals(await b.read(), Uint8Array.of(1));
    const reading = assertRejects(() => b.read(), DOMException);
    b.setReadDeadline(1);
    await reading;
  });

  it("setWriteDeadline() fails blocked and later writes until it is cleared", async () => {
    const [a, b] = memConnPair({ maxBufferBytes: 2 });
    const waiting = assertRejects(() => a.write(Uint8Array.of(1, 2)), DOMException, "deadline");
    a.setWriteDeadline(1);
    await waiting;
    const error = await assertRejects(() => a.write(Uint8Array.of(3)), DOMException);
    assertEquals(error.name, "TimeoutError");
    assertEquals(await b.read(), Uint8Array.of(1, 2)); // the blocked write was already buffered
    a.setWriteDeadline(undefined);
    await a.write(Uint8Array.of(4));
    assertEquals(await b.read(), Uint8Array.of(4));
    await b.write(Uint8Array.of(5)); // the other direction has a deadline of its own
    assertEquals(await a.read(), Uint8Array.of(5));
  });

  it("setWriteDeadline() of more than 25 days does not overflow the timer", async () => {
    const [a, b] = memConnPair({ maxBufferBytes: 1 });
    a.setWriteDeadline(2 ** 31);
    const writing = a.write(Uint8Array.of(1));
    await delay(20);
    assertEquals(await b.read(), Uint8Array.of(1));
    await writing;
    await a.close();
  });

  it("setDeadline() sets both deadlines, and closing clears them", async () => {
    const [a, b] = memConnPair();
    a.setDeadline(0);
    await assertRejects(() => a.read(), DOMException, "read deadline");
    await assertRejects(() => a.write(Uint8Array.of(1)), DOMException, "write deadline");
    a.setDeadline(3_600_000); // would keep the process alive
    await a.close();
    a.setDeadline(3_600_000);
    b.setWriteDeadline(3_600_000);
    await assertRejects(() => b.write(Uint8Array.of(1)), ConnResetError);
    await b.close();
  });

  it("read() rejects a concurrent read", async () => {
    const [a, b] = memConnPair();
    const first = b.read();
    await assertRejects(() => b.read(), Error, "another read is in progress");
    await a.write(Uint8Array.of(1));
    assertEquals(await first, Uint8Array.of(1));
  });

  it("rejects options out of range", () => {
    assertThrows(() => memConnPair({ maxBufferBytes: 0 }), RangeError, "'maxBufferBytes'");
  });
});
