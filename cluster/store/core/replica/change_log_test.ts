// @ts-nocheck: test code
import { assertEquals, assertNotStrictEquals, assertStrictEquals } from "@std/assert";
import { describe, it } from "node:test";
import { KEEP_VALUE } from "../change.ts";
import { ChangeLog } from "./change_log.ts";
import { Usage } from "../memory/usage.ts";

const changeOf = (position, count, text = "v") => ({
  position,
  epoch: position,
  timeMs: 5,
  writes: Array.from(
    { length: count },
    (_, i) => [[`\ud800\0${i}`, text], [`${i}`, null], [`${i}`, KEEP_VALUE, 0.5]][i % 3],
  ),
  request: undefined,
  result: "result",
});

describe("a change log", () => {
  it("retains no object for each of many small committed writes, and returns equal changes", () => {
    const usage = new Usage(), log = new ChangeLog(usage);
    const changes = [
      changeOf(1, 300),
      changeOf(2, 3),
      changeOf(3, 300, "v".repeat(2_000)),
      changeOf(4, 300),
      changeOf(5, 300),
    ];
    for (const change of changes) log.put(change);
    for (let i = 0; i < 4; i++) {
      assertStrictEquals(log.commitNext(), changes[i]);
      log.trim(Infinity, Infinity, Infinity);
    }
    for (const i of [0, 3]) assertNotStrictEquals(log.at(i + 1).writes, changes[i].writes);
    for (const i of [1, 2, 4]) assertStrictEquals(log.at(i + 1), changes[i]);
    assertEquals([log.after(0, Infinity), log.at(4), log.epochAt(4)], [changes, changes[3], 4]);

    log.reset({ position: 0, epoch: 0 });
    assertEquals(usage.logBytes, 0);
    log.put(changes[0]);
    log.commitNext();
    log.trim(Infinity, Infinity, Infinity);
    assertNotStrictEquals(log.at(1).writes, changes[0].writes);
  });
});
