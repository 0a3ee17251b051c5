import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster } from "./_harness.ts";
import { beat, failed, leader, read, ready } from "./_harness_reads.ts";
import { order, sent, Solo } from "./_harness_solo.ts";
import { bootstrapState } from "../bootstrap.ts";

describe("a leader serves reads once it has committed in its own term", () => {
  it("those that come before wait, and are answered then", () => {
    const solo = new Solo({ terms: [1, 1], hard: { commit: 2 } });
    solo.lead();
    solo.flush();
    assertEquals(order(read(solo, 1)), []);
    assertEquals(solo.core.status.pendingReads, 1);
    const effects = solo.acknowledge("b");
    const [round] = sent(effects, "heartbeat");
    assertEquals(ready(effects), []);
    assertEquals(ready(beat(solo, round!.round)), [[1, 4]]);
    assertEquals(solo.core.status.pendingReads, 0);
  });
});

describe("a quorum answers a round that began after the read", () => {
  it("at once, not with the next heartbeat", () => {
    const solo = leader();
    const effects = read(solo, 1);
    assertEquals(order(effects), ["send:heartbeat", "send:heartbeat"]);
    assertEquals(ready(beat(solo, sent(effects, "heartbeat")[0]!.round)), [[1, 2]]);
  });

  it("an answer to an earlier round, however late, confirms nothing", () => {
    const solo = leader();
    const before = sent(solo.wait(100), "heartbeat")[0]!.round;
    const round = sent(read(solo, 1), "heartbeat")[0]!.round;
    assert(round > before);
    assertEquals(ready(beat(solo, before)), []);
    assertEquals(ready(solo.acknowledge("b")), [], "neither do appends");
    assertEquals(ready(beat(solo, round)), [[1, 2]]);
  });

  it("a round serves earlier reads, and later ones wait for the next", () => {
    const solo = leader();
    const first = sent(read(solo, 1), "heartbeat")[0]!.round;
    assertEquals(order(read(solo, 2)), []);
    assertEquals(order(read(solo, 3)), []);
    const effects = beat(solo, first);
    assertEquals(ready(effects), [[1, 2]]);
    const second = sent(effects, "heartbeat")[0]!.round;
    assertEquals(second, first + 1);
    assertEquals(ready(beat(solo, second)), [[2, 2], [3, 2]]);
  });

  it("what is lost is asked again by the next heartbeat, and a late answer to the first counts", () => {
    for (const answered of [0, 1]) {
      const solo = leader();
      const { round } = sent(read(solo, 1), "heartbeat")[0]!;
      assertEquals(sent(solo.wait(100), "heartbeat")[0]!.round, round + 1);
      assertEquals(ready(beat(solo, round + answered)), [[1, 2]]);
    }
  });

  it("waiting reads use the next heartbeat if the round is lost", () => {
    const solo = leader();
    const first = sent(read(solo, 1), "heartbeat")[0]!.round;
    read(solo, 2);
    const [again] = sent(solo.wait(100), "heartbeat");
    assertEquals(again!.round, first + 1);
    assertEquals(ready(beat(solo, first + 1)), [[1, 2], [2, 2]]);
  });

  it("of five, two others are needed, each counted once; learners and strangers are not", () => {
    const solo = new Solo({ members: ["a", "b", "c", "d", "e"] });
    solo.lead();
    solo.flush();
    for (const id of ["b", "c"]) solo.acknowledge(id);
    const round = sent(read(solo, 1), "heartbeat")[0]!.round;
    for (const from of ["b", "b", "x"]) assertEquals(ready(beat(solo, round, from)), []);
    assertEquals(ready(beat(solo, round, "c")), [[1, 2]]);
    const cluster = new Cluster({
      members: [{ id: "a", address: "a" }, { id: "b", address: "b" }, {
        id: "l",
        address: "l",
        voter: false,
      }],
    });
    cluster.elect("a");
    cluster.filter = (m) => m.from !== "b";
    cluster.step("a", { type: "readIndex", read: 1 });
    cluster.settle();
    assertEquals(ready(cluster.at("a").events), []);
  });

  it("a round that never began confirms nothing", () => {
    const solo = leader();
    read(solo, 1);
    assertEquals(ready(beat(solo, 99)), []);
  });

  it("a deposed leader's answers, delayed across an election, are stale by their term", () => {
    const cluster = new Cluster({ members: ["a", "b", "c"] });
    cluster.elect("a");
    cluster.step("a", { type: "readIndex", read: 1 });
    const asked = cluster.network.splice(0);
    cluster.partition(["a"], ["b", "c"]);
    cluster.now = 5000;
    cluster.elect("b");
    cluster.propose("b", "x");
    cluster.settle();
    cluster.heal();
    cluster.at("a").events = [];
    for (const message of asked) cluster.receive(message);
    cluster.settle();
    assertEquals(ready(cluster.at("a").events), []);
    assertEquals(failed(cluster.at("a").events), [[1, "lostLeadership"]]);
  });
});

describe("the index is the commit index when the read came, or later", () => {
  it("never earlier", () => {
    const solo = leader();
    const first = sent(read(solo, 1), "heartbeat")[0]!.round;
    read(solo, 2);
    solo.propose("x");
    solo.flush();
    solo.acknowledge("b");
    read(solo, 3);
    const effects = beat(solo, first);
    assertEquals(ready(effects), [[1, 2]]);
    assertEquals(ready(beat(solo, first + 1)), [[2, 3], [3, 3]]);
  });

  it("a deposed leader fails what waits", () => {
    const solo = leader();
    read(solo, 1);
    read(solo, 2);
    const effects = solo.receive({ type: "heartbeat", term: 9, commit: 0, round: 0 });
    assertEquals(failed(effects), [[1, "lostLeadership"], [2, "lostLeadership"]]);
    assertEquals(solo.core.status.pendingReads, 0);
  });
});

describe("a sole voter serves reads immediately", () => {
  it("after its first entry", () => {
    const solo = new Solo({ members: ["a"] });
    solo.lead();
    assertEquals(ready(read(solo, 1)), []);
    const effects = solo.flush();
    assertEquals(ready(effects), [[1, 2]]);
    assertEquals(ready(read(solo, 2)), [[2, 2]]);
  });

  it("without a word to learners", () => {
    const members = [{ id: "a", address: "a" }, { id: "l", address: "l", voter: false }];
    const solo = new Solo({ recovered: bootstrapState(members) });
    solo.lead();
    solo.flush();
    assertEquals(order(read(solo, 1)), ["readReady"]);
  });
});

describe("reads of followers", () => {
  const follower = () => {
    const solo = new Solo();
    solo.append(2, [1, 1], [2], 2);
    solo.flush();
    return solo;
  };

  it("go to the leader together, without a term", () => {
    const solo = follower();
    const [asked] = sent(read(solo, 1), "readIndex");
    assertEquals([asked!.to, asked!.term], ["b", 0]);
    assertEquals(order(read(solo, 2)), []);
    assertEquals(order(read(solo, 3)), []);
    const effects = solo.receive({ type: "readIndexReply", term: 0, read: asked!.read, index: 2 });
    assertEquals(ready(effects), [[1, 2]]);
    const [again] = sent(effects, "readIndex");
    assertEquals(
      ready(solo.receive({ type: "readIndexReply", term: 0, read: again!.read, index: 5 })),
      [[2, 5], [3, 5]],
    );
  });

  it("answers to other questions, and of others, are ignored", () => {
    const solo = follower();
    const number = sent(read(solo, 1), "readIndex")[0]!.read;
    const reply = { type: "readIndexReply", term: 0, index: 9 } as const;
    assertEquals(order(solo.receive({ ...reply, read: number - 1 })), []);
    assertEquals(order(solo.receive({ ...reply, read: number, from: "c" })), []);
    assertEquals(ready(solo.receive({ ...reply, read: number })), [[1, 9]]);
    assertEquals(order(solo.receive({ ...reply, read: number })), []);
  });

  it("are asked again when lost, and given up after T", () => {
    const solo = follower();
    const number = sent(read(solo, 1), "readIndex")[0]!.read;
    for (let i = 0; i < 9; i++) {
      assertEquals(sent(solo.wait(100), "readIndex").map((m) => m.read), [number]);
    }
    assertEquals(failed(solo.wait(100)), [[1, "noLeader"]]);
  });

  it("fail when the leader is unknown, changes or cannot serve them", () => {
    const solo = new Solo();
    assertEquals(failed(read(solo, 1)), [[1, "noLeader"]]);
    const other = follower();
    read(other, 1);
    read(other, 2);
    const effects = other.receive({
      type: "heartbeat",
      from: "c",
      term: 3,
      commit: 0,
      round: 0,
    });
    assertEquals(failed(effects), [[1, "lostLeadership"], [2, "lostLeadership"]]);
    const refused = follower();
    const number = sent(read(refused, 1), "readIndex")[0]!.read;
    assertEquals(
      failed(refused.receive({ type: "readIndexReply", term: 0, read: number, index: 0 })),
      [[1, "overloaded"]],
    );
  });

  it("of learners too are answered by the leader, through a quorum", () => {
    const cluster = new Cluster({
      members: ["a", "b", "c"].map((id) => ({ id, address: id, voter: id !== "c" })),
    });
    cluster.elect("a");
    cluster.propose("a", "x");
    cluster.settle();
    cluster.step("c", { type: "readIndex", read: 1 });
    cluster.settle();
    assertEquals(ready(cluster.at("c").events), [[1, 3]]);
  });

  it("a non-leader, or a leader that does not know the sender, returns index 0", () => {
    const reply = (solo: Solo, from: string) =>
      sent(solo.receive({ type: "readIndex", from, term: 0, read: 8 }), "readIndexReply")
        .map((m) => [m.read, m.index]);
    assertEquals(reply(new Solo(), "b"), [[8, 0]]);
    assertEquals(reply(leader(), "x"), [[8, 0]]);
    assertEquals(reply(leader(), "b"), []);
  });
});

describe("reads are bounded", () => {
  it("on leaders, for local and forwarded reads", () => {
    const solo = leader({ options: { maxPendingReads: 2 } });
    read(solo, 1);
    solo.receive({ type: "readIndex", term: 0, read: 7 });
    assertEquals(failed(read(solo, 2)), [[2, "overloaded"]]);
    const effects = solo.receive({ type: "readIndex", from: "c", term: 0, read: 8 });
    assertEquals(sent(effects, "readIndexReply").map((m) => m.index), [0]);
  });

  it("on followers", () => {
    const solo = new Solo({ options: { maxPendingReads: 2 } });
    solo.append(2, [1, 1], [2], 2);
    read(solo, 1);
    read(solo, 2);
    assertEquals(failed(read(solo, 3)), [[3, "overloaded"]]);
  });
});
