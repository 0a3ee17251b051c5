// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { VirtualClock } from "../../tests/support/virtual_clock.ts";
import { UnreachableError } from "../../transport/transport.ts";
import { openStream } from "./open_stream.ts";

/** Opens a stream whose dial ends only when it is aborted. */
function hangingOpen(timeoutMs) {
  const clock = new VirtualClock();
  const caller = new AbortController();
  let dialSignal;
  const dial = (_to, { signal }) => {
    dialSignal = signal;
    return new Promise((_, reject) => signal.onabort = () => reject(signal.reason));
  };
  const { signal } = caller;
  const opening = openStream({
    transport: { dial },
    clock,
    address: "b:1",
    to: "b",
    timeoutMs,
    signal,
  });
  return { clock, caller, dialSignal, opening };
}

describe("the timeout of openStream()", () => {
  it("is exact on an idle event loop", async () => {
    for (const timeoutMs of [1, 50, 125, 2_000]) {
      const { clock, dialSignal, opening } = hangingOpen(timeoutMs);
      clock.run(timeoutMs - 1);
      assertEquals(dialSignal.aborted, false);
      clock.run(1);
      assertEquals(dialSignal.aborted, true);
      await assertRejects(() => opening, UnreachableError, `within ${timeoutMs} ms`);
    }
  });

  it("allows a busy event loop 40 turns", async () => {
    const { clock, dialSignal, opening } = hangingOpen(2_000);
    for (let turn = 1; turn <= 40; turn++) {
      clock.stall(200);
      clock.run(0);
      assertEquals(dialSignal.aborted, turn === 40, `turn ${turn}`);
    }
    await assertRejects(() => opening, UnreachableError);
  });

  it("leaves no timer when the attempt ends early", async () => {
    const { clock, caller, opening } = hangingOpen(2_000);
    clock.run(500);
    caller.abort(new RangeError("closed"));
    await assertRejects(() => opening, RangeError);
    assertEquals(clock.pending, 0);
  });
});
