// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { awaitWriteBack } from "./write_back.ts";
import { timingOf } from "../../coordination/core/timing.ts";

/** Returns the result and its time. The lease is 1 s, the deadline 10 s, and timers fire `lagMs` late. */
async function run({ lagMs = 0, stateAt = () => "stored", dataAt = () => "stored" }) {
  let nowMs = 0;
  const clock = {
    now: () => nowMs,
    setTimer(afterMs, fire) {
      nowMs += afterMs + lagMs;
      queueMicrotask(fire);
      return () => {};
    },
  };
  const strategy = {
    leaseMs: 1_000,
    failoverMs: 2_000,
    timing: timingOf(1_000),
    checkState: () => Promise.resolve(stateAt(nowMs)),
  };
  const database = { writer: { requestVerification: () => 1 }, durability: () => dataAt(nowMs) };
  const { signal } = new AbortController();
  return [await awaitWriteBack({ clock, strategy, data: { database } }, 10_000, signal), nowMs];
}

const until = (endMs, before, after = "stored") => (nowMs) => nowMs < endMs ? before : after;

describe("the wait for a write-back", () => {
  it("ends at once if the database has everything, or is down", async () => {
    assertEquals(await run({}), ["stored", 0]);
    assertEquals(await run({ stateAt: () => "unknown" }), ["unknown", 10]);
  });

  it("lasts a lease without a sign of a loss, and two after the last sign", async () => {
    assertEquals(await run({ dataAt: () => "unknown" }), ["unknown", 1_000]);
    assertEquals(await run({ stateAt: until(1, "lost", "unknown") }), ["lost", 2_000]);
    assertEquals(await run({ dataAt: until(5_000, "lost") }), ["stored", 5_000]);
  });

  it("goes on while the event loop is blocked, until the deadline", async () => {
    for (const check of ["stateAt", "dataAt"]) {
      assertEquals(await run({ lagMs: 490, [check]: until(5_000, "unknown") }), ["stored", 5_000]);
      assertEquals(await run({ lagMs: 490, [check]: () => "unknown" }), ["unknown", 10_000]);
    }
  });
});
