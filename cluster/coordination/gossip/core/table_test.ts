// @ts-nocheck: test code
import { assert, assertEquals, assertLessOrEqual } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { ANNOUNCEMENT } from "../../codec.ts";
import { encodeBitmap, isComplete, parseAnnouncement } from "./announcement.ts";
import { type EligibleMember, tableOf } from "./table.ts";

const SEED = 20261221;

const members = fc.array(
  fc.record({
    zone: fc.constantFrom(undefined, "a", "b"),
    weight: fc.constantFrom(1, 1, 2, 0.5),
    replicas: fc.integer({ min: 1, max: 4 }),
  }),
  { minLength: 1, maxLength: 9 },
).map((list) => list.map((one, i): EligibleMember => ({ name: `m${i}`, ...one })));

describe("the partition table without consensus", () => {
  it("depends on the members alone, not on their order", async () => {
    await fc.assert(
      fc.property(
        members.chain((all) =>
          fc.tuple(fc.constant(all), fc.shuffledSubarray(all, { minLength: all.length }))
        ),
        ([all, shuffled]) => {
          const table = tableOf(all, 16);
          assertEquals(tableOf(shuffled, 16), table);
          const copies = Math.min(all.length, Math.max(...all.map(({ replicas }) => replicas)));
          assert(table.every((row) => new Set(row).size === copies));
        },
      ),
      { seed: SEED, numRuns: 60 },
    );
  });

  it("is balanced, and keeps most replicas in place when a member joins", () => {
    const named = (count: number) =>
      Array.from({ length: count }, (_, i) => ({
        name: `m${i}`,
        zone: undefined,
        weight: 1,
        replicas: 3,
      }));
    for (let count = 3; count <= 10; count++) {
      const [before, after] = [tableOf(named(count), 64), tableOf(named(count + 1), 64)];
      const loads = named(count + 1).map(({ name }) =>
        after.filter((row) => row.includes(name)).length
      );
      assertLessOrEqual(Math.max(...loads) - Math.min(...loads), 1);
      const moved = after.flatMap((row, i) => row.filter((name) => !before[i]!.includes(name)));
      // The new member's share must move; stateless placement may cost twice that.
      assertLessOrEqual(moved.length, 2 * 64 * 3 / (count + 1), `${count} members`);
    }
  });
});

describe("an announcement", () => {
  const announcement = {
    addr: "10.0.0.1:7946",
    weight: 1,
    services: {},
    metadata: { gpu: "yes" },
    replicas: 3,
    minReplicas: 2,
    hasAppData: true,
    durable: false,
    partitions: 10,
    hash: "xxh64",
    leaving: false,
    completeReplicas: encodeBitmap(new Set([0, 5, 9]), 10),
  };

  it("round-trips, including its complete partitions", () => {
    const read = parseAnnouncement(
      JSON.stringify({ ...ANNOUNCEMENT.encode(announcement), session: "not theirs to say" }),
    )!;
    assertEquals(read, announcement);
    assertEquals([...Array(12).keys()].filter((id) => isComplete(read, id)), [0, 5, 9]);
  });

  it("is ignored if malformed", () => {
    const wrong = [undefined, "", "{", "null", "[]", "1"];
    const fields = [["weight", -1], ["weight", "1"], ["weight", 1e9], ["replicas", 0]] as const;
    const more = [["services", null], ["metadata", { a: 1 }], ["partitions", 1e9]] as const;
    const changed = [...fields, ...more, ["whole", 1], ["zone", 1], ["copies", 1]].map(
      ([name, value]) =>
        JSON.stringify({ ...ANNOUNCEMENT.encode(announcement), [name as string]: value }),
    );
    for (const text of [...wrong, ...changed]) {
      assertEquals(parseAnnouncement(text), undefined, text);
    }
  });
});
