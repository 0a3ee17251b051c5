// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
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
});
