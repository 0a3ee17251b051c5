// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { MAX_UPLOAD_BYTES } from "./protocol.ts";
import { UploadPlan } from "./upload_plan.ts";

const EXACT = { length: 10, holdMs: 0, probe: 0 };

function after(plan, writes, nowMs) {
  for (let i = 0; i < writes; i++) plan.recordWrite(1_000, nowMs);
  return plan.next(10, nowMs);
}

describe("UploadPlan", () => {
  it("holds an upload open only while the connection is busy, and after a probe", () => {
    const plan = new UploadPlan();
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
    const plan = new UploadPlan();
    plan.recordWrite(40_000, 0);
    assertEquals(plan.next(10, 0), EXACT);
    plan.recordWrite(40_000, 0);
    assertEquals(plan.next(10, 0).length, 80_010);
  });

  it("backs off probing a server that buffers bodies", () => {
    const plan = new UploadPlan();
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
    const plan = new UploadPlan();
    const limitAfter = (length, nowMs) => {
      plan.recordFailure({ length }, nowMs);
      return plan.next(Infinity, nowMs).length;
    };
    assertEquals([
      limitAfter(4_096, 0),
      limitAfter(4_096, 500),
      limitAfter(9_000, 1_000),
      limitAfter(300, 1_001),
    ], [MAX_UPLOAD_BYTES, MAX_UPLOAD_BYTES, 4_500, 256]);
    assertEquals(plan.next(Infinity, 61_001).length, MAX_UPLOAD_BYTES);
  });
});
