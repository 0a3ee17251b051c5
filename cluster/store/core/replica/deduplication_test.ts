// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { newReplica } from "../_harness.ts";
import { namedRequest, RETENTION_MS } from "./deduplication.ts";

describe("the deduplication table", () => {
  it("abandons the requests below a client's oldest, even after a late request", () => {
    const table = newReplica().deduplication;
    for (const [sequence, oldest] of [[1, 1], [4, 2], [2, 1]]) {
      table.add(["client", sequence, oldest], `${sequence}`, 0);
    }
    assertEquals([1, 2, 3, 4].map((sequence) => table.lookup(["client", sequence, 1], 0)), [
      "abandoned",
      { result: "2" },
      undefined,
      { result: "4" },
    ]);
    assertEquals(table.highestSequence("client"), 4);
  });

  it("keeps records for the retention time after a client's latest request", () => {
    for (const request of [["client", 2, 1], namedRequest("order")]) {
      const table = newReplica().deduplication;
      table.add(["client", 1, 1], null, 0);
      table.add(request, "result", 100);
      for (const [ms, expected] of [[99, { result: "result" }], [100, undefined]]) {
        table.expire(RETENTION_MS + ms, Infinity);
        assertEquals(table.lookup(request, RETENTION_MS + ms), expected);
      }
      assertEquals(table.bytes, 0);
    }
  });
});
