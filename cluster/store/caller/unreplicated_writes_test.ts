// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { UnreplicatedWrites } from "./unreplicated_writes.ts";

describe("UnreplicatedWrites", () => {
  it("sends a barrier soon for keys that are read or many, and late for others", () => {
    const sent = [];
    const writes = new UnreplicatedWrites((partition) => new Promise(() => sent.push(partition)));
    writes.add(0, "unread", 0);
    writes.add(1, "read", 0);
    for (let i = 0; i < 257; i++) writes.add(2, `${i}`, 0);
    assertEquals([writes.has(0, "other"), writes.has(1, "read")], [false, true]);
    for (const [nowMs, due] of [[499, []], [500, [1, 2]], [9_999, []], [10_000, [0]]]) {
      writes.tick(nowMs);
      assertEquals(sent.splice(0), due, `at ${nowMs}`);
    }
    assertEquals(writes.has(0, "unread"), true, "until its barrier has committed");
  });

  it("finds every key and prefix, whatever the keys have in common", async () => {
    const text = fc.string({ unit: fc.constantFrom("a", "b"), maxLength: 3 });
    await fc.assert(fc.property(fc.array(text, { maxLength: 3 }), text, (keys, sought) => {
      const writes = new UnreplicatedWrites(() => new Promise(() => {}));
      for (const key of keys) {
        writes.add(0, key, 0);
        writes.tick(10_000);
      }
      assertEquals(writes.has(0, sought), keys.includes(sought));
      assertEquals(writes.hasPrefix(0, sought), keys.some((key) => key.startsWith(sought)));
    }));
  });

  it("rules out another store's prefix without a search", () => {
    const writes = new UnreplicatedWrites(() => {});
    for (const key of ["limits/a", "limits/b"]) writes.add(0, key, 0);
    assertEquals(["limits/c", "lists/"].map((one) => writes.mayHavePrefix(one)), [true, false]);
  });
});
