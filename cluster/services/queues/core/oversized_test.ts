// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { abortedResultOf, smallerReports } from "./oversized.ts";

const smaller = (reports, hasThrown) => smallerReports({ type: "report", reports }, hasThrown);

describe("a queue's command that is too large", () => {
  it("has a result that says that it changed nothing", () => {
    const commands = [{ type: "claim" }, { type: "expire" }, { type: "addBatch", names: ["a"] }];
    assertEquals(commands.map((one) => abortedResultOf(one, false)), [[[], [0, 0]], false, [
      "full",
    ]]);
  });

  it("repeats a report once with a shorter text, and a release never", () => {
    for (const outcome of ["done", "failed"]) {
      const shorter = smaller([["task", 1, outcome, "long"]]);
      assertEquals([shorter.map((one) => one[2]), smaller(shorter)], [[outcome], []]);
      const thrown = smaller([["task", 1, outcome, "long"]], true);
      assertEquals([smaller(shorter, true), smaller(thrown), smaller(thrown, true)], [[], [], []]);
    }
    assertEquals(smaller([["task", 1, "released"]]), []);
  });
});
