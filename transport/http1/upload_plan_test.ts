// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { MAX_UPLOAD_BYTES } from "./protocol.ts";
import { UploadPlan } from "./upload_plan.ts";

const EXACT = { length: 10, holdMs: 0, probe: 0 };

function after(plan, writes, nowMs) {
  for (let i = 0; i < writes; i++) plan.recordWrite(1_000, nowMs);
  return plan.next(10, nowMs, "normal");
}

describe("UploadPlan", () => {
  it("holds an upload open only while the connection is busy, and after a probe", () => {
    const plan = new UploadPlan(0);
    plan.recordRoundTrip(5);
    assertEquals(after(plan, 7, 0), EXACT);
    assertEquals(after(plan, 1, 0), { length: 8_010, holdMs: 110, probe: 1 });
    assertEquals(after(plan, 1, 1), EXACT);
    plan.recordStreaming();
    assertEquals(after(plan, 1, 250), { length: 9_010, holdMs: 500, probe: 0 });
    assertEquals(plan.next(MAX_UPLOAD_BYTES, 250), { ...EXACT, length: MAX_UPLOAD_BYTES });
    assertEquals(after(plan, 1, 500), EXACT);
    after(plan, 8, 500);
    assertEquals(after(plan, 1, 1_000), EXACT);
    plan.recordFailure(EXACT, 1_000);
    assertEquals(after(plan, 8, 1_000).probe, 2);
  });

  it("counts two large writes as busy, but not one", () => {
    const plan = new UploadPlan(0);
    plan.recordWrite(40_000, 0);
    assertEquals(plan.next(10, 0), EXACT);
    plan.recordWrite(40_000, 0);
    assertEquals(plan.next(10, 0).length, 80_010);
  });

  it("backs off probing a server that buffers bodies", () => {
    const plan = new UploadPlan(0);
    const times = Array.from({ length: 16 }, (_, i) => 250 * i);
    assertEquals(times.filter((nowMs) => after(plan, 8, nowMs).probe > 0), [
      0,
      250,
      750,
      1_750,
      3_750,
    ]);
  });

  it("halves the length for a minute after a large upload fails, or two small ones", () => {
    const plan = new UploadPlan(0);
    const limitAfter = (length, nowMs) => {
      plan.recordFailure({ length }, nowMs);
      return plan.next(Infinity, nowMs).length;
    };
    assertEquals(
      [
        limitAfter(4_096, 0),
        limitAfter(4_096, 500),
        limitAfter(9_000, 1_000),
        limitAfter(300, 1_001),
      ],
      [MAX_UPLOAD_BYTES, MAX_UPLOAD_BYTES, 4_500, 256],
    );
    assertEquals(plan.next(Infinity, 61_001).length, MAX_UPLOAD_BYTES);
  });

  it("does not count the unused room of a slow connection's failed upload", () => {
    const limitAfter = (unsentBytes) => {
      const plan = new UploadPlan(4_000);
      plan.recordFailure({ length: 8_192, maxHoldMs: 4_000 }, 0, unsentBytes);
      return plan.next(Infinity, 0).length;
    };
    assertEquals([4_096, 4_095].map(limitAfter), [MAX_UPLOAD_BYTES, 4_096]);
  });

  it("probes four times before it is busy, for longer on a slow connection, and again after a failure", () => {
    const plan = new UploadPlan(4_000);
    const holdsAt = (...times) => times.map((nowMs) => after(plan, 1, nowMs).holdMs);
    assertEquals(after(plan, 1, 0), { length: 522, holdMs: 100, probe: 1 });
    plan.recordRoundTrip(900);
    assertEquals(holdsAt(249, 250), [0, 1_900]);
    plan.recordRoundTrip(9_000);
    assertEquals(holdsAt(750, 1_750, 9_000), [2_000, 2_000, 0]);
    assertEquals(after(plan, 8, 10_000).holdMs, 500);
    plan.recordFailure(EXACT, 20_000);
    assertEquals(holdsAt(20_000), [0]);
    plan.recordStreaming();
    plan.recordFailure(EXACT, 30_000);
    assertEquals(holdsAt(30_000), [2_000]);
  });

  it("holds an upload for seconds while its event loop or its peer is slow, if the acceptor permits", () => {
    const plansOf = (maxHoldMs, roundTripMs) =>
      ["normal", "late", "slow"].map((pace) => {
        const plan = new UploadPlan(maxHoldMs);
        plan.recordStreaming();
        plan.recordRoundTrip(roundTripMs);
        return plan.next(10, 0, pace);
      });
    const short = { length: 8_202, holdMs: 4_000, maxHoldMs: 4_000, probe: 0 };
    const long = { ...short, maxHoldMs: 240_000 };
    assertEquals(plansOf(0, 100), [EXACT, EXACT, EXACT]);
    assertEquals(plansOf(4_000, 99), [EXACT, short, short]);
    assertEquals(plansOf(Infinity, 100), [long, long, { ...long, length: 65_546 }]);
    assertEquals(plansOf(900, 100)[0], { ...short, holdMs: 900, maxHoldMs: 900 });
  });
});
