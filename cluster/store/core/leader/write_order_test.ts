// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { RETENTION_MS } from "../replica/deduplication.ts";
import { WriteOrder } from "./write_order.ts";

const stamp = (fields) => ({
  client: "a",
  epoch: 7,
  generation: 0,
  sequence: 1,
  after: 0,
  ...fields,
});

describe("WriteOrder", () => {
  it("admits only its epoch, and no generation below a client's highest", () => {
    const order = new WriteOrder(7);
    const attempts = [
      { epoch: 6 },
      { epoch: 8 },
      { generation: 1 },
      { generation: 1 },
      {},
      { client: "b" },
    ];
    assertEquals(attempts.map((one) => order.admit(stamp(one), 0)), [
      false,
      false,
      true,
      true,
      false,
      true,
    ]);
  });

  it("accepts a predecessor only if that was appended in order", () => {
    const order = new WriteOrder(7);
    order.admit(stamp(), 0);
    order.markAppended(stamp({ sequence: 1 }));
    order.markAppended(stamp({ sequence: 3, after: 2 }));
    assertEquals([0, 1, 2, 3, 257].filter((after) => order.isNext(stamp({ after }))), [0, 1]);
  });

  it("forgets a client that was idle for the retention period", () => {
    const order = new WriteOrder(7);
    const sizes = [["a", 0], ["b", 0], ["b", 1], ["c", RETENTION_MS]].map(([client, nowMs]) => {
      order.admit(stamp({ client }), nowMs);
      order.expire(nowMs);
      return order.size;
    });
    assertEquals(sizes, [1, 2, 2, 2]);
  });
});
