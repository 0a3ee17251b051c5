// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import {
  checkCounters,
  checkLocks,
  checkMessages,
  checkTasks,
  registerOperations,
} from "./checkers.ts";

/** Rows are `[op, startMs, endMs, result, outcome]`. Values count from 1. */
const history = (rows, events = []) => ({
  calls: rows.map(([op, startMs, endMs, result, outcome = "ok"], at) => ({
    op,
    key: "k",
    value: at + 1,
    startMs,
    endMs,
    result,
    outcome,
  })),
  events,
});

describe("the network check's safety checkers", () => {
  it("gives Porcupine an unknown write only if it was read, and never a rejected one", () => {
    const operations = registerOperations(history([
      ["set", 0, 1, undefined, "unknown"],
      ["cas", 0, 1, undefined, "unknown"],
      ["set", 0, 1, undefined, "not-done"],
      ["get", 2, 3, 2],
      ["get", 4, 5, 3],
      ["increment", 4, 5, 1],
    ]));
    assertEquals(
      operations.map(({ value, result, startUs, endUs }) => [value, result, startUs, endUs]),
      [[2, 2, 0, Number.MAX_SAFE_INTEGER], [4, 2, 2_000, 3_000], [5, 3, 4_000, 5_000]],
    );
  });

  for (const op of ["increment", "object"]) {
    it(`finds lost, repeated, reordered and rejected additions by ${op}`, () => {
      const count = (...rows) =>
        checkCounters(history(rows.map((row) => [op, ...row]))).violations.length;
      const failed = (outcome) => [0, 1, undefined, outcome];
      assertEquals(count([0, 3, 2], [1, 2, 1], [4, 5, 3]), 0);
      assertEquals(count(failed("unknown"), [2, 3, 2]), 0);
      assertEquals(count(failed("not-done"), [2, 3, 2]), 1);
      assertEquals(count([0, 1, 1], [2, 3, 1]), 2);
      assertEquals(count([0, 1, 1], [2, 3, 3]), 1);
      assertEquals(count(failed("unknown"), [0, 1, 2], [2, 3, 1]), 1);
      assertEquals(count([0, 1, undefined]), 1);
    });
  }

  it("finds overlapping holders and repeated tokens, unless the holder was aborted or paused", () => {
    const before = (first) =>
      checkLocks(history([
        ["lock", 0, 1, { token: 2, fromMs: 30, toMs: 60 }],
        ["lock", 0, 1, { token: 1, fromMs: 0, toMs: 30, ...first }],
      ])).violations;
    for (const first of [{}, { toMs: 31, aborted: true }, { toMs: 5_000 }]) {
      assertEquals(before(first), []);
    }
    assertEquals(before({ toMs: 31 }), ["k had two holders in call 1"]);
    assertEquals(before({ token: 2 }), ["the token of k did not grow in call 1"]);
  });

  it("finds lost tasks and rejected ones that ran", () => {
    const rows = ["task", "clientTask"].flatMap((op) =>
      ["ok", "unknown", "not-done"].map((outcome) => [op, 0, 1, undefined, outcome])
    );
    assertEquals(checkTasks(history(rows, [1, 1, 2, 3].map((value) => ({ type: "ran", value })))), {
      checked: 3,
      violations: ["task 3 was rejected but ran", "task 4 never ran"],
    });
  });

  it("finds repeated and reordered messages, and unreported gaps", () => {
    const gap = { type: "gap", pid: 1 };
    const message = (sequence) => ({ type: "message", pid: 1, publisherPid: 9, sequence });
    const count = (events) =>
      checkMessages(history([], events.map((one) => one.type ? one : message(one)))).violations
        .length;
    assertEquals([[4, 5, gap, 9], [4, { ...message(1), publisherPid: 8 }, 5]].map(count), [0, 0]);
    for (
      const events of [[1, 3], [gap, 1, 3], [1, { ...gap, pid: 2 }, 3], [1, gap, 1], [2, gap, 1]]
    ) {
      assertEquals(count(events), 1, JSON.stringify(events));
    }
  });
});
