// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { ack, dead, messages, nextPing, solo, suspect } from "./_harness_messages.ts";
import { alive, entry, Solo } from "./_harness_solo.ts";

describe("SwimCore suspicions", () => {
  it("mark the member dead after 20 s in a cluster of 3", () => {
    const it = solo(2);
    it.receive(suspect("p1", 1));
    it.run(19_999);
    assertEquals(it.names, ["me", "p1", "p2"]);
    it.run(1);
    assertEquals([it.names, it.record("p1")?.state], [["me", "p2"], 2]);
    const broadcasts = messages(it.drain(), "dead");
    assert(broadcasts.length > 0);
    assertEquals(broadcasts[0], dead("p1", 1, "me"));
  });

  const timelines = [[0, 120_000], [1, 56_907], [2, 20_000]] as const;
  for (const [accusers, expected] of timelines) {
    it(`last ${expected} ms among 4 nodes with ${accusers} confirmations`, () => {
      const it = solo(3);
      it.answering = true;
      const begin = it.now;
      it.receive(suspect("p1", 1, "p2"));
      for (let i = 0; i < accusers; i++) it.receive(suspect("p1", 1, `x${i}`));
      while (it.names.includes("p1")) {
        it.run(1);
        assert(it.now - begin < 130_000);
      }
      assertEquals(it.now - begin, expected);
    });
  }

  it("count and gossip each accuser once", () => {
    const it = solo(5);
    it.receive(suspect("p1", 1, "p2"));
    it.receive(suspect("p1", 1, "p3"));
    it.receive(suspect("p1", 1, "p3"));
    it.receive(suspect("p1", 1, "p2"));
    const broadcasts = messages(it.drain(), "suspect");
    // The second replaced the first, with its own accuser.
    assertEquals(new Set(broadcasts.map(({ from }) => from)), new Set(["p3"]));
    assertEquals(broadcasts.length, 4);
  });

  it("are cleared only by an alive message with a higher incarnation", () => {
    const it = solo(3);
    it.receive(suspect("p1", 1));
    it.receive(alive("p1", "10.0.1.1:8080"));
    assertEquals(it.core.stats.suspect, 1);
    const events = it.of("peers").length;
    it.receive(alive("p1", "10.0.1.1:8080", { incarnation: 2 }));
    assertEquals([it.core.stats.suspect, it.of("peers").length], [0, events]);
    assertEquals(it.counted("eventNodeJoin"), 4);
    // The timer is cancelled and probes are acknowledged, so no member dies.
    for (let i = 0; i < 60; i++) it.receive(ack(nextPing(it).message.seqNo));
    assertEquals(it.names.length, 4);
  });

  it("are ignored for unknown nodes and older incarnations", () => {
    const it = solo(1);
    it.receive(alive("p1", "10.0.1.1:8080", { incarnation: 3 }));
    it.drain();
    it.receive(suspect("unknown", 1), suspect("p1", 2), dead("unknown", 1), dead("p1", 2));
    assertEquals(
      [it.core.stats.suspect, it.core.stats.queuedBroadcasts, it.names],
      [0, 0, [
        "me",
        "p1",
      ]],
    );
  });
});

describe("SwimCore refutations", () => {
  for (const [what, accuse] of [["suspect", suspect], ["dead", dead]] as const) {
    it(`refute ${what} about self at or above the local incarnation`, () => {
      const it = solo(2);
      it.receive(accuse("me", 1));
      assertEquals(it.record("me")?.incarnation, 2);
      it.receive(accuse("me", 7));
      assertEquals(it.record("me")?.incarnation, 8);
      assertEquals([it.core.stats.healthScore, it.counted("refutation")], [2, 2]);
      const broadcasts = messages(it.drain(), "alive");
      assertEquals(new Set(broadcasts.map(({ incarnation }) => incarnation)), new Set([8]));
      assertEquals(broadcasts[0]?.node, "me");
    });

    it(`ignore ${what} about self below the local incarnation`, () => {
      const it = solo(2);
      it.receive(accuse("me", 1));
      it.drain();
      it.receive(accuse("me", 1));
      assertEquals([it.core.stats.queuedBroadcasts, it.core.stats.healthScore], [0, 1]);
    });
  }

  it("replace queued broadcasts about self, so sent incarnations never decrease", () => {
    const it = new Solo();
    it.receive(alive("p1", "10.0.1.1:8080"), suspect("me", 4));
    it.drain();
    const broadcasts = messages(it.sent, "alive").filter(({ node }) => node === "me");
    assertEquals(broadcasts.map(({ incarnation }) => incarnation), [5, 5, 5, 5]);
  });

  it("are superseded by a leave message at the same incarnation", () => {
    const it = solo(1);
    it.receive(suspect("me", 1));
    it.input({ type: "leave", operation: 1 });
    it.refuseExchanges();
    assertEquals(it.core.stats.queuedBroadcasts, 1);
    const broadcasts = it.drain().map(({ message }) => message);
    assertEquals(broadcasts, Array(4).fill(dead("me", 2, "me")));
    assertEquals(it.of("done").length, 1);
  });

  it("refute alive about self only with a higher incarnation or different data", () => {
    const it = solo(2);
    const local = (fields = {}) => alive("me", "10.0.0.1:8080", fields);
    it.receive(local());
    it.receive(local({ meta: new Uint8Array() }));
    assertEquals(it.counted("refutation"), 0);
    it.receive(local({ incarnation: 5 }));
    assertEquals(it.record("me")?.incarnation, 6);
    it.receive(local({ incarnation: 6, meta: Uint8Array.of(1) }));
    assertEquals(it.record("me")?.incarnation, 7);
    it.receive(local({ incarnation: 7, vsn: Uint8Array.of(1, 5, 3, 0, 0, 0) }));
    assertEquals(it.record("me")?.incarnation, 8);
  });

  it("report a conflict instead for alive about self at another address", () => {
    const it = solo(2);
    it.receive(alive("me", "10.0.0.2:8080", { incarnation: 9 }));
    assertEquals(it.of("conflict"), [
      { type: "conflict", name: "me", known: "10.0.0.1:8080", claimed: "10.0.0.2:8080" },
    ]);
    assertEquals([it.counted("refutation"), it.record("me")?.incarnation], [0, 1]);
  });

  for (const incarnation of [0xfff0_0000, 0xfff0_0001, 0xfff8_0000, 0xfffe_ffff]) {
    it(`are accepted by peers that accepted a forged incarnation ${incarnation}`, () => {
      const witness = solo(2);
      witness.receive(alive("x", "10.0.2.1:80"), alive("x", "10.0.2.1:80", { incarnation }));
      witness.receive(suspect("x", incarnation));
      assertEquals(witness.core.stats.suspect, 1);
      const accused = solo(2, { name: "x", address: "10.0.2.1:80" });
      accused.receive(suspect("x", incarnation));
      witness.receive(messages(accused.drain(), "alive").find(({ node }) => node === "x")!);
      assertEquals(
        [witness.core.stats.suspect, witness.record("x")?.incarnation],
        [0, incarnation + 1],
      );
      accused.receive(alive("x", "10.0.2.1:80", { incarnation: incarnation + 2 }));
      assertEquals(accused.record("x")?.incarnation, Math.min(incarnation + 3, 0xffff_0000));
    });
  }

  it("never approach incarnation overflow", () => {
    const it = solo(2);
    it.receive(suspect("me", 0xffff_ffff), dead("me", 0xffff_0000), suspect("p1", 0xfff0_0001));
    it.receive(alive("me", "10.0.0.1:8080", { incarnation: 0xffff_ffff }));
    it.receive(alive("p1", "10.0.1.1:8080", { incarnation: 0xffff_ffff }));
    assertEquals(it.refusals, Array(5).fill("incarnation"));
    assertEquals([it.record("me")?.incarnation, it.record("p1")?.incarnation], [1, 1]);
  });

  it("are unnecessary at the maximum incarnation, where peers' accusations are ignored", () => {
    const it = solo(2);
    it.answering = true;
    it.receive(alive("p1", "10.0.1.1:8080", { incarnation: 0xffff_0000 }));
    it.receive(suspect("p1", 0xffff_0000), dead("p1", 0xffff_0000), suspect("p1", 0xffff_0001));
    it.run(200_000);
    assertEquals([it.names, it.core.stats.suspect], [["me", "p1", "p2"], 0]);
    // Local probes can still mark the member dead.
    it.answering = false;
    it.run(60_000);
    assertEquals(it.names, ["me"]);
  });

  it("ignore an accusation with an invalid accuser name, which is not rebroadcast", () => {
    const it = solo(2);
    it.receive(suspect("p1", 1, "x".repeat(2000)), dead("p1", 1, "x".repeat(2000)));
    assertEquals([it.refusals, it.names], [["limit", "limit"], ["me", "p1", "p2"]]);
    assertEquals(it.core.stats.queuedBroadcasts, 0);
  });
});

describe("SwimCore push/pull entries", () => {
  it("raise a local suspicion if dead or suspect, and apply directly if left", () => {
    const it = solo(4);
    it.pushPull([
      entry("p1", "10.0.1.1:8080", { state: 2 }),
      entry("p2", "10.0.1.2:8080", { state: 1 }),
      entry("p3", "10.0.1.3:8080", { state: 3 }),
      entry("p4", "10.0.1.4:8080", { state: 9 }),
      entry("p5", "10.0.1.5:8080"),
    ]);
    assertEquals([1, 2, 3, 4, 5].map((i) => it.record(`p${i}`)?.state), [1, 1, 3, 0, 0]);
    const broadcasts = it.drain().map(({ message }) => message);
    assertEquals(
      broadcasts.find((message) => message.type === "suspect" && message.node === "p1"),
      suspect("p1", 1, "me"),
    );
    assertEquals(broadcasts.find((message) => message.type === "dead"), dead("p3", 1, "p3"));
  });

  it("are refuted if they list the local node as suspect, dead or left", () => {
    for (const state of [1, 2, 3]) {
      const it = solo(1);
      it.pushPull([entry("me", "10.0.0.1:8080", { state, incarnation: 4 })]);
      assertEquals([it.record("me")?.incarnation, it.record("me")?.state], [5, 0]);
    }
  });

  it("are refuted if they list the local node as alive, but only at a higher incarnation", () => {
    const it = solo(1);
    it.pushPull([entry("me", "10.0.0.1:8080")]);
    assertEquals(it.record("me")?.incarnation, 1);
    it.pushPull([entry("me", "10.0.0.1:8080", { incarnation: 3 })]);
    assertEquals(it.record("me")?.incarnation, 4);
  });
});
