// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import { CronPattern } from "croner";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { Cluster } from "../../../mod.ts";
import { normalizeCron } from "../core/cron_syntax.ts";
import { scheduleOf } from "../engine/cron.ts";
import { once } from "../mod.ts";

const declare = (cron: string, options = {}) =>
  once(new Cluster({ advertiseAddr: "127.0.0.1:1" }), "x", cron, () => {}, options);

function valuesOf(cron: string, options = {}) {
  try {
    const { second, minute, hour, day, month, dayOfWeek } = new CronPattern(cron, "UTC", options);
    return JSON.stringify([second, minute, hour, day, month, dayOfWeek]);
  } catch {
    return undefined;
  }
}

describe("cron expressions", () => {
  for (
    const [written, meant] of [
      ["0/5 * * * *", "*/5 * * * *"],
      ["5/20 /12 1/10 feb/6 *", "5,25,45 0,12 1,11,21,31 2,8 *"],
      ["0 0 0/8 * * ?", "0 0,8,16 * * *"],
      ["0 9 * January,Sept monday-THURS", "0 9 * 1,9 1-4"],
      ["0 9 * * Saturday-Sunday", "0 9 * * 0,6"],
      ["0 22-1 * nov-feb fri-mon", "0 22,23,0,1 * 11,12,1,2 5,6,0,1"],
      ['"0, 30 9\u201310 * * Friday#2"\n', "0,30 9,10 * * 5#2"],
    ] as const
  ) {
    it(`reads ${written.trim()} as ${meant}`, () => {
      declare(written);
      assertEquals(valuesOf(normalizeCron(written)), valuesOf(meant));
    });
  }

  it("keeps strict expressions unchanged, and agrees with croner's lenient mode", async () => {
    const value = fc.oneof(
      fc.nat(6),
      fc.nat(32),
      fc.constantFrom("sun", "fri", "friL", "jul", "L", "*", ""),
    );
    const item = fc.tuple(value, fc.constantFrom("-", "/", ",", "#"), value);
    const law = fc.property(item, fc.nat(5), (parts, index) => {
      const cron = Array(6).fill("*").with(index, parts.join("")).join("  ");
      const normalized = normalizeCron(cron);
      if (valuesOf(cron)) assertEquals(normalized, cron);
      const lenient = valuesOf(cron, { sloppyRanges: true });
      if (lenient && valuesOf(normalized)) assertEquals(valuesOf(normalized), lenient);
    });
    await fc.assert(law, { seed: 1, numRuns: 1_000 });
  });

  it("rejects ambiguous input and names the cause", () => {
    for (const cron of ["0 12 * * ? *", "0 8 ? * 2 *", "0 8 1 * * 2031", "cron(0 12 * * ? *)"]) {
      assertThrows(() => declare(cron), TypeError, "AWS");
    }
    assertThrows(() => declare("CRON_TZ=UTC 0 8 * * *"), TypeError, "'timeZone'");
    assertThrows(() => declare("0 8 * * monkey"), TypeError, "'cron'");
    for (const timeZone of ["BST", "ist", "CST"]) {
      assertThrows(() => declare("@daily", { timeZone }), TypeError, "ambiguous");
    }
    for (const timeZone of ["GMT", "CET", "Japan"]) declare("@daily", { timeZone });
    for (const timeoutMs of [0, NaN, "5s"]) {
      assertThrows(() => declare("@daily", { timeoutMs }), RangeError, "'timeoutMs'");
    }
  });

  for (
    const [cron, day, times] of [
      ["30 2,14 * * *", "2030-10-27", "00:30 13:30"],
      ["15,45 2-3 * * *", "2030-10-27", "00:15 00:45 02:15"],
      ["0 30 2-14/12 * * *", "2030-10-27", "00:30 13:30"],
      ["*/30 * * * *", "2030-10-27", "00:30 01:00 01:30 02:00"],
      ["30 0-23 * * *", "2030-10-27", "00:30 01:30 02:30"],
      ["30 2,14 * * *", "2030-03-31", "01:00 12:30"],
    ] as const
  ) {
    it(`${cron} in Berlin runs at ${times} UTC on ${day}`, () => {
      const next = scheduleOf({ cron, timeZone: "Europe/Berlin", missed: "latest", retry: false });
      let ms = Date.parse(day);
      const seen = times.split(" ").map(() => new Date(ms = next(ms)).toJSON().slice(11, 16));
      assertEquals(seen.join(" "), times);
    });
  }
});
