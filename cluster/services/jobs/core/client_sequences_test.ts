// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { ClientSequences, MAX_CLIENTS, RETENTION_MS } from "./client_sequences.ts";

const save = (client, value) => ({ type: "save", key: `lock-client ${client}`, value });

describe("the sequence numbers of a partition's clients", () => {
  it("make recorded and earlier requests late, also for the next leader", () => {
    const first = new ClientSequences(new Map(), 0);
    assertEquals([first.deadline, first.isLate(["a", 0])], [Infinity, false]);
    assertEquals([first.record(["a", 5], 0), first.record(["a", 4], 0)], [[save("a", 5)], []]);
    const next = new ClientSequences(new Map([["lock-client a", 5], ["lock 1 1", {}]]), 7);
    for (const table of [first, next]) {
      const orders = [["a", 4], ["a", 5], ["a", 6], ["b", 1]];
      assertEquals(orders.map((one) => table.isLate(one)), [true, true, false, false]);
    }
    assertEquals(next.deadline, first.deadline + 7);
  });

  it("are deleted in batches once their clients have been idle for the retention period", () => {
    const table = new ClientSequences(new Map(), 0);
    for (
      const [client, sequence, now] of [
        ["c", 1, 0],
        ["a", 1, 0],
        ["b", 1, 10_000],
        ["c", 2, 10_001],
      ]
    ) {
      table.record([client, sequence], now);
    }
    assertEquals([table.deadline, table.expire(table.deadline - 1)], [RETENTION_MS + 10_000, []]);
    assertEquals(table.expire(table.deadline), [save("a", undefined), save("b", undefined)]);
    assertEquals([table.isLate(["a", 1]), table.isLate(["c", 2])], [false, true]);
  });

  it("are bounded", () => {
    const table = new ClientSequences(new Map(), 0);
    for (let i = 0; i < MAX_CLIENTS; i++) assertEquals(table.record([`${i}`, 1], 0).length, 1);
    assertEquals(table.record(["new", 1], 0), [save("new", 1), save("0", undefined)]);
  });
});
