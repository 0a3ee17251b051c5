// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { block, entry, listed, Solo, words } from "../tests/_harness.ts";
import { DigestCoverage } from "./digest_coverage.ts";
import type { DigestEntry } from "../messages.ts";
import type { GossipEffect } from "../../strategy.ts";
import type { ScuttlebuttEvent } from "../mod.ts";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";

function page(size: number): readonly DigestEntry[] {
  return Array.from({ length: size }, (_, i) => listed(`n${i}`, 1));
}

function events(effects: readonly GossipEffect[]): readonly string[] {
  return words(
    effects.flatMap((one) => one.type === "event" ? [one.event as ScuttlebuttEvent] : []),
  );
}

/** Creates a core that knows `count` nodes, and pages of them with increasing heartbeats. */
function among(count: number): { readonly solo: Solo; readonly beat: (ids: string[]) => void } {
  const solo = new Solo();
  const ids = Array.from({ length: count }, (_, i) => `n${i}`);
  for (const [i, id] of ids.entries()) {
    solo.delta(block(id, [entry("k", "v", 1)], { addr: `10.3.0.${i}:1` }));
  }
  let heartbeat = 1;
  const beat = (ids: string[]): void => {
    heartbeat++;
    solo.syn(ids.map((id) => listed(id, 1, { heartbeat })), { known: count });
  };
  return { solo, beat };
}

describe("DigestCoverage", () => {
  it("sets the minimum mean to half an interval with full digests", () => {
    const coverage = new DigestCoverage(500);
    assertEquals([coverage.part, coverage.minMeanMs], [1, 250]);
    for (let i = 0; i < 100; i++) coverage.page(page(20), 20, 19);
    assertEquals([coverage.part, coverage.minMeanMs], [1, 250]);
  });

  it("sets the minimum mean to 9.5 intervals at 10% coverage", () => {
    const coverage = new DigestCoverage(500);
    for (let i = 0; i < 300; i++) coverage.page(page(20), 200, 200);
    assert(Math.abs(coverage.part - 0.1) < 1e-6, `${coverage.part}`);
    assert(Math.abs(coverage.minMeanMs - 4750) < 0.1, `${coverage.minMeanMs}`);
  });

  it("ignores requests, and counts a new node's short page as a full digest", () => {
    const coverage = new DigestCoverage(500);
    for (let i = 0; i < 300; i++) {
      const wants = page(30).map((one) => ({ ...one, id: `${one.id}x`, want: true }));
      coverage.page([...page(50), ...wants], 100, 100);
    }
    assert(Math.abs(coverage.part - 0.5) < 1e-6, `${coverage.part}`);
    for (let i = 0; i < 300; i++) coverage.page(page(1), 1, 100);
    assert(coverage.part > 0.99);
  });

  it("caps a peer's reported node count at the local count", () => {
    const coverage = new DigestCoverage(500);
    for (let i = 0; i < 300; i++) coverage.page(page(5), 2 ** 53 - 1, 10);
    assert(Math.abs(coverage.part - 0.5) < 1e-6, `${coverage.part}`);
    for (let i = 0; i < 20_000; i++) coverage.page([], 2 ** 53 - 1, 10);
    assert(Math.abs(coverage.part - 0.1) < 1e-6, "a page counts as at least one node");
  });
});

describe("failure detection with paged digests", () => {
  it("does not mark a node down when it goes from recently changed to round-robin listing", () => {
    const { solo, beat } = among(100);
    const random = seeded(7);
    const others = (): string[] =>
      Array.from({ length: 9 }, () => `n${1 + Math.floor(random() * 99)}`);
    // Listed in each of a hundred rounds, like a node that writes continuously.
    for (let round = 0; round < 100; round++) {
      solo.run(500);
      beat([...new Set(["n0", ...others()])]);
    }
    assert(solo.core.suspicion("n0", solo.now + 500)! < 0.2);
    const { digestCoverage } = solo.core.scuttlebuttStats;
    assert(digestCoverage > 0.05 && digestCoverage < 0.15, `${digestCoverage}`);
    // Ten times the mean round-robin interval.
    const downs: string[] = [];
    for (let round = 0; round < 100; round++) {
      downs.push(...events(solo.run(500)));
      beat([...new Set(others())]);
    }
    assertEquals(downs.filter((word) => word === "down n0"), []);
    assertEquals(solo.core.node("n0")!.down, false);
    // A real failure is still detected.
    for (let round = 0; round < 150; round++) {
      downs.push(...events(solo.run(500)));
      beat([...new Set(others())]);
    }
    assertEquals(downs.filter((word) => word === "down n0"), ["down n0"]);
    assertEquals(downs.length, 1, "no other node is down");
  });

  it("marks the node down after the same delay with full digests", () => {
    const { solo, beat } = among(10);
    const others = Array.from({ length: 9 }, (_, i) => `n${i + 1}`);
    for (let round = 0; round < 100; round++) {
      solo.run(500);
      beat(["n0", ...others]);
    }
    const downs: string[] = [];
    for (let round = 0; round < 25; round++) {
      downs.push(...events(solo.run(500)));
      solo.syn(others.map((id) => listed(id, 1, { heartbeat: 200 + round })), { known: 9 });
    }
    assertEquals(downs, ["down n0"]);
  });
});
