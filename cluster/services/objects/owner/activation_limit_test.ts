// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { MIB } from "../limits.ts";
import { ActivationLimit } from "./activation_limit.ts";

function limitFor(heapLimitMib, containerMib) {
  const heap = { usedMib: 0, lowered: [] };
  const memory = {
    heapLimitBytes: heapLimitMib * MIB,
    containerLimitBytes: containerMib * MIB,
    usage: () =>
      containerMib < Infinity
        ? { heapBytes: 0, totalBytes: (heap.usedMib - 64) * MIB }
        : { heapBytes: heap.usedMib * MIB, totalBytes: 1e12 },
  };
  const limit = new ActivationLimit(() => memory, (to) => heap.lowered.push(to));
  return { limit, heap, current: () => 1e9 - limit.excessOf(1e9) };
}

describe("the limit of activations", () => {
  it("follows the heap limit or the container, whichever is less", () => {
    const limits = [[4_096, 256], [256, Infinity], [4_096, Infinity], [1, 1]];
    assertEquals(limits.map((mib) => limitFor(...mib).current()), [16_384, 16_384, 262_144, 256]);
  });

  it("refuses busy objects only above both the limit and 50,000", () => {
    const [small, large] = [limitFor(256, 256).limit, limitFor(4_096, Infinity).limit];
    assertEquals([small.admitsBusy(49_999), small.admitsBusy(50_000)], [true, false]);
    assertEquals([large.admitsBusy(262_143), large.admitsBusy(262_144)], [true, false]);
  });

  for (const [heapMib, containerMib, fullMib] of [[4_096, 200, 170], [200, Infinity, 150]]) {
    it(`falls by a quarter a second above ${fullMib} MiB, and recovers`, () => {
      const { limit, heap, current } = limitFor(heapMib, containerMib);
      const capacity = current();
      const after = (usedShare, count, nowMs) => {
        heap.usedMib = usedShare * fullMib;
        limit.sample(count, nowMs);
        return current();
      };
      assertEquals(after(1, 4_000, 0), capacity);
      assertEquals(after(1.01, 4_000, 0), 3_000);
      assertEquals(after(1.01, 3_000, 999), 3_000);
      assertEquals(after(1.01, 3_500, 1_000), 2_250);
      assertEquals(after(0.81, 2_250, 2_000), 2_250);
      assertEquals(after(0.79, 2_250, 2_000), 3_000);
      assertEquals(after(0.79, 2_300, 2_500), 3_000);
      assertEquals(after(1.01, 2_400, 2_600), 2_400);
      assertEquals([after(2, 300, 3_000), after(2, 256, 4_000)], [256, 256]);
      assertEquals(heap.lowered, [3_000, 2_250, 256]);
      for (let second = 5; second < 25; second++) after(0, 0, second * 1_000);
      assertEquals(current(), capacity);
    });
  }

  it("notices full memory in a burst", () => {
    const { limit, heap, current } = limitFor(256, 256);
    heap.usedMib = 250;
    for (let count = 1_000; count < 1_064; count++) limit.activating(count, 0);
    assertEquals(current(), 797);
  });

  it("reads no memory for few activations", () => {
    const limit = new ActivationLimit(null, null);
    limit.sample(255, 0);
    assertEquals([limit.excessOf(256), limit.admitsBusy(255)], [0, true]);
  });
});
