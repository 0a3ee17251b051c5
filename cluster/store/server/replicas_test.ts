// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Replicas } from "./replicas.ts";

const MIB = 2 ** 20;

describe("a member's replicas", () => {
  for (
    const [hasDisk, entriesMiB, budgetMiB, keptMiB, heapMiB = Infinity] of [
      [false, 100, Infinity, 64],
      [true, 1, Infinity, 64],
      [true, 100, Infinity, 100],
      [true, 600, Infinity, 512],
      [true, 85, 100, 15],
      [true, 100, 100, 10],
      [true, 90, 600, 10, 272],
    ]
  ) {
    it(`retain ${keptMiB} MiB of changes beside ${entriesMiB} of ${budgetMiB} MiB, ${hasDisk ? "with" : "without"} persistence`, () => {
      const replicas = new Replicas();
      replicas.apply(["make", 0, "a#1", 1, true]);
      Object.assign(replicas, { maxBytes: budgetMiB * MIB, journal: hasDisk ? {} : undefined });
      replicas.heapLimitBytes = heapMiB * MIB;
      replicas.usage.entryBytes = entriesMiB * MIB;
      const { replica } = replicas.get(0);
      const result = "x".repeat(MIB - 200);
      for (let position = 1; position <= 600; position++) {
        replica.put({ position, epoch: 1, timeMs: 0, writes: [], result });
      }
      replica.commit(600);
      replicas.trimLog({ replica, hasLaggingPeer: true });
      assertEquals(
        [replica.log.reaches(600 - keptMiB), replica.log.reaches(599 - keptMiB)],
        [true, false],
      );
    });
  }

  it("are restored from a snapshot with expiry, ids and uncommitted changes, and count no memory once dropped", () => {
    const [replicas, restored] = [new Replicas(), new Replicas()];
    replicas.apply(["make", 0, "a#1", 1, true]);
    replicas.apply([0, ["change", [
      1,
      1,
      0,
      [["s\0a", "1", 99], ['\0["g"]\0x', "1"]],
      ['["id"]', 1, 1],
      "true",
    ]]]);
    replicas.apply([0, ["change", [2, 1, 0, [["s\0b", "2"]], null]]]);
    replicas.apply([0, ["done", 1]]);
    for (const record of replicas.snapshot()) restored.apply(JSON.parse(JSON.stringify(record)));
    const { log, entries, deduplication } = restored.get(0).replica;
    assertEquals(
      [
        log.at(2).writes,
        entries.get("s\0a").expiresAtMs,
        deduplication.lookup(['["id"]', 1, 1], 0),
        restored.usage.dataBytes,
      ],
      [[["s\0b", "2"]], 99, { result: "true" }, replicas.usage.dataBytes],
    );
    restored.apply(["drop", 0]);
    assertEquals([
      restored.usage.dataBytes,
      restored.usage.logBytes,
      restored.usage.uncommittedBytes,
    ], [
      0,
      0,
      0,
    ]);
  });
});
