import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { partitionAt } from "../placement/mod.ts";
import { TransferWindow } from "./transfer_window.ts";

describe("TransferWindow", () => {
  it("doubles up to a limit while transfers are fast, and stays at two for slow ones", () => {
    const limits = (durationMs: number) => {
      const window = new TransferWindow();
      let limit = 2;
      return Array.from({ length: 6 }, (_, round) => {
        const moves = Array.from(
          { length: limit },
          (_, id) => ({ partition: partitionAt(id, 64), from: "a", to: "b", sources: ["a"] }),
        );
        window.update(moves, round * durationMs);
        return limit = window.update([], (round + 1) * durationMs);
      });
    };
    assertEquals(limits(10), [2, 4, 8, 16, 32, 32]);
    assertEquals(limits(1_000), [2, 2, 2, 2, 2, 2]);
  });
});
