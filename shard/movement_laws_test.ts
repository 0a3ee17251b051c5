// @ts-nocheck: test code
import {
  assert,
  assertEquals,
  assertGreater,
  assertLess,
  assertLessOrEqual,
  assertStringIncludes,
} from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { type Algorithm, jump, maglev, multiprobe, rendezvous, ring } from "./mod.ts";

const SEED = 20260104;
const KEYS = Array.from({ length: 400 }, (_, i) => `key:${i}`);

const clusters = fc.uniqueArray(fc.stringMatching(/^[a-z]{1,3}$/), { minLength: 2, maxLength: 14 });

describe("minimal movement", () => {
  it("jump() moves minimally from ten to eleven nodes in natural order, and warns otherwise", () => {
    const ten = Array.from({ length: 10 }, (_, i) => `app-${i}`);
    const moved = (algorithm: Algorithm) => {
      const before = algorithm.place(ten);
      const after = before.with("app-10");
      const changed = KEYS.filter((key) => before.owners(key, 1)[0] !== after.owners(key, 1)[0]);
      return { share: changed.length / KEYS.length, warnings: [before.warning, after.warning] };
    };
    const natural = moved(jump({ order: "natural" }));
    assertLess(natural.share, 0.15);
    assertEquals(natural.warnings, [undefined, undefined]);
    const bytewise = moved(jump());
    assertGreater(bytewise.share, 0.7);
    assertEquals(bytewise.warnings[0], undefined);
    assertStringIncludes(bytewise.warnings[1]!, "app-10 comes before app-2");
    assertEquals(jump().place(["app-09", "app-10", "b"]).warning, undefined);
  });

  it("jump() places ten numbered nodes alike in both orders", () => {
    const ten = Array.from({ length: 10 }, (_, i) => `app-${i}`);
    const [bytewise, natural] = [jump().place(ten), jump({ order: "natural" }).place(ten)];
    for (const key of KEYS) assertEquals(natural.owners(key, 3), bytewise.owners(key, 3));
  });

  for (const algorithm of [ring({ tokens: 64 }), rendezvous()]) {
    it(`${algorithm.name}() moves keys only to an added node or from a removed one`, async () => {
      await fc.assert(
        fc.property(clusters, (nodes) => {
          const [changed] = nodes;
          const full = algorithm.place(nodes);
          const less = full.without(changed!);
          for (const key of KEYS) {
            for (const count of [1, Math.min(3, less.nodes.length)]) {
              const among = full.owners(key, count);
              const without = less.owners(key, count);
              assertEquals(
                among.filter((node) => !without.includes(node)),
                among.includes(changed!) ? [changed!] : [],
              );
            }
          }
        }),
        { seed: SEED, numRuns: 20 },
      );
    });

    it(`${algorithm.name}() promotes the next owner when a node of any rank is removed`, async () => {
      await fc.assert(
        fc.property(clusters, (nodes) => {
          const full = algorithm.place(nodes);
          for (const node of full.nodes) {
            const less = full.without(node);
            for (const key of KEYS.slice(0, 40)) {
              assertEquals(
                less.owners(key, nodes.length - 1),
                full.owners(key, nodes.length).filter((owner) => owner !== node),
              );
            }
          }
        }),
        { seed: SEED, numRuns: 15 },
      );
    });
  }

  it("multiprobe() a key moves only to a node that joins", async () => {
    await fc.assert(
      fc.property(clusters, (nodes) => {
        const [changed] = nodes;
        const full = multiprobe().place(nodes);
        const less = full.without(changed!);
        let strays = 0;
        for (const key of KEYS) {
          const [is] = full.owners(key, 1);
          if (is !== changed && is !== less.owners(key, 1)[0]) strays++;
        }
        // As in ckit, distances do not wrap, so a few keys near the ends of the key space may
        // differ.
        assertLessOrEqual(strays, KEYS.length * 0.02);
      }),
      { seed: SEED, numRuns: 40 },
    );
  });

  it("jump() moves keys only to a node that is added last in order", () => {
    const nodes = Array.from({ length: 30 }, (_, i) => `shard-${String(i).padStart(2, "0")}`);
    for (let size = 1; size < nodes.length; size++) {
      const before = jump().place(nodes.slice(0, size));
      const after = jump().place(nodes.slice(0, size + 1));
      for (const key of KEYS) {
        const [was] = before.owners(key, 1);
        const [is] = after.owners(key, 1);
        assert(is === was || is === nodes[size], key);
      }
    }
  });

  it("maglev() moves few keys between nodes that stay", () => {
    const nodes = Array.from({ length: 20 }, (_, i) => `node-${i}`);
    const full = maglev().place(nodes);
    const less = full.without("node-7");
    const strays = Array.from({ length: 5_000 }, (_, i) => `key:${i}`).filter((key) => {
      const [was] = full.owners(key, 1);
      return was !== "node-7" && was !== less.owners(key, 1)[0];
    }).length;
    assertLess(strays / 5_000, 0.05);
  });
});

describe("balance", () => {
  /**
   * Maximum and minimum load relative to the mean, for 20,000 keys on 20 nodes. Sampling error is
   * about ±0.09.
   */
  function extremes(algorithm: Algorithm): { readonly low: number; readonly high: number } {
    const placement = algorithm.place(Array.from({ length: 20 }, (_, i) => `node-${i}`));
    const loads = new Map(placement.nodes.map((node) => [node, 0]));
    for (let i = 0; i < 20_000; i++) {
      const [owner] = placement.owners(`user:${i}`, 1);
      loads.set(owner!, loads.get(owner!)! + 1);
    }
    const counts = [...loads.values()];
    return { low: Math.min(...counts) / 1_000, high: Math.max(...counts) / 1_000 };
  }

  const bounds: [Algorithm, number, number][] = [
    [ring(), 0.8, 1.2],
    [rendezvous(), 0.9, 1.1],
    [multiprobe(), 0.5, 1.25],
    [jump(), 0.9, 1.1],
    [maglev(), 0.9, 1.1],
  ];
  for (const [algorithm, minLoad, maxLoad] of bounds) {
    it(`${algorithm.name}() every node has ${minLoad} to ${maxLoad} times its fair share`, () => {
      const { low, high } = extremes(algorithm);
      assert(low >= minLoad && high <= maxLoad, `from ${low} to ${high}`);
    });
  }
});

describe("weights", () => {
  for (const algorithm of [ring(), rendezvous()]) {
    it(`${algorithm.name}() shares follow weights`, () => {
      const weights = [0.5, 1, 1, 2, 4];
      const placement = algorithm.place(weights.map((weight, i) => ({ name: `n${i}`, weight })));
      const loads = weights.map(() => 0);
      for (let i = 0; i < 17_000; i++) {
        loads[Number(placement.owners(`user:${i}`, 1)[0]!.slice(1))]!++;
      }
      for (const [i, weight] of weights.entries()) {
        const share = loads[i]! / 2_000;
        assert(Math.abs(share / weight - 1) < 0.15, `weight ${weight} has ${share}`);
      }
    });

    it(`${algorithm.name}() equal weights give the unweighted placement`, () => {
      const nodes = Array.from({ length: 9 }, (_, i) => `n${i}`);
      const plain = algorithm.place(nodes);
      const one = algorithm.place(nodes.map((name) => ({ name, weight: 1 })));
      for (const key of KEYS) assertEquals(one.owners(key, 9), plain.owners(key, 9));
    });

    it(`${algorithm.name}() increasing a weight moves keys only to that node`, () => {
      const nodes = Array.from({ length: 9 }, (_, i) => ({ name: `n${i}`, weight: 1 + i % 3 }));
      const before = algorithm.place(nodes);
      const after = before.with({ name: "n4", weight: 5 });
      const fresh = algorithm.place([...nodes, { name: "n4", weight: 5 }]);
      for (const key of KEYS) {
        const [was] = before.owners(key, 1);
        const [is] = after.owners(key, 1);
        assert(is === was || is === "n4");
        assertEquals(after.owners(key, 9), fresh.owners(key, 9));
      }
    });
  }

  it("rendezvous() keeps the unweighted order among nodes of equal weight", () => {
    const nodes = Array.from({ length: 9 }, (_, i) => `n${i}`);
    const plain = rendezvous().place(nodes);
    const mixed = plain.with({ name: "big", weight: 100 });
    for (const key of KEYS) {
      assertEquals(
        mixed.owners(key, 10).filter((node) => node !== "big"),
        plain.owners(key, 9),
      );
    }
  });
});
