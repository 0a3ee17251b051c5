// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { violationsOf } from "./checks.ts";

const job = (name, result = "a") => ({ name, result, failedReason: "why" });
const event = (id) => ({ type: "event", id, event: "added", jobId: id });
const ran = { type: "ran", name: "1" }, completed = { type: "completed", name: "1", result: "a" };

function check(reports, jobs = [job("1")], end = undefined) {
  const events = ["1", "2", "3"].map(event);
  return violationsOf([{ name: "a", reports, end }], { jobs, events }, false);
}

describe("the checks of bullmq:failures", () => {
  it("accept an unacknowledged add that is absent, and a run that a crash ended", () => {
    const reports = [{ type: "adding", names: ["2", "2.0"] }, ran, ran, completed, event("2")];
    assertEquals(check(reports, undefined, "SIGKILL"), []);
  });

  for (
    const [violation, ...args] of [
      ["2 was lost", [{ type: "added", names: ["2"] }]],
      ["1 exists in part", [{ type: "adding", names: ["1", "1.0"] }]],
      ["1 was added 2 times", [], [job("1"), job("1")]],
      ["1 did not complete: why", [], [job("1", null)]],
      ["1 ran again without a crash", [ran, ran]],
      ["1 was completed twice", [completed, completed]],
      ["1 lacks its acknowledged result", [completed], [job("1", "b")]],
      ["a got an error: no", [{ type: "error", isOutage: true, message: "no" }]],
      ["a got the uncommitted event 4", [event("4")]],
      ["a got 3 out of sequence", [event("1"), event("3")]],
    ]
  ) {
    it(`report that ${violation}`, () => assertEquals(check(...args), [violation]));
  }
});
