// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { partitionAt } from "../../placement/mod.ts";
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

  /** Moves from different senders to "b". */
  const movesOf = (length: number) =>
    Array.from(
      { length },
      (_, id) => ({ partition: partitionAt(id, 64), to: "b", sources: [`s${id}`] }),
    );
  const measured = (...samplesMs: number[]) => {
    const window = new TransferWindow();
    window.update(movesOf(20), 0);
    window.duePings(0);
    for (const ms of samplesMs) window.pinged("b", ms);
    return window;
  };

  it("starts higher for a member whose pings are all slow", () => {
    const limits = [[40, 40, 40, 90], [900, 900, 900, 900], [80, 80, 80], [80, 1, 80, 80]]
      .map((samplesMs) => measured(...samplesMs).update(movesOf(20), 0));
    assertEquals(limits, [16, 32, 2, 2]);
  });

  it("counts what a distant receiver completed in 30 round trips", () => {
    const window = measured(40, 40, 40, 40);
    assertEquals([0, 1_199, 1_200].map((nowMs) => window.update([], nowMs)), [20, 20, 16]);
    assertEquals(measured().update([], 0), 2);
  });

  it("measures a joining member before its first transfer, and pings it once", () => {
    const window = new TransferWindow();
    for (const nowMs of [0, 100, 200, 300]) {
      assertEquals(window.duePings(nowMs, ["b"]), ["b"]);
      window.pinged("b", 80);
    }
    assertEquals(window.update(movesOf(1), 400), 32);
    assertEquals(window.duePings(1_300, ["b"]), ["b", "s0"]);
  });

  it("otherwise pings only during transfers, less often once it knows a member, and forgets it afterwards", () => {
    const window = measured(80, 80, 80, 80);
    window.update(movesOf(1), 0);
    assertEquals([99, 100, 1_000].map((nowMs) => window.duePings(nowMs)), [
      [],
      ["s0"],
      ["b", "s0"],
    ]);
    window.update([], 1_000);
    assertEquals([window.duePings(12_000), window.update([], 12_000)], [[], 2]);
  });
});
