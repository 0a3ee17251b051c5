// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { it } from "node:test";
import { overallHealth } from "./reading.ts";

it("a member that does not answer uses up failure tolerance before its lease has expired", () => {
  const own = { status: "healthy", ready: true, reasons: [], failureTolerance: 1 };
  const silent = (state) => ({ name: "b", answers: false, state });
  const tolerance = (...members) => overallHealth(own, members).failureTolerance;
  assertEquals(tolerance({ name: "b", answers: true, state: "up" }), 1);
  assertEquals(tolerance(silent("down")), 1);
  assertEquals([tolerance(silent("up")), tolerance(silent("up"), silent("up"))], [0, 0]);
});
