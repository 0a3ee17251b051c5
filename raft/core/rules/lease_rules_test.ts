// @ts-nocheck: test code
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
  /** Another node becomes leader, then transfers leadership back. */
  const regainLeadership = (solo: Solo) => {
    solo.receive({ type: "heartbeat", term: 5, commit: 0, round: 0 });
    solo.receive({ type: "timeoutNow", term: 5 });
    solo.flush();
    solo.receive({ type: "voteReply", term: 6, preVote: false, granted: true });
    solo.flush();
    solo.acknowledge("b");
  };

  it("are disabled by default", () => {
    const solo = leader();
    const [round] = sent(solo.wait(100), "heartbeat");
    beat(solo, round!.round);
    assertEquals(ready(read(solo, 1)), []);
  });

  it("are immediate during a lease, which starts when its round is sent", () => {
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
    assertEquals(ready(read(solo, 4)), [], "the lease is T minus the drift");
  });

  it("are bypassed by byRound", () => {
    const solo = begin();
    const [round] = sent(solo.wait(100), "heartbeat");
    beat(solo, round!.round);
    const effects = solo.step({ type: "readIndex", read: 1, byRound: true });
    assertEquals(ready(effects), []);
    assertEquals(ready(read(solo, 2)), [[2, 2]]);
    assertEquals(ready(beat(solo, sent(effects, "heartbeat")[0]!.round)), [[1, 2]]);
  });

  it("are not served after a long process pause", () => {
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

  it("make a restarted voter withhold its vote for one election timeout", () => {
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

  it("make a follower ignore campaign during the lease", () => {
    const solo = new Solo({ options });
    solo.now = 1500;
    solo.append(2, [1, 1], []);
    solo.step({ type: "campaign" });
    assertEquals(solo.core.status.role, "follower");
  });

  it("make a follower ignore forgetLeader", () => {
    const solo = new Solo({ options });
    solo.append(2, [1, 1], []);
    solo.step({ type: "forgetLeader" });
    assertEquals(solo.core.status.leader, "b");
  });

  it("need a new lease in a new term", () => {
    const solo = begin();
    const [round] = sent(solo.wait(100), "heartbeat");
    beat(solo, round!.round);
    assertEquals(ready(read(solo, 1)), [[1, 2]]);
    regainLeadership(solo);
    assertEquals([solo.core.status.role, solo.core.status.commitIndex], ["leader", 3]);
    assertEquals(ready(read(solo, 2)), []);
  });

  it("are re-enabled in a later term", () => {
    const solo = begin();
    solo.step({ type: "transferLeadership", to: "b" });
    regainLeadership(solo);
    const [round] = sent(solo.wait(100), "heartbeat");
    beat(solo, round!.round);
    assertEquals(ready(read(solo, 1)), [[1, 3]]);
  });

  it("make a voter honor the lease even after it sees a higher term", () => {
    // A late vote rejection can raise the term and clear the leader, which still uses its lease.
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
      "a stale candidate is sent the current term",
    );
    solo.now = 3000;
    const effects = solo.receive({ ...vote, term: 6, preVote: false, transfer: false });
    assertEquals(sent(effects, "voteReply")[0]!.granted, true);
  });

  it("end on a deposed leader before another can commit", () => {
    // b honors the lease despite seeing a higher term, so c is not elected while a can serve reads.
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
        cluster.drain();
        assertEquals(cluster.leaders.map(({ id }) => id), ["a"], `at ${cluster.now - beganAt} ms`);
      }
      cluster.advance(50);
    }
    assert(reads > 5, `${reads} lease reads`);
    assertEquals(cluster.leaders, []);
  });

  it("need a new lease after a configuration change", () => {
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
