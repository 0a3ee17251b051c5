// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { sortMembers } from "./member.ts";
import { plan } from "./mod.ts";
import { sharesOf } from "./shares.ts";

/** One member for each letter, which is its zone. */
const membersOf = (zones, limits = {}) =>
  [...zones].map((zone, i) => ({ name: `${zone}${i}`, zone, maxReplicas: limits[zone] }));
const plannedFor = (zones, limits, replicas = 3) =>
  sharesOf(sortMembers("", membersOf(zones, limits)), 84, replicas, []).planned;
const zoneCount = (names) => new Set(names.map(([zone]) => zone)).size;
const currentOf = ({ replicas }) => replicas.map((replicas) => ({ replicas }));

describe("shares with maxReplicas", () => {
  it("fall to the limit, but not below the share by weight", () => {
    assertEquals(plannedFor("aaabbbc", { c: 84 }), [28, 28, 28, 28, 28, 28, 84]);
    assertEquals(plannedFor("aaabbbc", { c: 60 }), [32, 32, 32, 32, 32, 32, 60]);
    assertEquals(plannedFor("aaabbbc", { c: 0 }), Array(7).fill(36));
    assertEquals(plannedFor("aabbcc", { c: 0 }), Array(6).fill(42));
  });

  it("stay as they are in a small zone that has no limit", () => {
    assertEquals(plannedFor("aaaabc", { c: 48 }), [30, 30, 30, 30, 84, 48]);
  });

  it("require every zone unless a limit applies, also while a zone is down", () => {
    const members = membersOf("aabbc").map((one) => ({ ...one, live: one.zone !== "c" }));
    assertEquals(sharesOf(sortMembers("", members), 12, 3, [6, 6, 6, 6, 3]).split.min, [1, 1, 1]);
  });

  it("stay large enough for two zones", () => {
    assertEquals(plannedFor("aaaab", { b: 0 }), [42, 42, 42, 42, 84]);
    assertEquals(plannedFor("aaaaaabc", { b: 0, c: 0 }).slice(-3), [28, 42, 42]);
    assertEquals(plannedFor("aaaabc", { b: 0, c: 0 }, 2), [21, 21, 21, 21, 42, 42]);
  });

  it("cause no move while the limited member is down, even if it lacks replicas", () => {
    const input = { members: membersOf("aaabbbc", { c: 6 }), partitions: 12, replicas: 3 };
    const current = currentOf(plan(input));
    for (const maxReplicas of [6, 9]) {
      const members = input.members.with(6, { ...input.members[6], live: false, maxReplicas });
      const { moves, repairs } = plan({ ...input, members, current });
      assertEquals(moves.length + repairs.length, 0);
    }
  });

  it("are reached and kept from any earlier limits, with two zones at each step", async () => {
    const limits = fc.dictionary(fc.constantFrom(..."abcd"), fc.nat(12));
    const zones = fc.array(fc.constantFrom(..."aaabbcd"), { minLength: 2, maxLength: 10 });
    const sizes = fc.record({
      partitions: fc.constantFrom(5, 12),
      replicas: fc.constantFrom(2, 3, 3, 5),
    });
    await fc.assert(
      fc.property(zones, limits, limits, sizes, (zones, before, after, sizes) => {
        const members = sortMembers("", membersOf(zones, after));
        const current = currentOf(plan({ ...sizes, members: membersOf(zones, before) }));
        for (let steps = 0;; steps++) {
          assert(steps < 200, "the moves do not end");
          const { moves: [move], surplus: [extra] } = plan({ ...sizes, members, current });
          if (!move && !extra) break;
          const row = current[(extra ?? move).partition];
          row.replicas = extra
            ? row.replicas.filter((name) => name !== extra.member)
            : [...row.replicas, move.to];
          assert(zoneCount(row.replicas) >= Math.min(2, zoneCount(zones)), `${row.replicas}`);
        }
        const { planned } = sharesOf(members, sizes.partitions, sizes.replicas, []);
        for (const [i, { name }] of members.entries()) {
          const count = current.filter(({ replicas }) => replicas.includes(name)).length;
          assert(Math.abs(count - planned[i]) < 1, `${name} holds ${count} of ${planned[i]}`);
        }
      }),
      { seed: 1, numRuns: 150 },
    );
  });
});
