// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { HighestSequences, isRequestOrder } from "./request_order.ts";

describe("the order of requests", () => {
  it("makes a request late only after a higher number of the same sender", () => {
    const table = new HighestSequences();
    const orders = [["a", 0], ["a", 0], ["a", 2], ["a", 2], ["b", 1], ["a", 1], ["a", 0], ["b", 0]];
    assertEquals(orders.map((one) => +table.admit(one)), [1, 1, 1, 1, 1, 0, 0, 0]);
  });

  it("is kept for the 10,000 senders whose numbers rose last", () => {
    const table = new HighestSequences();
    for (let i = 0; i < 10_000; i++) table.admit([`${i}`, 1]);
    for (const order of [["0", 2], ["idle", 0], ["new", 1]]) table.admit(order);
    assertEquals(["0", "1", "2"].map((sender) => table.admit([sender, 0])), [false, true, false]);
  });

  it("is a sender's id and a count", () => {
    assertEquals([["a_1 workers", 0], ["a".repeat(100), 2 ** 52]].map(isRequestOrder), [
      true,
      true,
    ]);
    const malformed = [
      null,
      "ab",
      ["a"],
      ["a", 1, 1],
      [1, 1],
      ["", 1],
      ["a]", 1],
      ["a".repeat(101), 1],
      ["a", -1],
      ["a", "1"],
    ];
    assertEquals(malformed.filter(isRequestOrder), []);
  });
});
