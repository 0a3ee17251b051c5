// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { noLease } from "./_harness_logs.ts";
import { Cluster } from "./_harness.ts";
import { of, order, sent, Solo } from "./_harness_solo.ts";

describe("a response", () => {
  it("to a vote request waits for the write of term and vote", () => {
    const solo = new Solo();
    const effects = solo.receive({
      type: "vote",
      term: 5,
      lastIndex: 9,
      lastTerm: 4,
      preVote: false,
      transfer: false,
    });
    assertEquals(order(effects), ["role", "persist", "send:voteReply"]);
    assertEquals(of(effects, "persist")[0]!.hardState, { term: 5, votedFor: "b", commit: 1 });
    assertEquals(sent(effects, "voteReply")[0]!.granted, true);
  });

  it("to an append waits for the write of its entries", () => {
    const effects = new Solo().append(2, [1, 1], [2, 2]);
    assertEquals(order(effects), ["role", "persist", "send:appendReply"]);
  });

  it("waits at a barrier for an earlier step's write", () => {
    const solo = new Solo();
    solo.append(2, [1, 1], [2]);
    const again = solo.append(2, [1, 1], [2]);
    assertEquals(order(again), ["persist", "send:appendReply"]);
    const barrier = of(again, "persist")[0]!;
    assertEquals([barrier.entries.length, barrier.hardState, barrier.sync], [0, undefined, true]);
    solo.flush();
    assertEquals(order(solo.append(2, [1, 1], [2])), ["send:appendReply"]);
  });

  it("that rejects an append also waits for earlier writes", () => {
    const solo = new Solo();
    solo.append(2, [1, 1], [2]);
    assertEquals(order(solo.append(2, [9, 2], [2])), ["persist", "send:appendReply"]);
  });

  it("to a heartbeat does not wait for writes", () => {
    const solo = new Solo();
    solo.append(2, [1, 1], [2]);
    const effects = solo.receive({ type: "heartbeat", term: 2, commit: 0, round: 7 });
    assertEquals(order(effects), ["send:heartbeatReply"]);
  });
});

describe("a candidate", () => {
  it("persists its term and vote before requesting votes", () => {
    const solo = new Solo({ options: { preVote: false } });
    const effects = solo.step({ type: "campaign" });
    assertEquals(order(effects), ["role", "persist", "send:vote", "send:vote"]);
    assertEquals(of(effects, "persist")[0]!.hardState, { term: 2, votedFor: "a", commit: 1 });
  });

  it("requests pre-votes without a write", () => {
    const effects = new Solo().step({ type: "campaign" });
    assertEquals(order(effects), ["send:vote", "send:vote", "role"]);
  });

  it("cannot lead the same term twice after a crash", () => {
    // If requests overlapped the write, a candidate could win, replicate, crash with nothing on
    // disk, and win the same term again with different entries.
    const cluster = new Cluster({
      members: ["a", "b", "c"],
      options: noLease,
      immediateDisk: false,
    });
    cluster.step("a", { type: "campaign" });
    assertEquals(cluster.network, []);
    cluster.crash("a", 0);
    cluster.restart("a");
    assertEquals(cluster.at("a").core.status.term, 1);
    assertEquals(cluster.at("b").core.status.term, 1);
    // Once the write is durable, the term is never reused.
    cluster.step("a", { type: "campaign" });
    cluster.flush("a");
    assertEquals(cluster.network.length, 2);
    cluster.crash("a", 0);
    cluster.restart("a");
    assertEquals(cluster.at("a").core.status.term, 2);
    cluster.step("a", { type: "campaign" });
    assertEquals(cluster.at("a").core.status.term, 3);
  });
});

describe("the vote of a term", () => {
  const request = (from: string, term: number): Parameters<Solo["receive"]>[0] => ({
    type: "vote",
    from,
    term,
    lastIndex: 9,
    lastTerm: term - 1,
    preVote: false,
    transfer: false,
  });

  it("goes to the first candidate, which may request it again", () => {
    const solo = new Solo();
    const granted = (from: string, term: number) =>
      sent(solo.receive(request(from, term)), "voteReply")[0]!.granted;
    assertEquals(granted("b", 5), true);
    assertEquals(granted("c", 5), false);
    assertEquals(granted("b", 5), true);
    assertEquals(granted("c", 6), true);
  });

  it("is persisted even if the term is unchanged", () => {
    const effects = new Solo({ hard: { term: 5 } }).receive(request("b", 5));
    assertEquals(order(effects), ["persist", "send:voteReply"]);
    const [write] = of(effects, "persist");
    assertEquals([write!.hardState, write!.sync], [{ term: 5, votedFor: "b", commit: 1 }, true]);
  });

  it("survives a lost election and a restart", () => {
    const solo = new Solo({ options: noLease });
    solo.step({ type: "campaign" });
    solo.flush();
    for (const from of ["b", "c"]) {
      solo.receive({ type: "voteReply", from, term: 2, preVote: false, granted: false });
    }
    assertEquals(solo.core.status.role, "follower");
    assertEquals(solo.core.status.votedFor, "a");
    assertEquals(sent(solo.receive(request("b", 2)), "voteReply")[0]!.granted, false);
    const again = new Solo({ hard: { term: 7, votedFor: "b" } });
    assertEquals(sent(again.receive(request("c", 7)), "voteReply")[0]!.granted, false);
  });
});

describe("the election restriction (§5.4.1)", () => {
  it("compares last term, then last index, with the in-memory log", () => {
    const table: [lastIndex: number, lastTerm: number, granted: boolean][] = [
      [1, 4, true],
      [9, 2, false],
      [3, 3, true],
      [2, 3, false],
      [4, 3, true],
    ];
    for (const [lastIndex, lastTerm, granted] of table) {
      for (const preVote of [false, true]) {
        const solo = new Solo({ terms: [3, 3] });
        const effects = solo.receive({
          type: "vote",
          term: 5,
          lastIndex,
          lastTerm,
          preVote,
          transfer: false,
        });
        assertEquals(sent(effects, "voteReply")[0]!.granted, granted, `${lastIndex}/${lastTerm}`);
      }
    }
    // Entries that are not yet durable count too, which can only cause more rejections.
    const solo = new Solo();
    solo.append(2, [1, 1], [2, 2]);
    solo.now = 5000;
    const effects = solo.receive({
      type: "vote",
      from: "c",
      term: 3,
      lastIndex: 2,
      lastTerm: 2,
      preVote: false,
      transfer: false,
    });
    assertEquals(sent(effects, "voteReply")[0]!.granted, false);
  });
});

describe("a higher term", () => {
  const roles = {
    follower: () => new Solo({ options: noLease }),
    preCandidate: () => {
      const solo = new Solo({ options: { checkQuorum: false } });
      solo.step({ type: "campaign" });
      return solo;
    },
    candidate: () => {
      const solo = new Solo({ options: noLease });
      solo.step({ type: "campaign" });
      return solo;
    },
    leader: () => {
      const solo = new Solo({ options: noLease });
      solo.lead();
      return solo;
    },
  };
  for (const [role, begin] of Object.entries(roles)) {
    it(`is adopted by a ${role} from an append or vote request`, () => {
      const solo = begin();
      assertEquals(solo.core.status.role, role);
      solo.append(9, [1, 1], [9]);
      const { term, leader } = solo.core.status;
      assertEquals([solo.core.status.role, term, leader], ["follower", 9, "b"]);
      const voted = begin();
      voted.receive({
        type: "vote",
        term: 9,
        lastIndex: 9,
        lastTerm: 8,
        preVote: false,
        transfer: false,
      });
      assertEquals([voted.core.status.role, voted.core.status.term], ["follower", 9]);
      assertEquals([voted.core.status.votedFor, voted.core.status.leader], ["b", undefined]);
    });

    it(`in a pre-vote request does not affect a ${role}`, () => {
      const solo = begin();
      const before = solo.core.status;
      const effects = solo.receive({
        type: "vote",
        term: 9,
        lastIndex: 9,
        lastTerm: 8,
        preVote: true,
        transfer: false,
      });
      assertEquals(sent(effects, "voteReply")[0]!.granted, true);
      assertEquals(solo.core.status, before);
    });
  }

  it("in a granted pre-vote is not adopted", () => {
    const solo = new Solo({ members: ["a", "b", "c", "d", "e"] });
    solo.step({ type: "campaign" });
    solo.receive({ type: "voteReply", term: 2, preVote: true, granted: true });
    assertEquals([solo.core.status.role, solo.core.status.term], ["preCandidate", 1]);
  });
});

describe("stale terms", () => {
  it("a stale leader learns the current term and steps down", () => {
    const cluster = new Cluster({ members: ["a", "b", "c"] });
    cluster.elect("a");
    cluster.partition(["a"], ["b", "c"]);
    cluster.step("a", { type: "propose", proposal: 1, commands: [new Uint8Array(1)] });
    cluster.now = 3000;
    cluster.elect("b");
    cluster.heal();
    assertEquals(cluster.leaders.map((m) => m.id), ["a", "b"]);
    cluster.step("a", { type: "timeout" });
    cluster.drain();
    assertEquals(cluster.leaders.map((m) => m.id), ["b"]);
  });

  for (const options of [{}, noLease]) {
    it(`a stale append gets only the current term, with ${JSON.stringify(options)}`, () => {
      const solo = new Solo({ hard: { term: 5 }, options });
      const [reply] = sent(solo.append(4, [1, 1], []), "appendReply");
      assertEquals([reply!.term, reply!.rejected, reply!.index], [5, false, 0]);
    });
  }

  it("a learner in a higher term can still be promoted", () => {
    const cluster = new Cluster({ members: ["a"], blank: ["b"], options: noLease });
    cluster.elect("a");
    const change = (type: "addLearner" | "addVoter") =>
      cluster.step("a", {
        type: "changeConfig",
        proposal: 1,
        change: {
          type: "change",
          changes: [{ type, id: "b", address: "b:1" }],
          transition: "auto",
        },
      });
    change("addLearner");
    cluster.drain();
    // A removed node requests a vote from the learner, but not from the leader.
    cluster.receive({
      type: "vote",
      from: "c",
      to: "b",
      term: 9,
      lastIndex: 0,
      lastTerm: 0,
      preVote: false,
      transfer: false,
    });
    change("addVoter");
    cluster.advance(10_000);
    const { config, isConfigCommitted, term } = cluster.leader!.core.status;
    assertEquals([config.voters, isConfigCommitted], [["a", "b"], true]);
    assertEquals(cluster.at("b").core.status.term, term);
  });

  it("stale votes and pre-votes are rejected with the current term", () => {
    const solo = new Solo({ hard: { term: 5 } });
    const vote = { type: "vote", term: 4, lastIndex: 9, lastTerm: 3, transfer: false } as const;
    const [reply] = sent(solo.receive({ ...vote, preVote: true }), "voteReply");
    assertEquals([reply!.term, reply!.granted, reply!.preVote], [5, false, true]);
    const [refusal] = sent(solo.receive({ ...vote, preVote: false }), "voteReply");
    assertEquals([refusal!.term, refusal!.granted, refusal!.preVote], [5, false, false]);
  });

  it("an electable candidate catches up with the term of an unelectable one", () => {
    const cluster = new Cluster({ members: ["a", "b", "c"], options: noLease });
    cluster.elect("a");
    cluster.partition(["a", "b"], ["c"]);
    cluster.propose("a", "x");
    cluster.drain();
    // The partitioned c runs ahead in term. Afterwards only b campaigns, and can reach only c.
    for (let i = 0; i < 20; i++) cluster.step("c", { type: "campaign" });
    cluster.heal();
    cluster.filter = (m) => m.from !== "a" && m.to !== "a";
    cluster.step("b", { type: "campaign" });
    cluster.drain();
    assert(cluster.at("b").core.status.term >= cluster.at("c").core.status.term);
    cluster.elect("b");
    assertEquals(cluster.at("b").core.status.role, "leader");
  });

  it("a vote for an earlier candidacy does not count", () => {
    const solo = new Solo({ options: noLease });
    for (let i = 0; i < 2; i++) {
      solo.step({ type: "campaign" });
      solo.flush();
    }
    assertEquals([solo.core.status.role, solo.core.status.term], ["candidate", 3]);
    for (const from of ["b", "c"]) {
      solo.receive({ type: "voteReply", from, term: 2, preVote: false, granted: true });
    }
    assertEquals(solo.core.status.role, "candidate");
  });

  it("stale responses change no state", () => {
    const solo = new Solo({ options: noLease });
    solo.lead();
    const before = solo.core.status;
    solo.receive({ type: "voteReply", term: 1, preVote: false, granted: true });
    solo.receive({ type: "heartbeatReply", term: 1, round: 0 });
    solo.receive({
      type: "appendReply",
      term: 1,
      rejected: false,
      index: 2,
      hintIndex: 0,
      hintTerm: 0,
    });
    assertEquals(solo.core.status, before);
  });
});

describe("a candidate with a slow disk", () => {
  it("starts no new term until its candidacy is durable", () => {
    const solo = new Solo({ options: { preVote: false } });
    solo.step({ type: "campaign" });
    const { term } = solo.core.status;
    for (let i = 0; i < 5; i++) {
      solo.now = solo.core.deadline;
      assertEquals(order(solo.step({ type: "timeout" })), []);
    }
    assertEquals([solo.core.status.role, solo.core.status.term], ["candidate", term]);
    solo.flush();
    solo.now = solo.core.deadline;
    solo.step({ type: "timeout" });
    assertEquals(solo.core.status.term, term + 1);
  });
});
