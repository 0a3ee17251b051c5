// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster } from "./_harness.ts";
import { beat, failed, leader, read, ready } from "./_harness_reads.ts";
import { order, sent, Solo } from "./_harness_solo.ts";
import { bootstrapState } from "../bootstrap.ts";

describe("a new leader", () => {
  it("holds reads until it has committed in its term", () => {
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

describe("a read's heartbeat round", () => {
  it("starts immediately", () => {
    const solo = leader();
    const effects = read(solo, 1);
    assertEquals(order(effects), ["send:heartbeat", "send:heartbeat"]);
    assertEquals(ready(beat(solo, sent(effects, "heartbeat")[0]!.round)), [[1, 2]]);
  });

  it("is not completed by a response to an earlier round", () => {
    const solo = leader();
    const before = sent(solo.wait(100), "heartbeat")[0]!.round;
    const round = sent(read(solo, 1), "heartbeat")[0]!.round;
    assert(round > before);
    assertEquals(ready(beat(solo, before)), []);
    assertEquals(ready(solo.acknowledge("b")), [], "append responses do not count");
    assertEquals(ready(beat(solo, round)), [[1, 2]]);
  });

  it("serves earlier reads, while later ones wait for the next", () => {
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

  it("does not hold back a later read for more than a quarter of a heartbeat", () => {
    const solo = leader();
    const first = sent(read(solo, 1), "heartbeat")[0]!.round;
    solo.wait(24);
    assertEquals(order(read(solo, 2)), []);
    solo.wait(1);
    assertEquals(sent(read(solo, 3), "heartbeat")[0]!.round, first + 1);
    assertEquals(order(read(solo, 4)), []);
    assertEquals(ready(beat(solo, first)), [[1, 2]]);
    assertEquals(ready(beat(solo, first + 1)), [[2, 2], [3, 2]]);
  });

  it("is retried by the next heartbeat, and completes on either response", () => {
    for (const roundOffset of [0, 1]) {
      const solo = leader();
      const { round } = sent(read(solo, 1), "heartbeat")[0]!;
      assertEquals(sent(solo.wait(100), "heartbeat")[0]!.round, round + 1);
      assertEquals(ready(beat(solo, round + roundOffset)), [[1, 2]]);
    }
  });

  it("is merged with waiting reads when it is retried", () => {
    const solo = leader();
    const first = sent(read(solo, 1), "heartbeat")[0]!.round;
    read(solo, 2);
    const [again] = sent(solo.wait(100), "heartbeat");
    assertEquals(again!.round, first + 1);
    assertEquals(ready(beat(solo, first + 1)), [[1, 2], [2, 2]]);
  });

  it("needs a majority of distinct voters", () => {
    const solo = new Solo({ members: ["a", "b", "c", "d", "e"] });
    solo.lead();
    solo.flush();
    for (const id of ["b", "c"]) solo.acknowledge(id);
    const round = sent(read(solo, 1), "heartbeat")[0]!.round;
    for (const from of ["b", "b", "x"]) assertEquals(ready(beat(solo, round, from)), []);
    assertEquals(ready(beat(solo, round, "c")), [[1, 2]]);
    const cluster = new Cluster({
      members: [
        { id: "a", address: "a" },
        { id: "b", address: "b" },
        { id: "l", address: "l", voter: false },
      ],
    });
    cluster.elect("a");
    cluster.filter = (m) => m.from !== "b";
    cluster.step("a", { type: "readIndex", read: 1 });
    cluster.drain();
    assertEquals(ready(cluster.at("a").events), []);
  });

  it("is not completed by a response to a future round", () => {
    const solo = leader();
    read(solo, 1);
    assertEquals(ready(beat(solo, 99)), []);
  });

  it("fails on a deposed leader when delayed across an election", () => {
    const cluster = new Cluster({ members: ["a", "b", "c"] });
    cluster.elect("a");
    cluster.step("a", { type: "readIndex", read: 1 });
    const delayed = cluster.network.splice(0);
    cluster.partition(["a"], ["b", "c"]);
    cluster.now = 5000;
    cluster.elect("b");
    cluster.propose("b", "x");
    cluster.drain();
    cluster.heal();
    cluster.at("a").events = [];
    for (const message of delayed) cluster.receive(message);
    cluster.drain();
    assertEquals(ready(cluster.at("a").events), []);
    assertEquals(failed(cluster.at("a").events), [[1, "lostLeadership"]]);
  });
});

describe("a pending read", () => {
  it("gets at least the commit index at its arrival", () => {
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

  it("fails when the leader steps down", () => {
    const solo = leader();
    read(solo, 1);
    read(solo, 2);
    const effects = solo.receive({ type: "heartbeat", term: 9, commit: 0, round: 0 });
    assertEquals(failed(effects), [[1, "lostLeadership"], [2, "lostLeadership"]]);
    assertEquals(solo.core.status.pendingReads, 0);
  });
});

describe("a sole voter", () => {
  it("serves reads immediately after its first commit", () => {
    const solo = new Solo({ members: ["a"] });
    solo.lead();
    assertEquals(ready(read(solo, 1)), []);
    const effects = solo.flush();
    assertEquals(ready(effects), [[1, 2]]);
    assertEquals(ready(read(solo, 2)), [[2, 2]]);
  });

  it("serves reads without contacting learners", () => {
    const members = [{ id: "a", address: "a" }, { id: "l", address: "l", voter: false }];
    const solo = new Solo({ recovered: bootstrapState(members) });
    solo.lead();
    solo.flush();
    assertEquals(order(read(solo, 1)), ["readReady"]);
  });
});

describe("follower reads", () => {
  const follower = () => {
    const solo = new Solo();
    solo.append(2, [1, 1], [2], 2);
    solo.flush();
    return solo;
  };

  it("are forwarded in batches, without a term", () => {
    const solo = follower();
    const [request] = sent(read(solo, 1), "readIndex");
    assertEquals([request!.to, request!.term], ["b", 0]);
    assertEquals(order(read(solo, 2)), []);
    assertEquals(order(read(solo, 3)), []);
    const effects = solo.receive({
      type: "readIndexReply",
      term: 0,
      read: request!.read,
      index: 2,
    });
    assertEquals(ready(effects), [[1, 2]]);
    const [again] = sent(effects, "readIndex");
    assertEquals(
      ready(solo.receive({ type: "readIndexReply", term: 0, read: again!.read, index: 5 })),
      [[2, 5], [3, 5]],
    );
  });

  it("ignore responses with the wrong request ID or sender", () => {
    const solo = follower();
    const number = sent(read(solo, 1), "readIndex")[0]!.read;
    const reply = { type: "readIndexReply", term: 0, index: 9 } as const;
    assertEquals(order(solo.receive({ ...reply, read: number - 1 })), []);
    assertEquals(order(solo.receive({ ...reply, read: number, from: "c" })), []);
    assertEquals(ready(solo.receive({ ...reply, read: number })), [[1, 9]]);
    assertEquals(order(solo.receive({ ...reply, read: number })), []);
  });

  it("are retried, and fail after an election timeout", () => {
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

  it("also work on learners", () => {
    const cluster = new Cluster({
      members: ["a", "b", "c"].map((id) => ({ id, address: id, voter: id !== "c" })),
    });
    cluster.elect("a");
    cluster.propose("a", "x");
    cluster.drain();
    cluster.step("c", { type: "readIndex", read: 1 });
    cluster.drain();
    assertEquals(ready(cluster.at("c").events), [[1, 3]]);
  });

  it("get index 0 from a non-leader, or from a leader that does not know the sender", () => {
    const reply = (solo: Solo, from: string) =>
      sent(solo.receive({ type: "readIndex", from, term: 0, read: 8 }), "readIndexReply")
        .map((m) => [m.read, m.index]);
    assertEquals(reply(new Solo(), "b"), [[8, 0]]);
    assertEquals(reply(leader(), "x"), [[8, 0]]);
    assertEquals(reply(leader(), "b"), []);
  });
});

describe("maxPendingReads", () => {
  it("limits local and forwarded reads on a leader", () => {
    const solo = leader({ options: { maxPendingReads: 2 } });
    read(solo, 1);
    solo.receive({ type: "readIndex", term: 0, read: 7 });
    assertEquals(failed(read(solo, 2)), [[2, "overloaded"]]);
    const effects = solo.receive({ type: "readIndex", from: "c", term: 0, read: 8 });
    assertEquals(sent(effects, "readIndexReply").map((m) => m.index), [0]);
  });

  it("limits reads on a follower", () => {
    const solo = new Solo({ options: { maxPendingReads: 2 } });
    solo.append(2, [1, 1], [2], 2);
    read(solo, 1);
    read(solo, 2);
    assertEquals(failed(read(solo, 3)), [[3, "overloaded"]]);
  });
});
