// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { Arena } from "./arena.ts";
import { SpareBuffers } from "./spare_buffers.ts";

describe("SpareBuffers", () => {
  it("reuses a buffer once, if it is large enough and wastes at most an eighth", () => {
    const [spares, buffer] = [new SpareBuffers(), Buffer.alloc(18_000)];
    spares.give(buffer);
    assertEquals([spares.take(18_001), spares.take(15_999)].map(({ length }) => length), [
      18_001,
      15_999,
    ]);
    assert(spares.take(16_000, 17_999) !== buffer);
    assert(spares.take(16_000) === buffer);
    assert(spares.take(16_000) !== buffer);
  });

  it("keeps the latest 4 MiB", () => {
    const spares = new SpareBuffers();
    for (let round = 0; round < 2; round++) {
      const given = Array.from({ length: 6 }, () => Buffer.alloc(2 ** 20));
      for (const buffer of given) spares.give(buffer);
      assertEquals(given.map(() => given.indexOf(spares.take(2 ** 20))), [5, 4, 3, 2, -1, -1]);
    }
  });

  it("lets one arena reuse the memory of a record that another has freed", () => {
    const [a, b] = [new Arena(() => {}), new Arena(() => {})];
    const address = a.allocate(0, 30_000);
    const memory = a.memoryOf(address);
    a.free(address);
    assert(b.memoryOf(b.allocate(0, 29_000)) === memory);
  });
});
