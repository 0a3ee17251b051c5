// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { newReplica, TestLeader } from "../_harness.ts";
import { END_CURSOR } from "../replica/entries.ts";
import { PAGE_BYTES } from "../leader/evaluate.ts";
import { CLAIMS } from "../keys.ts";
import { operation } from "../operation.ts";
import { Prefix } from "./prefix.ts";
import { encodePartitions, survey } from "./survey.ts";
import { Usage } from "../memory/usage.ts";

const NOW_MS = 100;

function leaderWith(committed, uncommitted = []) {
  const leader = new TestLeader(newReplica(), { inSync: ["a"], minInSync: 1 }, NOW_MS);
  leader.core.tail.append(committed, NOW_MS);
  leader.step({ type: "flush" });
  leader.core.tail.append(uncommitted, NOW_MS);
  return leader;
}

const run = (leaders, prefix, isForClear = false, partitions = [...leaders.keys()]) =>
  survey({
    prefix: new Prefix(prefix),
    prefixTable: new Usage().prefixTable,
    partitions: encodePartitions(partitions),
    isForClear,
    find: (partition) => leaders[partition]?.core?.tail.replica ?? leaders[partition],
    expiryMs: NOW_MS,
  });
const fromStart = (...partitions) => partitions.map((partition) => ({ partition, cursor: 0 }));

describe("a survey", () => {
  it("is bounded, and with the scans from its cursors lists each key once", async () => {
    const name = fc.string({ unit: fc.constantFrom(..."a:é日"), maxLength: 5 });
    const length = fc.nat(99).map((n) => n === 0 ? 300_000 : n < 20 ? 20_000 : 1);
    const table = fc.uniqueArray(fc.tuple(name, length), {
      selector: ([key]) => key,
      maxLength: 60,
      size: "max",
    });
    await fc.assert(
      fc.property(fc.array(table, { maxLength: 4 }), name, (tables, start) => {
        const prefix = `s\0${start.slice(0, 2)}`;
        const writes = tables.map((table) =>
          table.map(([key, length]) => [`s\0${key}`, "x".repeat(length)])
        );
        const expected = writes.flat().map(([key]) => key).filter((key) => key.startsWith(prefix));
        const leaders = writes.map((one) => leaderWith(one));
        for (const _ of ["builds the indexes", "uses them"]) {
          const { entries, remaining } = run(leaders, prefix);
          assert(entries.reduce((sum, [, text]) => sum + text.length, 0) <= 2 * PAGE_BYTES);
          for (let { partition, cursor } of remaining) {
            while (cursor < END_CURSOR) {
              const [page] = leaders[partition].request(operation("scan", prefix, null, cursor));
              entries.push(...page.entries);
              cursor = page.cursor;
            }
          }
          assertEquals(entries.map(([key]) => key).sort(), expected.sort());
        }
      }),
      { seed: 1, numRuns: 60 },
    );
  });

  it("leaves the partitions with an expired match, and those that it cannot serve", () => {
    const [expired, live] = [NOW_MS, NOW_MS + 1].map((ms) => leaderWith([["s\0a", "1", ms]]));
    assertEquals(run([expired, live, "empty", undefined, leaderWith([])], "s\0a"), {
      type: "survey",
      entries: [["s\0a", "1"]],
      remaining: fromStart(0, 3),
    });
  });

  it("leaves to a clear the partitions with a key or a claim, committed or not", () => {
    const leaders = ["s\0a1", `${CLAIMS}s\0a1`, "s\0b", `${CLAIMS}s\0b`].flatMap((
      key,
    ) => [leaderWith([[key, "1"]]), leaderWith([], [[key, "1"]])]);
    assertEquals(run(leaders, "s\0a", true), {
      type: "survey",
      entries: [],
      remaining: fromStart(0, 1, 2, 3),
    });
    assertEquals(run(leaders, "s\0a").remaining, []);
  });

  it("visits one page in all of the tables that it must scan", () => {
    const writes = Array.from({ length: 100 }, (_, i) => [`s\0b${i}`, "x".repeat(800)]);
    const leaders = [0, 1, 2].map(() => leaderWith(writes));
    assertEquals(
      run(leaders, "s\0a").remaining.map(({ partition, cursor }) => [partition, cursor > 0]),
      [[1, true], [2, false]],
    );
    assertEquals(run(leaders, "s\0a", true).remaining, fromStart(1, 2));
  });

  it("leaves whatever unknown partitions a request names", async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(0xffff)), (partitions) => {
        assertEquals(run([], "s\0", false, partitions).remaining, fromStart(...partitions));
      }),
      { seed: 1 },
    );
  });
});
