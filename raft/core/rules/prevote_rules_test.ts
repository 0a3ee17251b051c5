// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster } from "./_harness.ts";
import { order, sent, Solo } from "./_harness_solo.ts";

describe("leader stickiness", () => {
  const vote = (preVote: boolean, transfer: boolean): Parameters<Solo["receive"]>[0] => ({
    type: "vote",
    from: "c",
    term: 9,
    lastIndex: 9,
    lastTerm: 8,
    preVote,
    transfer,
  });

  it("ignores vote requests for the base timeout, not the randomized one", () => {
    for (const preVote of [false, true]) {
      const solo = new Solo();
      solo.append(2, [1, 1], []);
      solo.now = 999;
      assertEquals(order(solo.receive(vote(preVote, false))), []);
      assertEquals(solo.core.status.term, 2);
      solo.now = 1000;
      assertEquals(sent(solo.receive(vote(preVote, false)), "voteReply")[0]!.granted, true);
    }
  });

  it("is bypassed by a leadership transfer", () => {
    const solo = new Solo();
    solo.append(2, [1, 1], []);
    assertEquals(sent(solo.receive(vote(false, true)), "voteReply")[0]!.granted, true);
  });

  it("applies to a leader with quorum contact", () => {
    const solo = new Solo();
    solo.lead();
    assertEquals(order(solo.receive(vote(false, false))), []);
    assertEquals(solo.core.status.role, "leader");
  });

  it("requires CheckQuorum, without which a stale leader would never step down", () => {
    const solo = new Solo({ options: { checkQuorum: false } });
    solo.append(2, [1, 1], []);
    assertEquals(sent(solo.receive(vote(false, false)), "voteReply")[0]!.granted, true);
  });
});

describe("pre-votes", () => {
  const request = { type: "vote", lastIndex: 9, lastTerm: 4, transfer: false } as const;

  it("for a higher term are granted despite an earlier vote, and reset no timer", () => {
    const solo = new Solo({ hard: { term: 5, votedFor: "c" } });
    const { deadline } = solo.core;
    solo.now = 500;
    const effects = solo.receive({ ...request, term: 6, preVote: true });
    assertEquals(order(effects), ["send:voteReply"]);
    const [reply] = sent(effects, "voteReply");
    assertEquals([reply!.granted, reply!.term], [true, 6]);
    assertEquals(solo.core.deadline, deadline);
    assertEquals(solo.core.status.votedFor, "c");
  });

  it("are rejected with the local term, which a pre-candidate adopts if higher", () => {
    const refused = new Solo({ hard: { term: 5 }, terms: [5] });
    const [reply] = sent(
      refused.receive({ ...request, term: 6, lastIndex: 1, lastTerm: 1, preVote: true }),
      "voteReply",
    );
    assertEquals([reply!.granted, reply!.term], [false, 5]);
    const solo = new Solo();
    solo.step({ type: "campaign" });
    solo.receive({ type: "voteReply", term: 5, preVote: true, granted: false });
    assertEquals([solo.core.status.role, solo.core.status.term], ["follower", 5]);
  });

  it("that fail never increase the term", () => {
    const cluster = new Cluster({ members: ["a", "b", "c"] });
    cluster.elect("b");
    cluster.partition(["a"], ["b", "c"]);
    cluster.advance(30_000);
    assertEquals(cluster.at("a").core.status.role, "preCandidate");
    assertEquals(cluster.at("a").core.status.term, 2);
    cluster.heal();
    cluster.advance(3000);
    assertEquals(cluster.leader!.id, "b");
    assertEquals(cluster.leader!.core.status.term, 2);
  });

  it("that arrive late count in a later round of the same term, but elect no leader", () => {
    const cluster = new Cluster({ members: ["a", "b", "c"] });
    cluster.elect("b");
    // a campaigns after a and c forget b. c's grant is delayed until both follow b again.
    for (const id of ["a", "c"]) cluster.step(id, { type: "forgetLeader" });
    cluster.step("a", { type: "campaign" });
    cluster.deliver(cluster.network.find((m) => m.type === "vote" && m.to === "c")!);
    const late = cluster.network.find((m) => m.type === "voteReply" && m.from === "c")!;
    cluster.network.length = 0;
    cluster.advance(300);
    assertEquals(cluster.at("c").core.status.leader, "b");
    // The requests of a's second round are lost, but the first round's grant counts.
    cluster.step("a", { type: "campaign" });
    cluster.network.length = 0;
    cluster.receive(late);
    assertEquals(
      [cluster.at("a").core.status.role, cluster.at("a").core.status.term],
      ["candidate", 3],
    );
    const requests = cluster.network.filter((m) => m.type === "vote" && !m.preVote);
    assertEquals(requests.length, 2);
    for (const message of requests) cluster.deliver(message);
    assertEquals(
      cluster.network.filter((m) => m.type === "voteReply"),
      [],
      "a node in contact with b grants no vote",
    );
    // The stuck candidate rejoins by deposing b once.
    cluster.advance(5000);
    assertEquals(cluster.leaders.length, 1);
    assert(cluster.leader!.core.status.term <= 4, "the term does not keep increasing");
  });
});

describe("pre-votes and leases", () => {
  it("let a quorum of pre-candidates replace a live leader", () => {
    const cluster = new Cluster({ members: ["a", "b", "c"] });
    cluster.elect("a");
    cluster.step("b", { type: "campaign" });
    cluster.drain();
    assertEquals(cluster.leader!.id, "a");
    // A pre-candidate has no leader, so it grants the other's pre-vote.
    cluster.filter = (m) => m.from !== "a" && m.to !== "a";
    cluster.step("b", { type: "campaign" });
    cluster.drain();
    assertEquals(cluster.leader!.id, "a");
    cluster.step("c", { type: "campaign" });
    cluster.drain();
    assertEquals(cluster.leader!.id, "c");
  });

  it("elect one leader after two simultaneous campaigns", () => {
    const cluster = new Cluster({ members: ["a", "b", "c", "d"], seed: 5 });
    for (const id of ["a", "b"]) cluster.step(id, { type: "campaign" });
    cluster.advance(6000);
    assertEquals(cluster.leaders.length, 1);
  });
});

describe("disruption", () => {
  it("a member unaware of its removal does not depose the leader", () => {
    const cluster = new Cluster({ members: ["a", "b", "c", "d"] });
    cluster.elect("a");
    cluster.partition(["a", "b", "c"], ["d"]);
    cluster.step("a", {
      type: "changeConfig",
      proposal: 1,
      change: { type: "change", changes: [{ type: "remove", id: "d" }], transition: "auto" },
    });
    cluster.advance(20_000);
    cluster.heal();
    cluster.advance(20_000);
    assertEquals([cluster.leader!.id, cluster.leader!.core.status.term], ["a", 2]);
  });

  it("an up-to-date member without leader contact causes no election and rejoins in the same term", () => {
    const cluster = new Cluster({ members: ["a", "b", "c"] });
    cluster.elect("a");
    cluster.filter = (m) => m.from !== "a" || m.to !== "c";
    cluster.advance(20_000);
    assertEquals([cluster.leader!.id, cluster.leader!.core.status.term], ["a", 2]);
    cluster.partition(["a", "b"], ["c"]);
    cluster.advance(20_000);
    cluster.heal();
    cluster.advance(20_000);
    assertEquals([cluster.leader!.id, cluster.leader!.core.status.term], ["a", 2]);
  });

  it("without PreVote, a candidate in a higher term rejoins by deposing the leader once", () => {
    const cluster = new Cluster({ members: ["a", "b", "c"], options: { preVote: false } });
    cluster.elect("a");
    cluster.partition(["a", "b"], ["c"]);
    cluster.advance(10_000);
    const { term } = cluster.at("c").core.status;
    assert(term > 4);
    cluster.heal();
    cluster.advance(10_000);
    assertEquals(cluster.leaders.length, 1);
    assert(cluster.leader!.core.status.term > term);
  });
});

describe("forgetLeader", () => {
  const vote = {
    type: "vote",
    from: "c",
    term: 3,
    lastIndex: 9,
    lastTerm: 2,
    preVote: true,
    transfer: false,
  } as const;

  it("lets a follower grant pre-votes early, changes neither term nor timer, and ends with the next heartbeat", () => {
    const solo = new Solo();
    solo.append(2, [1, 1], []);
    const { deadline } = solo.core;
    assertEquals(order(solo.receive(vote)), []);
    solo.step({ type: "forgetLeader" });
    solo.step({ type: "forgetLeader" });
    assertEquals([solo.core.status.leader, solo.core.status.term], [undefined, 2]);
    assertEquals(solo.core.deadline, deadline);
    assertEquals(sent(solo.receive(vote), "voteReply")[0]!.granted, true);
    assertEquals(
      sent(solo.receive({ ...vote, lastTerm: 0, lastIndex: 0 }), "voteReply")[0]!.granted,
      false,
    );
    solo.receive({ type: "heartbeat", term: 2, commit: 0, round: 0 });
    assertEquals(solo.core.status.leader, "b");
  });

  it("has no effect on a leader or with lease reads", () => {
    const leader = new Solo();
    leader.lead();
    leader.step({ type: "forgetLeader" });
    assertEquals(leader.core.status.leader, "a");
    const leased = new Solo({ options: { leaseReads: true } });
    leased.append(2, [1, 1], []);
    leased.step({ type: "forgetLeader" });
    assertEquals(leased.core.status.leader, "b");
  });
});

describe("stepDown", () => {
  it("lets the others elect a leader, although its own log is the longest", () => {
    const cluster = new Cluster({ members: ["a", "b", "c"] });
    cluster.elect("a");
    cluster.step("a", { type: "propose", proposal: 1, commands: [new Uint8Array(1)] });
    cluster.network.length = 0;
    cluster.step("a", { type: "stepDown" });
    assertEquals(cluster.leaders.length, 0);
    cluster.advance(9_000);
    assert(["b", "c"].includes(cluster.leader.id), `${cluster.leader.id} leads`);
  });

  it("delays the next campaign by ten timeouts, and has no effect on a follower", () => {
    const cluster = new Cluster({ members: ["a", "b", "c"] });
    cluster.elect("a");
    const deadlines = () => ["a", "b"].map((id) => cluster.at(id).core.deadline);
    const [, before] = deadlines();
    for (const id of ["a", "b"]) cluster.step(id, { type: "stepDown" });
    assertEquals(deadlines(), [cluster.now + 10_000, before]);
    assertEquals(cluster.at("b").core.status.leader, "a");
  });
});

describe("postponeElection", () => {
  it("keeps a sole voter from electing itself, until the last postponement has ended", () => {
    const cluster = new Cluster({ members: ["a"] });
    const leadsAfter = (ms) => (cluster.advance(ms), cluster.leader !== undefined);
    cluster.step("a", { type: "postponeElection", forMs: Infinity });
    assertEquals(leadsAfter(60_000), false);
    cluster.step("a", { type: "postponeElection", forMs: 500 });
    assertEquals([leadsAfter(499), leadsAfter(1)], [false, true]);
  });
});

describe("two pre-candidates at once", () => {
  function rolesAfterRace(breaksTies, longer) {
    const cluster = new Cluster({ members: ["a", "b", "c"], options: { breaksTies } });
    cluster.elect("a");
    if (longer !== undefined) {
      cluster.step("a", { type: "propose", proposal: 1, commands: [new Uint8Array(1)] });
      cluster.deliver(cluster.network.find(({ type, to }) => type === "append" && to === longer));
    }
    cluster.network.length = 0;
    for (const id of ["b", "c"]) cluster.step(id, { type: "campaign" });
    for (
      let hops = 0, next;
      hops < 20 && (next = cluster.network.find(({ to }) => to !== "a"));
      hops++
    ) {
      cluster.deliver(next);
    }
    return ["b", "c"].map((id) => cluster.at(id).core.status.role);
  }

  it("split the vote, unless ties are broken in favor of the lower id", () => {
    assertEquals(rolesAfterRace(false), ["candidate", "candidate"]);
    assertEquals(rolesAfterRace(true), ["leader", "follower"]);
  });

  it("elect the one with the longer log, whatever its id", () => {
    assertEquals(rolesAfterRace(true, "b"), ["leader", "follower"]);
    assertEquals(rolesAfterRace(true, "c"), ["follower", "leader"]);
  });

  it("yield to a higher id only if its log is ahead, and not once they are candidates", () => {
    const roleAfter = (lastIndex, lastTerm, preVote = true) => {
      const solo = new Solo({ options: { breaksTies: true, preVote } });
      solo.step({ type: "campaign" });
      solo.receive({ type: "vote", term: 5, lastIndex, lastTerm, preVote: true, transfer: false });
      return solo.core.status.role;
    };
    assertEquals(roleAfter(1, 1), "preCandidate");
    assertEquals([roleAfter(2, 1), roleAfter(1, 2)], ["follower", "follower"]);
    assertEquals(roleAfter(2, 1, false), "candidate");
  });
});

describe("a learner that is asked to campaign", () => {
  /** Only the learner has received the last command of a leader that has crashed. */
  function afterCampaign(learnersMayCampaign) {
    const members = [..."abcl"].map((id) => ({ id, address: id, voter: id !== "l" }));
    const cluster = new Cluster({ members, options: { learnersMayCampaign } });
    cluster.elect("a");
    cluster.filter = ({ to }) => to === "l";
    cluster.propose("a", "x");
    cluster.drain();
    cluster.crash("a");
    cluster.heal();
    for (const id of "bc") cluster.step(id, { type: "forgetLeader" });
    cluster.step("l", { type: "campaign" });
    cluster.drain();
    const { role } = cluster.at("l").core.status;
    cluster.advance(10_000);
    return [role, cluster.appliedCommands("b"), "bc".includes(cluster.leader.id)];
  }

  it("hands its log to the voters and steps down, if learnersMayCampaign is set", () => {
    assertEquals(afterCampaign(true), ["follower", ["x"], true]);
    assertEquals(afterCampaign(false), ["follower", [], true]);
  });
});

describe("quorumGraceMs", () => {
  it("delays the end of a leadership without quorum contact", () => {
    for (const quorumGraceMs of [0, 700]) {
      const cluster = new Cluster({ members: ["a", "b", "c"], options: { quorumGraceMs } });
      cluster.elect("a");
      const { core } = cluster.at("a");
      let nowMs = cluster.now;
      for (let steps = 0; steps < 50 && core.status.role === "leader"; steps++) {
        core.step({ type: "timeout" }, nowMs = core.deadline);
      }
      assertEquals(nowMs - cluster.now, 1_000 + quorumGraceMs);
    }
  });
});
