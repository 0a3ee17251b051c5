// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { type Contents, type UpgradeEvent, violationsOf } from "./history.ts";

const lock = (fromMs: number, token: string): UpgradeEvent => ({
  type: "lock",
  held: { fromMs, toMs: fromMs + 10, token },
});
const EVENTS: UpgradeEvent[] = [
  { type: "count" },
  { type: "count", error: { message: "", outcome: "unknown" } },
  { type: "count", error: { message: "", outcome: "not-done" } },
  { type: "call", key: "a" },
  { type: "call", key: "b", error: { message: "" } },
  { type: "add", key: "a" },
  { type: "task", key: "a" },
  { type: "job", key: "1" },
  lock(10, "10"),
  lock(0, "9"),
];
const CONTENTS: Contents = { lost: [], items: ["a"], count: 1 };

describe("violationsOf()", () => {
  it("accepts either result of a call with an unknown outcome", () => {
    assertEquals(violationsOf(EVENTS, CONTENTS), []);
    assertEquals(violationsOf(EVENTS, { lost: [], items: ["a", "b"], count: 2 }), []);
  });

  const faults: Record<string, [Partial<Contents>, ...UpgradeEvent[]]> = {
    "lost writes": [{ lost: ["a"] }],
    "lost increments": [{ count: 0 }],
    "repeated increments": [{ count: 3 }],
    "lost object calls": [{ items: ["b"] }],
    "repeated object calls": [{ items: ["a", "a"] }],
    "lost tasks": [{}, { type: "add", key: "b" }],
    "repeated job runs": [{}, { type: "job", key: "1" }],
    "overlapping locks": [{}, lock(19, "11")],
    "tokens that did not grow": [{}, lock(20, "10")],
    "lost partitions": [{}, { type: "partitionLost" }],
  };
  for (const [name, [contents, ...more]] of Object.entries(faults)) {
    it(`reports ${name}`, () => {
      assertEquals(violationsOf([...EVENTS, ...more], { ...CONTENTS, ...contents }), [
        `${name}: 1`,
      ]);
    });
  }
});
