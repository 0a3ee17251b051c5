// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { parseSchedule } from "./schedule.ts";
import { NAMED, randomSchedule, SAMPLE } from "./schedules.ts";

describe("network schedules", () => {
  it("parses steps, and lets later options override earlier ones", () => {
    const { setup, steps } = parseSchedule("--rate 5 --dir cut ab *;heal ; settle 2.5; --rate 7");
    assertEquals([setup.rate, setup.dir], ["7", true]);
    assertEquals(steps, [["cut", "ab", "*"], ["heal"], ["settle", "2.5"]]);
  });

  it("rejects malformed steps and options", () => {
    for (
      const text of [
        "toString",
        "cut",
        "cut Q",
        "heal a",
        "settle x",
        "add go",
        "--rate 0",
        "--tls --members bun+",
      ]
    ) {
      assertThrows(() => parseSchedule(text), TypeError, undefined, text);
    }
  });

  it("has well-formed named schedules, and one random schedule for each seed", () => {
    const generate = () => Array.from({ length: 200 }, (_, seed) => randomSchedule(seed));
    assertEquals(new Set([...generate(), ...generate()]).size, 200);
    for (const text of [...generate(), ...Object.values({ ...NAMED, ...SAMPLE })]) {
      parseSchedule(text);
    }
  });
});
