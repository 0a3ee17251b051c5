// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Solo } from "./rules/_harness_solo.ts";
import type { PreVoteRefusal } from "./core_counts.ts";

/** Delivers a pre-vote request from `c`, by default with an up-to-date log. */
const requestVote = (
  solo: Solo,
  over: { term?: number; lastTerm?: number; preVote?: boolean } = {},
) =>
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

describe("the rejected pre-vote counter", () => {
  const cases:
    readonly (readonly [PreVoteRefusal, () => Solo, Parameters<typeof requestVote>[1]])[] = [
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
  for (const [reason, create, request] of cases) {
    it(`counts ${reason} on a ${create().core.status.role}`, () => {
      const solo = create();
      requestVote(solo, request);
      const { preVotesRefused } = solo.core.counts;
      assertEquals(Object.entries(preVotesRefused).filter(([, count]) => count > 0), [[reason, 1]]);
      requestVote(solo, { ...request, preVote: false });
      assertEquals(solo.core.counts.preVotesRefused, preVotesRefused, "real votes are not counted");
    });
  }

  it("ignores granted pre-votes", () => {
    const solo = new Solo();
    requestVote(solo);
    assertEquals(Object.values(solo.core.counts.preVotesRefused), [0, 0, 0, 0, 0]);
  });
});

describe("the lost quorum counter", () => {
  it("counts CheckQuorum step-downs, but not those for a higher term", () => {
    const solo = new Solo();
    solo.leadAndCommit();
    solo.append(solo.core.status.term + 1, [1, 1], []);
    assertEquals([solo.core.status.role, solo.core.counts.quorumsLost], ["follower", 0]);
    solo.lead();
    solo.wait(1_000);
    assertEquals([solo.core.status.role, solo.core.counts.quorumsLost], ["follower", 1]);
  });
});
