// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { it } from "node:test";
import { Timetable } from "./timetable.ts";

it("a timetable yields each due name once, at its latest time and in order", () => {
  const times = new Timetable();
  for (const [name, dueMs] of [["a", 1], ["b", 3], ["c", 2], ["a", 4], ["d", 0]]) {
    times.set(name, dueMs);
  }
  times.delete("d");
  assertEquals(times.takeDue(3).map(({ name }) => name), ["c", "b"]);
  assertEquals([times.deadline, times.get("a"), times.get("b")], [4, 4, undefined]);
});
