import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Copy } from "./core/copy.ts";
import { fillCopy } from "./filling.ts";

describe("a snapshot transfer", () => {
  for (const givesWay of [true, false]) {
    it(
      givesWay
        ? "pauses between small chunks while it yields to writes"
        : "otherwise sends large chunks without a pause",
      async () => {
        const copy = new Copy(true);
        for (let i = 0; i < 100; i++) copy.entries.set(`${i}`, "x".repeat(4_000), 1);
        let [chunks, pauses] = [0, 0];
        await fillCopy(copy, {
          type: "fill",
          to: "b#1",
          reign: 1,
          attempt: [1, 1],
          from: copy.markAt(0),
          timeMs: 0,
        }, {
          clock: { now: () => chunks, setTimer: (_, fire) => (pauses++, fire(), () => {}) },
          givesWay: () => givesWay,
          send: ({ type }) => Promise.resolve(void (type === "piece" && chunks++)),
        });
        assertEquals([chunks > 2, pauses], [givesWay, givesWay ? chunks - 1 : 0]);
      },
    );
  }
});
