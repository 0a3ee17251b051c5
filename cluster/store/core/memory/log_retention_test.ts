// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { hasRoomForTransfers, retainedBytes, retainedChanges } from "./log_retention.ts";

const MIB = 2 ** 20;
const memory = ({ data = 0, log = 0, budget = Infinity, heap = Infinity }) => ({
  usage: { entryBytes: data * MIB, dataBytes: data * MIB, logBytes: log * MIB },
  maxBytes: budget * MIB,
  heapLimitBytes: heap * MIB,
});
const keptMiB = (sizes, hasDisk = true, lags = true) =>
  retainedBytes(memory(sizes), hasDisk, lags) / MIB;

describe("the retained log", () => {
  it("grows with the data only for a lagging replica on a disk", () => {
    const sizes = { data: 600 };
    assertEquals(
      [keptMiB(sizes), keptMiB(sizes, false), keptMiB(sizes, true, false)],
      [512, 64, 64],
    );
    assertEquals([1, 100].map((data) => keptMiB({ data })), [64, 100]);
  });

  it("takes what the data leaves of the budget, up to a quarter, and with a disk at least a tenth", () => {
    const kept = (hasDisk) =>
      [1, 80, 95, 140].map((data) => keptMiB({ data, budget: 100 }, hasDisk));
    assertEquals([kept(true), kept(false)], [[25, 20, 10, 10], [25, 20, 5, 0]]);
  });

  it("takes at most an eighth of the old generation, whatever the budget", () => {
    const kept = [128, 272, 4_288].map((heap) => keptMiB({ data: 9_000, budget: 9_000, heap }));
    assertEquals(kept, [4, 10, 512]);
  });

  it("serves transfers up to half the budget, and a quarter of the old generation", () => {
    const room = (limits) => [19, 20].map((log) => hasRoomForTransfers(memory({ log, ...limits })));
    assertEquals([room({ budget: 40 }), room({ heap: 272 })], [[true, false], [true, false]]);
  });

  it("has few changes while no replica lags", () => {
    const counts = [retainedChanges(64, false), retainedChanges(1_024, false)];
    assertEquals([...counts, retainedChanges(64, true)], [32, 4, Infinity]);
  });
});
