import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Solo } from "./rules/_harness_solo.ts";
import type { PreVoteRefusal } from "./core_counts.ts";

/** `c` asks, with a log that is good enough unless it says otherwise. */
const ask = (solo: Solo, over: { term?: number; lastTerm?: number; preVote?: boolean } = {}) =>
  solo.receive({
    type: "vote",
    from: "c",
    term: 9,
    lastIndex: 9,
    lastTerm: 8,
    preVote: true,
    transfer: false,
    ...over,
  });

describe("a core counts the pre-votes that it refuses", () => {
  const cases: readonly (readonly [PreVoteRefusal, () => Solo, Parameters<typeof ask>[1]])[] = [
    ["leaderAlive", () => {
      const solo = new Solo();
      solo.append(2, [1, 1], []);
      return solo;
    }, {}],
    ["leaderAlive", () => {
      const solo = new Solo();
      solo.lead();
      return solo;
    }, {}],
    ["lease", () => new Solo({ options: { leaseReads: true } }), {}],
    ["olderTerm", () => new Solo({ hard: { term: 10 } }), {}],
    ["termTaken", () => new Solo({ hard: { term: 9, votedFor: "b" } }), {}],
    ["olderLog", () => new Solo(), { lastTerm: 0 }],
  ];
  for (const [reason, create, question] of cases) {
    it(`${reason}, of ${create().core.status.role}s`, () => {
      const solo = create();
      ask(solo, question);
      const { preVotesRefused } = solo.core.counts;
      assertEquals(Object.entries(preVotesRefused).filter(([, count]) => count > 0), [[reason, 1]]);
      ask(solo, { ...question, preVote: false });
      assertEquals(solo.core.counts.preVotesRefused, preVotesRefused, "votes are no pre-votes");
    });
  }

  it("and not those that it gives", () => {
    const solo = new Solo();
    ask(solo);
    assertEquals(Object.values(solo.core.counts.preVotesRefused), [0, 0, 0, 0, 0]);
  });
});

describe("a core counts the quorums that it lost", () => {
  it("when it steps down without a quorum, but not when it is deposed", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.append(solo.core.status.term + 1, [1, 1], []);
    assertEquals([solo.core.status.role, solo.core.counts.quorumsLost], ["follower", 0]);
    solo.lead();
    solo.wait(1_000);
    assertEquals([solo.core.status.role, solo.core.counts.quorumsLost], ["follower", 1]);
  });
});
