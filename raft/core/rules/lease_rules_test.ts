import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster } from "./_harness.ts";
import { beat, leader, read, ready } from "./_harness_reads.ts";
import { order, sent, Solo } from "./_harness_solo.ts";

describe("lease reads", () => {
  const options = { leaseReads: true, maxClockDrift: 0.1 } as const;
  const begin = () => {
    const solo = new Solo({ options });
    solo.now = 2000;
    solo.leadAndCommit();
    return solo;
  };
  /** Another leads for a while, and hands leadership back. */
  const reignAgain = (solo: Solo) => {
    solo.receive({ type: "heartbeat", term: 5, commit: 0, round: 0 });
    solo.receive({ type: "timeoutNow", term: 5 });
    solo.flush();
    solo.receive({ type: "voteReply", term: 6, preVote: false, granted: true });
    solo.flush();
    solo.acknowledge("b");
  };

  it("are off unless asked for", () => {
    const solo = leader();
    const [round] = sent(solo.wait(100), "heartbeat");
    beat(solo, round!.round);
    assertEquals(ready(read(solo, 1)), []);
  });

  it("are answered at once while a lease holds, which counts from when the round was sent", () => {
    const solo = begin();
    assertEquals(ready(read(solo, 1)), [], "no lease yet");
    const began = solo.now;
    const [round] = sent(solo.effects, "heartbeat");
    solo.now += 300;
    beat(solo, round!.round);
    assertEquals(ready(read(solo, 2)), [[2, 2]]);
    solo.now = began + 899;
    assertEquals(ready(read(solo, 3)), [[3, 2]]);
    solo.now = began + 900;
    assertEquals(ready(read(solo, 4)), [], "T less the drift");
  });

  it("a read that wants a round gets one, whatever lease holds", () => {
    const solo = begin();
    const [round] = sent(solo.wait(100), "heartbeat");
    beat(solo, round!.round);
    const effects = solo.step({ type: "readIndex", read: 1, byRound: true });
    assertEquals(ready(effects), []);
    assertEquals(ready(read(solo, 2)), [[2, 2]]);
    assertEquals(ready(beat(solo, sent(effects, "heartbeat")[0]!.round)), [[1, 2]]);
  });

  it("a process that was paused finds its lease over", () => {
    const solo = begin();
    const [round] = sent(solo.wait(100), "heartbeat");
    beat(solo, round!.round);
    solo.now += 5000;
    assertEquals(ready(read(solo, 1)), []);
  });

  it("are disabled for the term after TimeoutNow is sent", () => {
    const solo = begin();
    const [round] = sent(solo.wait(100), "heartbeat");
    beat(solo, round!.round);
    solo.step({ type: "transferLeadership", to: "b" });
    assertEquals(ready(read(solo, 1)), []);
    solo.now += 1001;
    solo.step({ type: "timeout" });
    assertEquals(ready(read(solo, 2)), []);
  });

  it("a restarted voter grants no vote for one election timeout", () => {
    const vote = {
      type: "vote",
      term: 5,
      lastIndex: 9,
      lastTerm: 4,
      preVote: false,
      transfer: false,
    } as const;
    const solo = new Solo({ options });
    solo.now = 999;
    assertEquals(order(solo.receive(vote)), []);
    solo.step({ type: "campaign" });
    assertEquals(solo.core.status.role, "follower");
    solo.now = 1000;
    assertEquals(sent(solo.receive(vote), "voteReply")[0]!.granted, true);
  });

  it("a follower in its leader's lease does not campaign, though told to", () => {
    const solo = new Solo({ options });
    solo.now = 1500;
    solo.append(2, [1, 1], []);
    solo.step({ type: "campaign" });
    assertEquals(solo.core.status.role, "follower");
  });

  it("a follower does not forget its leader, though told to", () => {
    const solo = new Solo({ options });
    solo.append(2, [1, 1], []);
    solo.step({ type: "forgetLeader" });
    assertEquals(solo.core.status.leader, "b");
  });

  it("a new term starts without a lease", () => {
    const solo = begin();
    const [round] = sent(solo.wait(100), "heartbeat");
    beat(solo, round!.round);
    assertEquals(ready(read(solo, 1)), [[1, 2]]);
    reignAgain(solo);
    assertEquals([solo.core.status.role, solo.core.status.commitIndex], ["leader", 3]);
    assertEquals(ready(read(solo, 2)), []);
  });

  it("a later term re-enables leases", () => {
    const solo = begin();
    solo.step({ type: "transferLeadership", to: "b" });
    reignAgain(solo);
    const [round] = sent(solo.wait(100), "heartbeat");
    beat(solo, round!.round);
    assertEquals(ready(read(solo, 1)), [[1, 3]]);
  });

  it("a voter keeps what its answer promised, though something of a later term reaches it", () => {
    // Such as a late refusal of its own candidacy: it follows nobody then, and yet the leader reads by the lease that it was given.
    const solo = new Solo({ options });
    solo.now = 2000;
    solo.receive({ type: "heartbeat", term: 2, commit: 0, round: 7 });
    solo.receive({ type: "voteReply", from: "c", term: 5, preVote: false, granted: false });
    assertEquals([solo.core.status.term, solo.core.status.leader], [5, undefined]);
    const vote = { type: "vote", from: "c", lastIndex: 9, lastTerm: 4 } as const;
    solo.now = 2999;
    for (const preVote of [true, false]) {
      for (const term of [5, 6]) {
        assertEquals(order(solo.receive({ ...vote, term, preVote, transfer: false })), []);
      }
    }
    solo.step({ type: "campaign" });
    assertEquals([solo.core.status.role, solo.core.status.term], ["follower", 5]);
    assertEquals(
      sent(solo.receive({ ...vote, term: 4, preVote: true, transfer: false }), "voteReply").length,
      1,
      "an old candidate is told of the term",
    );
    solo.now = 3000;
    const effects = solo.receive({ ...vote, term: 6, preVote: false, transfer: false });
    assertEquals(sent(effects, "voteReply")[0]!.granted, true);
  });

  it("a deposed leader's lease is over before another can commit", () => {
    // The promise of b outlives a term that it hears of by the way: c is not elected while a may still read.
    const cluster = new Cluster({ members: ["a", "b", "c"], options });
    cluster.advance(1000);
    cluster.elect("a");
    cluster.advance(300);
    cluster.partition(["a", "b"], ["c"]);
    cluster.advance(950);
    cluster.filter = (m) => m.from !== "a" && m.to !== "a";
    cluster.receive({
      type: "voteReply",
      from: "c",
      to: "b",
      term: 3,
      preVote: false,
      granted: false,
    });
    const beganAt = cluster.now;
    let reads = 0;
    while (cluster.leader?.id === "a" && cluster.now < beganAt + 5000) {
      cluster.at("a").events = [];
      cluster.step("a", { type: "readIndex", read: 1 });
      if (ready(cluster.at("a").events).length > 0) {
        reads++;
        cluster.step("c", { type: "campaign" });
        cluster.settle();
        assertEquals(cluster.leaders.map(({ id }) => id), ["a"], `at ${cluster.now - beganAt} ms`);
      }
      cluster.advance(50);
    }
    assert(reads > 5, `${reads} reads by the lease`);
    assertEquals(cluster.leaders, []);
  });

  it("another configuration ends a lease", () => {
    const solo = begin();
    const [round] = sent(solo.wait(100), "heartbeat");
    beat(solo, round!.round);
    solo.step({
      type: "changeConfig",
      proposal: 1,
      change: {
        type: "change",
        changes: [{ type: "addVoter", id: "d", address: "d" }],
        transition: "auto",
      },
    });
    assertEquals(ready(read(solo, 1)), []);
  });
});
