// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { block, listed, Solo, words } from "./_harness.ts";
import type { GossipEffect } from "../../strategy.ts";
import { scuttlebutt, type ScuttlebuttEvent } from "../mod.ts";

function events(effects: readonly GossipEffect[]): readonly string[] {
  return words(
    effects.flatMap((one) => one.type === "event" ? [one.event as ScuttlebuttEvent] : []),
  );
}

/** Creates a core that receives heartbeats from `b`. */
function listening(): { readonly solo: Solo; readonly beat: (heartbeat: number) => void } {
  const solo = new Solo();
  solo.delta(block("b", []));
  const beat = (heartbeat: number): void => {
    solo.syn([listed("b", 0, { heartbeat })], { known: 9 });
  };
  return { solo, beat };
}

describe("failure detection", () => {
  it("marks a node without heartbeats down in the first round after 20 s", () => {
    const { solo } = listening();
    assertEquals(events(solo.run(20_000)), []);
    assertEquals(events(solo.run(550)), ["down b"]);
    assertEquals(solo.core.node("b")!.down, true);
    assert(solo.core.peers.every(({ name }) => name !== "b"));
  });

  it("times out after 10477 ms given a hundred intervals of 500 ms", () => {
    const { solo, beat } = listening();
    for (let i = 1; i <= 100; i++) {
      solo.run(500);
      beat(i + 1);
    }
    assert(solo.core.suspicion("b", solo.now)! === 0);
    assert(Math.abs(solo.core.suspicion("b", solo.now + 500)! - 500 / (55_000 / 105)) < 1e-3);
    assert(Math.abs(solo.core.phi("b", solo.now + 500)! * Math.LN10 - 500 / 523.81) < 1e-3);
    assertEquals(events(solo.run(10_476)), []);
    assertEquals(events(solo.run(551)), ["down b"]);
  });

  it("ignores equal and lower heartbeats", () => {
    const { solo, beat } = listening();
    beat(50);
    for (let i = 0; i < 30; i++) {
      solo.run(500);
      beat(i % 2 === 0 ? 50 : 49);
    }
    assertEquals(solo.core.node("b")!.heartbeat, 50);
    assert(solo.core.suspicion("b", solo.now)! > 14);
  });

  it("marks no peer down after a one-minute process pause", () => {
    const { solo, beat } = listening();
    for (let i = 1; i <= 50; i++) {
      solo.run(500);
      beat(i + 1);
    }
    const rounds = solo.core.scuttlebuttStats.rounds;
    solo.now += 60_000;
    // The worst case: the timer fires before queued packets are read.
    assertEquals(events(solo.step({ type: "timeout" })), []);
    assertEquals(solo.core.scuttlebuttStats.rounds, rounds + 1);
    assert(solo.core.deadline - solo.now > 450, "no burst of the rounds that were missed");
    assert(
      solo.effects.some((effect) => effect.type === "counted" && effect.counter === "lateTimer"),
    );
    beat(53);
    assertEquals(events(solo.run(9000)), []);
    assert(Math.abs(solo.core.scuttlebuttStats.stalledMs - 59_000) < 600);
    assertEquals(solo.core.node("b")!.down, false);
  });

  it("never decreases the paused time, even at fractional milliseconds", () => {
    const context = { name: "a", address: "10.0.0.1:80", clusterName: "c", generation: 1 };
    let now = 1000 / 3;
    const core = scuttlebutt().create({ ...context, random: () => 0.5, now });
    for (let i = 1; i <= 200; i++) {
      core.upsertLocal("i", `${i}`, now += 0.1 * (i % 50) + 1 / 7);
      assertEquals(core.scuttlebuttStats.stalledMs, 0);
    }
    core.upsertLocal("i", "last", now + 5000);
    assert(Math.abs(core.scuttlebuttStats.stalledMs - 4000) < 1);
  });

  it("clamps a long heartbeat interval to ten seconds", () => {
    const { solo, beat } = listening();
    for (let i = 1; i <= 100; i++) {
      solo.run(1000);
      beat(i + 1);
    }
    assertEquals(events(solo.run(18_000)), []);
    beat(102);
    // The mean over all peers is taken once a round.
    assertEquals(events(solo.run(600)), []);
    const mean = (99 * 1000 + 10_000 + 5 * 1000) / 105;
    assert(Math.abs(solo.core.suspicion("b", solo.now + 400)! - 1000 / mean) < 1e-6);
  });

  it("marks a node up in the round after a heartbeat, and restarts its detector", () => {
    const { solo, beat } = listening();
    for (let i = 1; i <= 100; i++) {
      solo.run(500);
      beat(i + 1);
    }
    assertEquals(events(solo.run(11_100)), ["down b"]);
    assertEquals(events(solo.run(5000)), [], "the prior alone does not mark a node up");
    assert(solo.core.node("b")!.expiry! > 0);
    beat(200);
    assertEquals(solo.events, []);
    assertEquals(events(solo.run(551)), ["up b"]);
    assertEquals(solo.core.node("b")!.expiry, undefined);
    assert(solo.core.peers.some(({ name }) => name === "b"));
    assertEquals(events(solo.run(19_000)), []);
    assertEquals(events(solo.run(1600)), ["down b"]);
  });

  it("treats a clock that goes back as stopped", () => {
    const { solo, beat } = listening();
    solo.run(5000);
    solo.now -= 4000;
    beat(7);
    assertEquals(solo.core.node("b")!.heartbeat, 7);
    assert(solo.core.deadline > 5000);
    assertEquals(solo.step({ type: "timeout" }), []);
  });
});
