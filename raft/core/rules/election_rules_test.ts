// @ts-nocheck: test code
import { assert, assertAlmostEquals, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { noLease } from "./_harness_logs.ts";
import { Cluster, stateWith } from "./_harness.ts";
import { of, sent, Solo } from "./_harness_solo.ts";
import { blankState } from "../bootstrap.ts";
import { RaftCore } from "../core.ts";
import type { Message } from "../message.ts";
import { maxTerm } from "../message_check.ts";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";

describe("eligibility to campaign", () => {
  it("includes a voter whose removal is uncommitted, since only it may have that entry", () => {
    const cluster = new Cluster({ members: ["a", "b"] });
    cluster.elect("a");
    cluster.partition(["a"], ["b"]);
    cluster.step("a", {
      type: "changeConfig",
      proposal: 1,
      change: { type: "change", changes: [{ type: "remove", id: "a" }], transition: "auto" },
    });
    // a steps down without a quorum. b needs a's vote, but its log is too short to get it.
    cluster.advance(5000);
    assertEquals(cluster.leaders, []);
    cluster.heal();
    cluster.advance(10_000);
    const { role, config, isConfigCommitted } = cluster.at("b").core.status;
    assertEquals([role, config.voters, isConfigCommitted], ["leader", ["b"], true]);
    assertEquals(cluster.at("a").core.status.role, "follower");
  });

  const paths: [string, (solo: Solo) => void][] = [
    ["timeout", (solo) => solo.wait(1e6)],
    ["campaign", (solo) => solo.step({ type: "campaign" })],
    [
      "timeoutNow",
      (solo) => solo.receive({ type: "timeoutNow", term: solo.core.status.term || 1 }),
    ],
  ];
  for (const [path, trigger] of paths) {
    it(`${path}: excludes a node without a configuration`, () => {
      const solo = new Solo({ recovered: blankState() });
      trigger(solo);
      assertEquals(solo.core.status.role, "follower");
      assertEquals(solo.core.deadline, Infinity);
    });

    it(`${path}: excludes a non-member`, () => {
      const solo = new Solo({ recovered: stateWith(["b", "c"], []) });
      trigger(solo);
      assertEquals(solo.core.status.role, "follower");
    });

    it(`${path}: excludes a node at the maximum term`, () => {
      const solo = new Solo({ hard: { term: maxTerm }, options: noLease });
      trigger(solo);
      assertEquals([solo.core.status.role, solo.core.status.term], ["follower", maxTerm]);
      assertEquals(solo.core.deadline, Infinity);
    });

    it(`${path}: excludes a learner`, () => {
      const cluster = new Cluster({
        members: [{ id: "a", address: "a" }, { id: "l", address: "l", voter: false }],
      });
      cluster.elect("a");
      cluster.now = 1e6;
      const { term } = cluster.at("l").core.status;
      cluster.step("l", { type: "timeout" });
      cluster.step("l", { type: "campaign" });
      cluster.step("l", {
        type: "message",
        message: { type: "timeoutNow", from: "a", to: "l", term },
      });
      assertEquals(cluster.at("l").core.status.role, "follower");
    });

    it(`${path}: excludes a node that is restoring a snapshot`, () => {
      const solo = new Solo();
      const { config } = solo.core.status;
      solo.receive({
        type: "snapshot",
        term: 2,
        meta: { index: 10, term: 2, config, configIndex: 1, id: "s" },
      });
      trigger(solo);
      assertEquals(solo.core.status.role, "follower");
      solo.step({ type: "restored", index: 10 });
      trigger(solo);
      assert(solo.core.status.role !== "follower");
    });
  }
});

describe("a non-voter", () => {
  it("grants votes, since it may be unaware of its promotion", () => {
    const recovered = stateWith(["b", "c"], []);
    const effects = new Solo({ recovered }).receive({
      type: "vote",
      term: 5,
      lastIndex: 9,
      lastTerm: 4,
      preVote: false,
      transfer: false,
    });
    assertEquals(sent(effects, "voteReply")[0]!.granted, true);
  });
});

describe("vote counting", () => {
  it("elects a sole voter once its vote is durable", () => {
    const solo = new Solo({ members: ["a"] });
    solo.step({ type: "campaign" });
    assertEquals(solo.core.status.role, "candidate");
    solo.flush();
    assertEquals(solo.core.status.role, "leader");
    assertEquals(solo.core.status.commitIndex, 1);
    solo.flush();
    assertEquals(solo.core.status.commitIndex, 2);
  });

  it("ignores the local vote after the candidate steps down", () => {
    const solo = new Solo({ options: noLease, members: ["a", "b"] });
    solo.step({ type: "campaign" });
    solo.receive({ type: "heartbeat", term: 2, commit: 0, round: 0 });
    solo.flush();
    assertEquals([solo.core.status.role, solo.core.status.leader], ["follower", "b"]);
  });

  it("allows a new campaign while an abandoned one is being written", () => {
    const solo = new Solo({ options: noLease, members: ["a", "b"] });
    solo.step({ type: "campaign" });
    solo.receive({ type: "heartbeat", term: 2, commit: 0, round: 0 });
    solo.wait(1500);
    assertEquals([solo.core.status.role, solo.core.status.term], ["candidate", 3]);
  });

  it("ignores the write of an earlier candidacy", () => {
    const solo = new Solo({ options: noLease, members: ["a"] });
    const first = of(solo.step({ type: "campaign" }), "persist")[0]!.token;
    solo.step({ type: "campaign" });
    assertEquals(solo.core.status.term, 3);
    solo.step({ type: "persisted", token: first });
    assertEquals(solo.core.status.role, "candidate");
    solo.flush();
    assertEquals(solo.core.status.role, "leader");
  });

  it("ignores a late vote during the next pre-vote", () => {
    const solo = new Solo();
    solo.step({ type: "campaign" });
    solo.receive({ type: "voteReply", term: 2, preVote: true, granted: true });
    solo.flush();
    assertEquals([solo.core.status.role, solo.core.status.term], ["candidate", 2]);
    solo.wait(2000);
    assertEquals(solo.core.status.role, "preCandidate");
    solo.receive({ type: "voteReply", term: 2, preVote: false, granted: true });
    assertEquals([solo.core.status.role, solo.core.status.term], ["preCandidate", 2]);
  });

  it("ignores a late pre-vote for an earlier term", () => {
    const solo = new Solo();
    solo.step({ type: "campaign" });
    solo.receive({ type: "voteReply", from: "c", term: 2, preVote: true, granted: false });
    solo.step({ type: "campaign" });
    assertEquals([solo.core.status.role, solo.core.status.term], ["preCandidate", 2]);
    solo.receive({ type: "voteReply", term: 2, preVote: true, granted: true });
    assertEquals(solo.core.status.role, "preCandidate");
    solo.receive({ type: "voteReply", term: 3, preVote: true, granted: true });
    assertEquals(solo.core.status.role, "candidate");
  });

  it("ignores a late pre-vote during the real election", () => {
    const solo = new Solo();
    solo.step({ type: "campaign" });
    solo.receive({ type: "voteReply", term: 2, preVote: true, granted: true });
    solo.flush();
    assertEquals(solo.core.status.role, "candidate");
    solo.receive({ type: "voteReply", from: "c", term: 2, preVote: true, granted: true });
    assertEquals(solo.core.status.role, "candidate");
  });
});

describe("election timeouts", () => {
  it("are uniform in [T, 2T) and randomized for each campaign", () => {
    const random = seeded(3);
    const core = new RaftCore({
      id: "a",
      recovered: stateWith(["a", "b", "c"], []),
      random,
      now: 0,
      applied: 1,
    });
    const counts = new Array<number>(10).fill(0);
    let now = 0;
    for (let i = 0; i < 2000; i++) {
      const wait = core.deadline - now;
      assert(wait >= 1000 && wait < 2000, `${wait}`);
      counts[Math.floor((wait - 1000) / 100)]!++;
      now = core.deadline;
      core.step({ type: "timeout" }, now);
    }
    for (const count of counts) assertAlmostEquals(count, 200, 60);
  });

  it("are randomized again for each leader, since the losers had longer ones", () => {
    let drawn = 0.9;
    const core = new RaftCore({
      id: "a",
      recovered: stateWith(["a", "b", "c"], []),
      random: () => drawn,
      now: 0,
      applied: 1,
    });
    const from = { from: "b", to: "a", term: 2 };
    const receive = (message: Message, now: number) => core.step({ type: "message", message }, now);
    const vote = { lastIndex: 1, lastTerm: 1, preVote: false, transfer: false };
    receive({ type: "vote", ...from, ...vote }, 1000);
    assertEquals([core.status.term, core.deadline], [2, 2900]);
    drawn = 0.1;
    receive({ type: "heartbeat", ...from, commit: 1, round: 1 }, 1010);
    assertEquals([core.status.leader, core.deadline], ["b", 2110]);
    drawn = 0.5;
    receive({ type: "heartbeat", ...from, commit: 1, round: 2 }, 1020);
    assertEquals(core.deadline, 2120);
  });

  it("are not reset by a higher term alone, since its candidate may be unelectable", () => {
    const solo = new Solo({ options: noLease, terms: [1, 1] });
    for (const term of [2, 3]) {
      solo.wait(700);
      const vote = {
        type: "vote",
        preVote: false,
        transfer: false,
        lastIndex: 1,
        lastTerm: 1,
      } as const;
      solo.receive({ ...vote, term });
      assertEquals([solo.core.status.role, solo.core.status.term], ["follower", term]);
    }
    solo.wait(100);
    assertEquals([solo.core.status.role, solo.core.status.term], ["candidate", 4]);
  });

  it("expire early when a candidate with a stale log requests votes", () => {
    const request = { type: "vote", lastTerm: 1, preVote: true, transfer: false } as const;
    const deadlineAfter = (
      members: readonly string[],
      elapsedMs: number,
      lastIndex: number,
      options = {},
    ) => {
      const solo = new Solo({ members, terms: [1, 1], options });
      solo.wait(elapsedMs);
      solo.receive({ ...request, term: 2, lastIndex });
      return solo.core.deadline;
    };
    const three = ["a", "b", "c"];
    const drawn = new Solo({ members: three, terms: [1, 1] }).core.deadline;
    assertEquals(drawn, 1500);
    // Before the minimum timeout, the leader may still be alive.
    assertEquals(deadlineAfter(three, 999, 1), drawn);
    assertEquals(deadlineAfter(three, 1000, 1), 1000);
    // An up-to-date candidate gets the vote and may win.
    assertEquals(deadlineAfter(three, 1000, 3), drawn);
    // Two other voters may compete, so the delay is up to two 100 ms heartbeats. The random factor
    // is 0.5.
    assertEquals(deadlineAfter([...three, "d", "e"], 1000, 1), 1100);
    assertEquals(deadlineAfter([...three, "d", "e"], 1000, 1, { maxCampaignSlotMs: 30 }), 1030);
  });

  it("collide in under 30% of first rounds among five nodes", () => {
    let conflicts = 0;
    for (let seed = 0; seed < 200; seed++) {
      const random = seeded(seed);
      const ids = ["a", "b", "c", "d", "e"];
      const deadlines = ids.map((id) =>
        new RaftCore({ id, recovered: stateWith(ids, []), random, now: 0, applied: 1 }).deadline
      ).sort((a, b) => a - b);
      // A round trip of 50 ms.
      if (deadlines[1]! - deadlines[0]! < 50) conflicts++;
    }
    assert(conflicts < 60, `${conflicts} of 200`);
  });
});

describe("a new leader's no-op", () => {
  it("is appended regardless of the quota", () => {
    const solo = new Solo({ terms: [1], options: { maxUncommittedBytes: 1 } });
    const [write] = of(solo.lead(), "persist");
    const [noop] = write!.entries;
    assertEquals([noop!.index, noop!.term, noop!.kind, noop!.data.length], [3, 2, "noop", 0]);
    assertEquals(solo.core.status.uncommittedBytes, 0);
  });
});
