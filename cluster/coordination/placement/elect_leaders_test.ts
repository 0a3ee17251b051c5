// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { electLeaders, type PartitionId, plan } from "./mod.ts";

const SEED = 20261221;
const NAMES = ["a", "b", "c", "d"];

const elections = fc.record({
  weights: fc.array(fc.constantFrom(1, 1, 2, 0.5), { minLength: 4, maxLength: 4 }),
  live: fc.array(fc.boolean(), { minLength: 4, maxLength: 4 }),
  current: fc.array(
    fc.shuffledSubarray(NAMES, { maxLength: 3 }).map((replicas) => ({ replicas })),
    { maxLength: 9 },
  ),
});

/** How uneven leaderships are: the sum of what each costs, where a member's next one costs more than the last. */
function unevenness(leads: readonly number[], weights: readonly number[]): number {
  return leads.reduce((sum, count, i) => sum + count * (count + 1) / weights[i]!, 0);
}

describe("electLeaders()", () => {
  it("is as balanced as any choice among live replicas, and keeps live leaders", async () => {
    await fc.assert(
      fc.property(elections, ({ weights, live, current }) => {
        const members = NAMES.map((name, i) => ({ name, weight: weights[i]!, live: live[i]! }));
        const number = (name: string) => NAMES.indexOf(name);
        const chosen = electLeaders({ members, current });

        const kept = NAMES.map(() => 0);
        const open: number[][] = [];
        for (const { replicas } of current) {
          const able = replicas.map(number).filter((member) => live[member]);
          if (able.length > 0 && live[number(replicas[0]!)]) kept[able[0]!]!++;
          else if (able.length > 0) open.push(able);
        }
        assertEquals(chosen.length, open.length);
        const leads = [...kept];
        for (const { partition, leader } of chosen) {
          assert(live[number(leader)] && current[partition]!.replicas.includes(leader));
          assert(!live[number(current[partition]!.replicas[0]!)]);
          leads[number(leader)]!++;
        }
        let states = [kept];
        for (const able of open) {
          states = states.flatMap((state) =>
            able.map((member) => state.map((count, i) => count + (i === member ? 1 : 0)))
          );
        }
        const best = Math.min(...states.map((state) => unevenness(state, weights)));
        assert(Math.abs(unevenness(leads, weights) - best) < 1e-9);
      }),
      { seed: SEED, numRuns: 500 },
    );
  });

  it("after a crash all others take over alike", () => {
    const members = Array.from({ length: 10 }, (_, i) => ({ name: `m${i}`, live: i !== 3 }));
    const { replicas } = plan({
      members: members.map(({ name }) => ({ name })),
      partitions: 256,
      replicas: 3,
    });
    const leads = new Map<string, number>();
    const count = (name: string) => leads.set(name, (leads.get(name) ?? 0) + 1);
    for (const [leader] of replicas) if (leader !== "m3") count(leader!);
    for (
      const { leader } of electLeaders({
        members,
        current: replicas.map((replicas) => ({ replicas })),
      })
    ) count(leader);
    assertEquals(new Set(leads.values()), new Set([28, 29]));
  });

  it("elects for the given partitions, with draining members as the last resort", () => {
    const members = [{ name: "a", weight: 0 }, { name: "b" }, { name: "c", live: false }];
    const current = [{ replicas: ["b", "a"] }, { replicas: ["a", "c"] }, { replicas: ["b"] }];
    const partitions = [0, 1] as PartitionId[];
    assertEquals(
      electLeaders({ members, current, partitions }).map(({ leader }) => leader),
      ["b", "a"],
    );
  });
});
