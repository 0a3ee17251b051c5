// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import process from "node:process";
import { describe, it } from "node:test";
import { collectGarbage } from "../../../../tests/support/garbage.ts";
import { scheduleOf } from "./cron.ts";

function heapBytes() {
  collectGarbage();
  if ("Bun" in globalThis) return process.getBuiltinModule("bun:jsc").heapSize();
  return process.memoryUsage().heapUsed;
}

describe("a parsed schedule", () => {
  it("takes less than 10 kB of heap, and keeps its own years", () => {
    const parse = (i) =>
      scheduleOf({ cron: `0 ${i % 60} 3 * * * ${["", "2040", "2050"][i % 3]}`, timeZone: "UTC" });
    const before = heapBytes();
    const schedules = Array.from({ length: 600 }, (_, i) => parse(i));
    const bytes = (heapBytes() - before) / schedules.length;
    assert(bytes < 10_000, `${bytes} bytes`);
    assertEquals(schedules.slice(-3).map((next) => new Date(next(0)).getUTCFullYear()), [
      1970,
      2040,
      2050,
    ]);
  });
});
