// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import type { GossipEffect } from "../strategy.ts";
import { block, entry, listed, Solo } from "./tests/_harness.ts";

const SWEEP_MS = 6000;

function subjects(effects: readonly GossipEffect[]): readonly string[] {
  return effects.flatMap((effect) => effect.type === "warning" ? [effect.subject] : []);
}

describe("warnings", () => {
  it("warns once above half of maxKeys, and again only after recovering", () => {
    const solo = new Solo({ maxKeys: 10 });
    for (let i = 0; i < 5; i++) solo.upsert(`k${i}`, "v");
    assertEquals(subjects(solo.run(SWEEP_MS)), []);
    solo.upsert("k5", "v");
    assertEquals(subjects(solo.run(SWEEP_MS)), ["keys"]);
    assertEquals(subjects(solo.run(10 * SWEEP_MS)), []);
    solo.delete("k5");
    assertEquals(subjects(solo.run(SWEEP_MS)), []);
    solo.upsert("k6", "v");
    assertEquals(subjects(solo.run(SWEEP_MS)), ["keys"]);
  });

  it("warns above half of maxNodeBytes", () => {
    const solo = new Solo({ maxNodeBytes: 100 });
    solo.upsert("k", "v".repeat(49));
    assertEquals(subjects(solo.run(SWEEP_MS)), []);
    solo.upsert("k", "v".repeat(50));
    assertEquals(subjects(solo.run(SWEEP_MS)), ["bytes"]);
  });

  it("warns when the digest exceeds half a packet", () => {
    const solo = new Solo({ maxPacketBytes: 512 });
    const { digestBytes } = solo.core.scuttlebuttStats;
    const know = (id: number) =>
      solo.delta(block(`node${id}`, [], { addr: `10.1.0.${id}:1`, heartbeat: id }));
    let id = 10;
    while (solo.core.scuttlebuttStats.digestBytes + 2 * digestBytes <= 256) know(id++);
    assertEquals(subjects(solo.run(SWEEP_MS)), []);
    while (solo.core.scuttlebuttStats.digestBytes <= 256) know(id++);
    assertEquals(subjects(solo.run(SWEEP_MS)), ["digest"]);
  });

  it("warns when replication lags by more than 30 rounds", () => {
    /** In round `i`, peers advertise version `i` of `b`, and version `got(i)` arrives. */
    const warningsFor = (got: (i: number) => number): readonly string[] => {
      const solo = new Solo();
      solo.delta(block("b", [entry("k", "0", 1)]));
      const all: GossipEffect[] = [];
      for (let i = 2; i < 60; i++) {
        solo.syn([listed("b", i, { heartbeat: i })], { known: 9 });
        const held = solo.core.node("b")!.version;
        if (got(i) > held) solo.delta(block("b", [entry("k", `${i}`, got(i))], { from: held }));
        all.push(...solo.run(500));
      }
      return subjects(all);
    };
    assertEquals(warningsFor((i) => i), []);
    assertEquals(warningsFor((i) => i - 20), [], "constant lag below the limit");
    assertEquals(warningsFor(() => 1), ["age"], "no progress");
    assertEquals(warningsFor((i) => Math.floor(i / 8)), ["age"], "growing lag");
  });

  it("does not warn about a write that was lost with its owner", () => {
    const solo = new Solo();
    solo.delta(block("b", []));
    solo.syn([listed("b", 7)], { known: 9 });
    assertEquals(subjects(solo.run(19_000)), []);
    assertEquals(solo.core.node("b")!.down, false);
  });
});
