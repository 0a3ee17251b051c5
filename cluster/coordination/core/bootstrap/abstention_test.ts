// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { timingOf } from "../timing.ts";
import { Abstention } from "./abstention.ts";

const ids = (names) => [...names].map((name) => [`${name}~1`, `${name}:1`]);
const log = (name, lastIndex, { voters = "abc", outgoing, term = 5, ...more } = {}) => ({
  ...{
    member: `${name}~1`,
    addr: `${name}:1`,
    voters: ids(voters),
    outgoing: outgoing && ids(outgoing),
  },
  ...{ position: [0, term, lastIndex], commitIndex: lastIndex, hasLeader: false, ...more },
});

/** An election timeout is 200 ms, and a hello counts for 4 s. */
function member(own) {
  const core = new Abstention(timingOf(1_000));
  return {
    core,
    see: (peer, nowMs = 0) => core.observe(own, peer, nowMs),
    elects: (index, nowMs = 0) => core.waitMs(index, nowMs) === 0,
    standoff: (nowMs = 0) => core.standoff(own, nowMs),
  };
}

describe("a member that has resumed its log", () => {
  it("elects nobody while it listens, unless a peer of its history has just had a leader", () => {
    const { core, see, elects } = member(log("a", 10));
    assertEquals(elects(10), true);
    core.listen(1_100);
    see(log("b", 10));
    see(log("c", 10, { hasLeader: true, fork: {} }));
    assertEquals([core.waitMs(99, 100), elects(10, 1_100)], [1_000, true]);
    see(log("b", 10, { hasLeader: true }), 200);
    assertEquals(elects(10, 200), true);
  });
});

describe("a member that lacks a peer's commits", () => {
  it("elects only a candidate that has those of every peer", () => {
    const { see, elects } = member(log("a", 10));
    see(log("d", 30, { commitIndex: 20 }));
    see(log("b", 10));
    assertEquals([10, 19, 20].map((index) => elects(index)), [false, false, true]);
  });

  it("stops waiting for a peer that falls silent, or has given up its log", () => {
    const { core, see, elects } = member(log("a", 10));
    see(log("d", 20), 0);
    see(log("e", 30), 100);
    see(log("d", 20), 200);
    assertEquals([elects(20, 4_099), elects(20, 4_100), elects(10, 4_100)], [false, true, false]);
    assertEquals([core.waitMs(10, 4_100), core.peers(4_100)], [100, [{ name: "d", addr: "d:1" }]]);
    core.forget("d");
    assertEquals(elects(10, 4_100), true);
  });

  for (
    const [why, peer] of [
      ["sends no commit index", log("d", 20, { commitIndex: undefined })],
      ["could not get its vote", log("d", 20, { term: 4 })],
      ["has another history", log("d", 20, { fork: {} })],
      ["has an abandoned history", log("d", 20, { fork: { abandoned: "other" } })],
    ]
  ) {
    it(`does not wait for one that ${why}`, () => {
      const { see, elects } = member(log("a", 10));
      see(peer);
      assertEquals(elects(0), true);
    });
  }

  it("names the newest peer only while a majority of the voters lacks its commits", () => {
    const { see, standoff } = member(log("a", 10, { voters: "abcf" }));
    for (const peer of [log("d", 20), log("e", 30), log("g", 25), log("b", 29)]) see(peer);
    see(log("c", 10, { member: "c~2" }));
    see(log("f", 30, { commitIndex: 29 }));
    assertEquals(standoff(), undefined);
    see(log("c", 10));
    assertEquals([standoff(), standoff(4_000)], [{ older: "a", newer: "e" }, undefined]);
  });

  it("does not count its own hello as that of a second voter", () => {
    const { see, standoff } = member(log("a", 10));
    for (const peer of [log("a", 10), log("d", 20)]) see(peer);
    assertEquals(standoff(), undefined);
  });

  it("names no peer that has a leader, and does not count itself as a learner", () => {
    const voter = member(log("a", 10)), learner = member(log("e", 10));
    for (const { see } of [voter, learner]) see(log("b", 5));
    voter.see(log("d", 20, { hasLeader: true }));
    learner.see(log("d", 20));
    assertEquals([voter.standoff(), learner.standoff()], [undefined, undefined]);
  });
});

describe("a member that has a peer's commits", () => {
  it("waits for nobody", () => {
    const { see, elects, standoff } = member(log("a", 20, { commitIndex: 5 }));
    for (const peer of [log("d", 20), log("b", 10), log("c", 10)]) see(peer);
    assertEquals([elects(20), standoff()], [true, undefined]);
  });
});

describe("a member whose history was abandoned", () => {
  it("elects nobody, and both sides name the same members", () => {
    const older = member(log("a", 50)), newer = member(log("c", 20));
    older.see(log("c", 20, { fork: { abandoned: "own" } }));
    newer.see(log("a", 50, { fork: { wins: true, abandoned: "other" } }));
    assertEquals([older.elects(99), newer.elects(20)], [false, true]);
    for (const { standoff } of [older, newer]) assertEquals(standoff(), { older: "a", newer: "c" });
  });
});

describe("a learner", () => {
  it("campaigns once in two election timeouts while half of the voters lack its commits", () => {
    const { see } = member(log("e", 20, { voters: "abcd" }));
    assertEquals([see(log("a", 19)), see(log("f", 10)), see(log("b", 20))].flat(), []);
    const effects = [100, 499, 500].map((nowMs) => see(log("b", 19), nowMs));
    assertEquals(effects, [["campaign"], [], ["campaign"]]);
    assertEquals(see(log("b", 19), 4_000), []);
  });

  it("campaigns for the outgoing voters too", () => {
    const { see } = member(log("e", 20, { voters: "xyz", outgoing: "abc" }));
    assertEquals([see(log("a", 10)), see(log("b", 10))], [[], ["campaign"]]);
  });

  for (
    const [why, own, more] of [
      ["is a voter", { voters: "abe" }, {}],
      ["is an outgoing voter", { outgoing: "abe" }, {}],
      ["has not committed its later entries", { commitIndex: 10 }, {}],
      ["meets voters with a leader", {}, { hasLeader: true }],
      ["meets voters with a later term", {}, { term: 6 }],
      ["meets voters of another history", {}, { fork: {} }],
    ]
  ) {
    it(`does not campaign if it ${why}`, () => {
      const { see } = member(log("e", 20, own));
      assertEquals([see(log("a", 10, more)), see(log("b", 10, more))], [[], []]);
    });
  }
});
