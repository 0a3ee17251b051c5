// @ts-nocheck: test code
/**
 * Conformance tests for connections.
 *
 * @module
 */
import { assertEquals, assertLess, assertRejects } from "@std/assert";
import { deadline, delay } from "@std/async";
import {
  Arrivals,
  type ConformanceTest,
  type Fixture,
  pattern,
  readAll,
  readExactly,
  STEP_TIMEOUT_MS,
  until,
} from "./_harness_conformance.ts";
import { type Conn, ConnResetError, UnreachableError } from "../transport.ts";

/** A connection and its accepted end. */
async function connected(
  { a, b, addrB }: Fixture,
  dialOptions = {},
): Promise<readonly [Conn, Conn]> {
  const arrivals = new Arrivals(b);
  const dialled = await deadline(a.dial(addrB, dialOptions), STEP_TIMEOUT_MS);
  return [dialled, await arrivals.conn()];
}

/** Registers the conformance tests. */
export function connectionCriteria(conformanceTest: ConformanceTest): void {
  conformanceTest("dial() opens a stream of bytes both ways", async (fixture) => {
    const [dialled, accepted] = await connected(fixture);
    assertEquals(dialled.remoteAddr, fixture.addrB);
    await dialled.write(pattern(100));
    assertEquals(await readExactly(accepted, 100), pattern(100));
    await accepted.write(pattern(200));
    assertEquals(await readExactly(dialled, 200), pattern(200));
  });

  conformanceTest("dial() succeeds before either end has written", async (fixture) => {
    const [dialled, accepted] = await connected(fixture, { timeoutMs: 5_000 });
    await accepted.write(Uint8Array.of(1)); // The acceptor may speak first.
    assertEquals(await readExactly(dialled, 1), Uint8Array.of(1));
  });

  conformanceTest("write() carries single bytes", async (fixture) => {
    const [dialled, accepted] = await connected(fixture);
    const bytes = pattern(300);
    const writing = (async () => {
      for (const byte of bytes) await dialled.write(Uint8Array.of(byte));
    })();
    assertEquals(await readExactly(accepted, 300), bytes);
    await writing;
  });

  conformanceTest("write() sends nothing for empty input", async (fixture) => {
    const [dialled, accepted] = await connected(fixture);
    await dialled.write(new Uint8Array());
    await dialled.write(Uint8Array.of(5));
    assertEquals(await deadline(accepted.read(), STEP_TIMEOUT_MS), Uint8Array.of(5));
  });

  conformanceTest("write() blocks on a stalled reader", async (fixture) => {
    const [dialled, accepted] = await connected(fixture);
    const chunk = pattern(65_536);
    const chunks = 256; // 16 MiB: more than any buffer on the way.
    let written = 0;
    const writing = (async () => {
      for (; written < chunks; written++) await dialled.write(chunk);
      await dialled.close();
    })();
    for (let before = -1; before !== written;) {
      before = written;
      await delay(100);
    }
    assertLess(written, chunks, "The writer saw no back-pressure");
    const all = await readAll(accepted);
    await writing;
    assertEquals(all.length, chunks * chunk.length);
    for (let at = 0; at < all.length; at += chunk.length * 16) {
      assertEquals(all.subarray(at, at + chunk.length), chunk);
    }
  });

  conformanceTest("write() of 4 MiB arrives whole, both ways at once", async (fixture) => {
    const [dialled, accepted] = await connected(fixture);
    const bytes = pattern(4 * 1024 * 1024);
    const [, , there, back] = await Promise.all([
      dialled.write(bytes),
      accepted.write(bytes),
      readExactly(accepted, bytes.length),
      readExactly(dialled, bytes.length),
    ]);
    assertEquals(there, bytes);
    assertEquals(back, bytes);
  });

  conformanceTest("close() by the dialler ends the acceptor's reads", async (fixture) => {
    const [dialled, accepted] = await connected(fixture);
    await dialled.write(pattern(1_000));
    await dialled.close();
    assertEquals(await readAll(accepted), pattern(1_000));
    await accepted.close();
  });

  conformanceTest("close() delivers all data to a slow reader", async (fixture) => {
    // Above the read-ahead and below the flow-control windows: all is sent, but some is unread.
    const lengths = [60_000, 100_000, 262_144];
    const arrivals = new Arrivals(fixture.b);
    const pairs: (readonly [from: Conn, to: Conn, length: number])[] = [];
    for (const length of lengths) {
      for (const isDialler of [true, false]) {
        const dialled = await deadline(fixture.a.dial(fixture.addrB), STEP_TIMEOUT_MS);
        const accepted = await arrivals.conn();
        pairs.push(isDialler ? [dialled, accepted, length] : [accepted, dialled, length]);
      }
    }
    const writing = pairs.map(async ([from, , length]) => {
      await from.write(pattern(length));
      await from.close();
    });
    await delay(2_500); // A reader that is busy with something else.
    for (const [, to, length] of pairs) {
      assertEquals(await readAll(to), pattern(length));
      await to.close();
    }
    await Promise.all(writing);
  });

  conformanceTest("close() by the acceptor ends the dialler's reads", async (fixture) => {
    const [dialled, accepted] = await connected(fixture);
    const answering = accepted.write(pattern(100_000)).then(() => accepted.close());
    assertEquals(await readAll(dialled), pattern(100_000));
    await answering;
    await dialled.close();
  });

  conformanceTest("close() refuses further use and is idempotent", async (fixture) => {
    const [dialled] = await connected(fixture);
    await dialled.close();
    await dialled.close();
    await assertRejects(() => dialled.write(Uint8Array.of(1)), ConnResetError);
    await assertRejects(() => dialled.read(), ConnResetError);
    dialled.abort();
  });

  conformanceTest("close() releases both ends", async (fixture) => {
    const [dialled, accepted] = await connected(fixture);
    assertEquals(fixture.a.stats.openConnections, 1);
    assertEquals(fixture.b.stats.openConnections, 1);
    await dialled.close();
    await accepted.close();
    await until(() => fixture.a.stats.openConnections === 0);
    await until(() => fixture.b.stats.openConnections === 0);
    assertEquals(fixture.a.stats.connectionsOpened, 1);
    assertEquals(fixture.b.stats.connectionsAccepted, 1);
  });

  conformanceTest("abort() by the dialler fails the acceptor's reads", async (fixture) => {
    const [dialled, accepted] = await connected(fixture);
    await dialled.write(Uint8Array.of(1));
    await readExactly(accepted, 1);
    const reading = assertRejects(() => deadline(accepted.read(), STEP_TIMEOUT_MS), ConnResetError);
    dialled.abort();
    await reading;
    await assertRejects(() => dialled.read(), ConnResetError);
    await assertRejects(() => dialled.write(Uint8Array.of(1)), ConnResetError);
  });

  conformanceTest("abort() by the acceptor fails the dialler's reads", async (fixture) => {
    const [dialled, accepted] = await connected(fixture);
    await accepted.write(Uint8Array.of(1));
    await readExactly(dialled, 1);
    const reading = assertRejects(() => deadline(dialled.read(), STEP_TIMEOUT_MS), ConnResetError);
    accepted.abort(new Error("enough"));
    await reading;
    await assertRejects(() => accepted.read(), ConnResetError);
  });

  conformanceTest("abort() unblocks a writer", async (fixture) => {
    const [dialled, accepted] = await connected(fixture);
    const writing = assertRejects(async () => {
      for (;;) await dialled.write(new Uint8Array(65_536));
    }, ConnResetError);
    await delay(50);
    accepted.abort();
    await deadline(writing, STEP_TIMEOUT_MS);
  });

  conformanceTest("close() unblocks a writer", async (fixture) => {
    const [dialled, accepted] = await connected(fixture);
    const writing = assertRejects(async () => {
      for (;;) await dialled.write(new Uint8Array(65_536));
    }, ConnResetError);
    await delay(50);
    const closed = dialled.close(); // may wait for the other end, which does not read
    await deadline(writing, STEP_TIMEOUT_MS);
    accepted.abort();
    await deadline(closed, STEP_TIMEOUT_MS);
  });

  conformanceTest(
    "connection() resets the connection if it throws or rejects",
    async ({ a, b, addrB }) => {
      let accepted = 0;
      b.serve({
        packet: () => {},
        connection: () => {
          const error = new Error("handler failure");
          if (accepted++ === 0) throw error;
          return Promise.reject(error);
        },
      });
      for (let dialled = 0; dialled < 2; dialled++) {
        const conn = await deadline(a.dial(addrB), STEP_TIMEOUT_MS);
        await assertRejects(() => deadline(conn.read(), STEP_TIMEOUT_MS), ConnResetError);
      }
      assertEquals(accepted, 2);
    },
  );

  conformanceTest("setReadDeadline() fails a pending read and can be cleared", async (fixture) => {
    const [dialled, accepted] = await connected(fixture);
    const reading = assertRejects(
      () => deadline(accepted.read(), STEP_TIMEOUT_MS),
      DOMException,
      "deadline",
    );
    accepted.setReadDeadline(20);
    await reading;
    const late = await assertRejects(() => accepted.read(), DOMException);
    assertEquals(late.name, "TimeoutError");
    accepted.setReadDeadline(undefined);
    await dialled.write(Uint8Array.of(9));
    assertEquals(await readExactly(accepted, 1), Uint8Array.of(9));
  });

  conformanceTest("dial() with timeoutMs limits the connection's lifetime", async (fixture) => {
    const [dialled, accepted] = await connected(fixture, { timeoutMs: 1_000 });
    await assertRejects(() => deadline(dialled.read(), STEP_TIMEOUT_MS), ConnResetError);
    await assertRejects(() => deadline(accepted.read(), STEP_TIMEOUT_MS), ConnResetError);
  });

  conformanceTest("timeouts of more than 25 days do not overflow the timer", async (fixture) => {
    const [dialled, accepted] = await connected(fixture, { timeoutMs: 2 ** 31 });
    accepted.setReadDeadline(2 ** 31);
    const reading = readExactly(accepted, 1);
    await delay(20);
    await dialled.write(Uint8Array.of(1));
    assertEquals(await reading, Uint8Array.of(1));
  });

  conformanceTest("dial() ends the connection when its signal aborts", async (fixture) => {
    const abort = new AbortController();
    const [dialled, accepted] = await connected(fixture, { signal: abort.signal });
    abort.abort();
    await assertRejects(() => deadline(dialled.read(), STEP_TIMEOUT_MS), ConnResetError);
    await assertRejects(() => deadline(accepted.read(), STEP_TIMEOUT_MS), ConnResetError);
  });

  conformanceTest("dial() rejects if the address has no listener", async ({ a, unusedAddr }) => {
    const error = await assertRejects(() => a.dial(unusedAddr), UnreachableError);
    assertEquals([error.address, error.refused], [unusedAddr, true]);
    assertEquals(error.message, `Cannot connect to ${unusedAddr}: connection refused`);
    // Concurrent dials, and dials during the backoff, get the same error.
    a.send(unusedAddr, Uint8Array.of(1));
    const dial = () => assertRejects(() => a.dial(unusedAddr), UnreachableError);
    for (const again of await Promise.all(Array.from({ length: 10 }, dial))) {
      assertEquals([again.refused, again.message], [true, error.message]);
    }
    assertEquals(a.stats.openConnections, 0);
  });

  conformanceTest("dial() rejects in time when the peer hangs", async ({ a, hanging }) => {
    const { refused } = await assertRejects(
      () => deadline(a.dial(hanging, { timeoutMs: 100 }), STEP_TIMEOUT_MS),
      UnreachableError,
    );
    assertEquals(refused, false); // a timeout does not prove that the peer is down
  });

  conformanceTest("dial() rejects with the signal's reason", async ({ a, hanging }) => {
    const abort = new AbortController();
    const dialling = assertRejects(() => a.dial(hanging, { signal: abort.signal }), RangeError);
    setTimeout(() => abort.abort(new RangeError("enough")), 20);
    await deadline(dialling, STEP_TIMEOUT_MS);
    await assertRejects(() => a.dial(hanging, { signal: abort.signal }), RangeError);
  });

  conformanceTest("dial() rejects if the peer is not serving", async ({ a, addrB }) => {
    const dial = () => deadline(a.dial(addrB), STEP_TIMEOUT_MS);
    assertEquals((await assertRejects(dial, UnreachableError)).refused, false);
  });
}
