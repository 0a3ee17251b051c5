// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { cheapest, choices, isFair, limits } from "./_harness_brute.ts";
import { type PlacementMember, plan, type ReplicaSet } from "./mod.ts";

const SEED = 20261221;

const weights = fc.constantFrom(1, 1, 1, 2, 3, 0.5, 0);
const zones = fc.constantFrom(undefined, "a", "b", "c");
const clusters = (max: number) =>
  fc.array(fc.record({ zone: zones, weight: weights }), { minLength: 1, maxLength: max })
    .map((list) => list.map((member, i) => ({ name: `m${i}`, ...member })))
    .filter((members) => members.some(({ weight }) => weight > 0));

/** Small enough for exhaustive search, from an arbitrary current assignment. */
const cases = clusters(5).chain((members) =>
  fc.record({
    members: fc.constant<readonly PlacementMember[]>(members),
    replicas: fc.integer({ min: 1, max: 4 }),
    current: fc.array(
      fc.subarray(members.map(({ name }) => name))
        .chain((names) => fc.shuffledSubarray(names, { minLength: names.length }))
        .map((replicas): ReplicaSet => ({ replicas })),
      { minLength: 1, maxLength: 6 },
    ),
  })
);

describe("plan() against every possibility", () => {
  it("fair shares, distinct zones, and as few moves as there can be", async () => {
    await fc.assert(
      fc.property(cases, ({ members, replicas, current }) => {
        const partitions = current.length;
        const { replicaCount, shares, spreads } = limits(members, partitions, replicas);
        const result = plan({ members, partitions, replicas, current });
        const number = (name: string) => members.findIndex((member) => member.name === name);

        const loads = members.map(() => 0);
        for (const replicas of result.replicas) {
          const chosen = replicas.map(number);
          assertEquals(new Set(chosen).size, replicaCount);
          assert(spreads(chosen), "zones");
          for (const member of chosen) loads[member]!++;
        }
        for (const [member, load] of loads.entries()) {
          assert(isFair(load, shares[member]!), `m${member} holds ${load} of ${shares[member]}`);
        }

        const possible = choices(members.length, replicaCount).filter((chosen) =>
          spreads(chosen) && chosen.every((member) => members[member]!.weight !== 0)
        );
        // A move outweighs all else; then leaders stay before others.
        const cost = (partition: number, name: string): number => {
          const rank = current[partition]!.replicas.indexOf(name);
          return rank < 0 ? 100 : Math.min(rank, 1);
        };
        const sum = (prices: readonly number[]) => prices.reduce((a, b) => a + b, 0);
        const fewest = cheapest(
          current.map((_, partition) =>
            possible.map((loads) => ({
              loads,
              cost: sum(loads.map((member) => cost(partition, members[member]!.name))),
            }))
          ),
          shares,
        )!;
        const prices = result.replicas.map((names, i) => sum(names.map((name) => cost(i, name))));
        assertEquals(sum(prices), fewest);
        assertEquals(result.repairs.length + result.moves.length, Math.floor(fewest / 100));
      }),
      { seed: SEED, numRuns: 400 },
    );
  });

  it("balances leaders like replicas, with the fewest changes", async () => {
    await fc.assert(
      fc.property(cases, ({ members, replicas, current }) => {
        const partitions = current.length;
        const { replicaCount, shares } = limits(members, partitions, replicas);
        const result = plan({ members, partitions, replicas, current });
        const number = (name: string) => members.findIndex((member) => member.name === name);
        const leads = shares.map((share) => share / replicaCount);

        const loads = members.map(() => 0);
        for (const [leader] of result.replicas) loads[number(leader!)]!++;
        for (const [member, load] of loads.entries()) {
          assert(isFair(load, leads[member]!), `m${member} leads ${load} of ${leads[member]}`);
        }
        const cost = (partition: number, name: string): number =>
          current[partition]!.replicas[0] === name
            ? 0
            : current[partition]!.replicas.includes(name)
            ? 100
            : 101;
        const fewest = cheapest(
          result.replicas.map((replicas, partition) =>
            replicas.map((name) => ({ loads: [number(name)], cost: cost(partition, name) }))
          ),
          leads,
        );
        const changed = result.replicas.map(([leader], partition) => cost(partition, leader!));
        assertEquals(changed.reduce((a, b) => a + b, 0), fewest);
      }),
      { seed: SEED, numRuns: 400 },
    );
  });
});

describe("plan() on larger clusters", () => {
  it("1,000 topologies: as many zones as there can be, and fair shares", async () => {
    const sizes = fc.record({
      members: clusters(12),
      partitions: fc.constantFrom(1, 5, 16),
      replicas: fc.integer({ min: 1, max: 5 }),
    });
    await fc.assert(
      fc.property(sizes, ({ members, partitions, replicas }) => {
        const { replicaCount, shares, spreads } = limits(members, partitions, replicas);
        const able = members.filter(({ weight }) => weight > 0);
        const zones = new Set(able.map(({ name, zone }) => zone ?? name)).size;
        const loads = members.map(() => 0);
        for (const names of plan({ members, partitions, replicas }).replicas) {
          const chosen = names.map((name) => members.findIndex((member) => member.name === name));
          const used = new Set(chosen.map((i) => members[i]!.zone ?? members[i]!.name)).size;
          assertEquals([chosen.length, used], [replicaCount, Math.min(replicaCount, zones)]);
          assert(spreads(chosen));
          for (const member of chosen) loads[member]!++;
        }
        for (const [member, load] of loads.entries()) assert(isFair(load, shares[member]!));
      }),
      { seed: SEED, numRuns: 1_000 },
    );
  });

  it("keeps as many replicas as possible under any failures and drains", async () => {
    const names = Array.from({ length: 8 }, (_, i) => `m${i}`);
    const outages = fc.record({
      members: fc.subarray(names, { minLength: 1 }).chain((names) =>
        fc.tuple(...names.map((name) =>
          fc.record({
            name: fc.constant(name),
            zone: zones,
            weight: weights,
            live: fc.constantFrom(true, true, false),
          })
        ))
      ),
      replicas: fc.integer({ min: 2, max: 5 }),
      minReplicas: fc.integer({ min: 1, max: 2 }),
      current: fc.array(
        fc.record({
          replicas: fc.shuffledSubarray(names, { maxLength: 4 }),
          lagging: fc.shuffledSubarray(names, { maxLength: 1 }),
        }),
        { minLength: 1, maxLength: 16 },
      ),
    });
    await fc.assert(
      fc.property(outages, ({ members, replicas, minReplicas, current }) => {
        const input = { members, partitions: current.length, replicas, minReplicas, current };
        const result = plan(input);
        const known = new Map(members.map((member) => [member.name, member]));
        const lives = (name: string) => known.get(name)?.live === true;
        const able = members.filter(({ weight }) => weight > 0);
        for (const { to, sources } of [...result.repairs, ...result.moves]) {
          assert(lives(to) && known.get(to)!.weight > 0);
          assert(sources.every(lives));
        }
        for (const [partition, names] of result.replicas.entries()) {
          const before = current[partition]!;
          const here = [...before.replicas, ...before.lagging].filter((name) => known.has(name));
          assertEquals(new Set(names).size, names.length);
          const inSync = before.replicas.filter((name) => known.has(name));
          if (able.length === 0 || (inSync.length > 0 && !inSync.some(lives))) {
            assertEquals(new Set(names), new Set(here));
            continue;
          }
          const places = new Set([...able.map(({ name }) => name).filter(lives), ...here]);
          assertEquals(names.length, Math.min(replicas, able.length, places.size));
          const living = names.filter(lives).length;
          assert(living >= Math.min(minReplicas, able.filter(({ live }) => live).length));
          assert(living > 0 || inSync.length === 0);
          assert(living === 0 || lives(names[0]!));
        }
      }),
      { seed: SEED, numRuns: 500 },
    );
  });
});
