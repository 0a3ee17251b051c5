// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { NO_STATE } from "../../coordination/core/state.ts";
import { newReplica, TestLeader } from "../core/_harness.ts";
import { Follower } from "./follower.ts";
import { Replicas } from "./replicas.ts";

/** What the leader proposes after b's response. In its assignment 7 b lags; b has all entries, and another version. */
function wanted(version, list, isHandedOff = true) {
  const [id, replicas] = ["b~1#3", new Replicas()];
  replicas.apply(["make", 0, id, 2, true]);
  const record = {
    version,
    storeGeneration: 2,
    inSync: [],
    lagging: [],
    [list]: [{ member: "b~1", addedVersion: 3 }],
  };
  const assignments = { state: { partitions: [record] } };
  const follower = new Follower({
    replicas,
    assignments,
    member: () => "b~1",
    isHandedOff: () => isHandedOff,
  });
  follower.reconcile(0);
  return new TestLeader(newReplica(), { version: 7, inSync: ["a"], lagging: [id], minInSync: 1 })
    .exchange(id, { step: (append) => follower.handle(0, append) }).map(({ type }) => type);
}

describe("a replica that has caught up", () => {
  it("is promoted once the application has its own data", () => {
    assertEquals([wanted(7, "lagging", false), wanted(7, "lagging")], [[], ["promote"]]);
  });

  it("is not promoted while its member has not heard that it fell behind", () => {
    assertEquals(wanted(6, "inSync"), []);
  });

  it("is not promoted by what the application copied for an older assignment", () => {
    assertEquals([wanted(4, "lagging"), wanted(6, "lagging")], [[], []]);
  });
});

describe("a durable replica", () => {
  const OWN = { member: "b~1", addedVersion: 1 }, OTHER = { member: "a~1", addedVersion: 1 };
  const timelines = [{ id: "A", parent: "", fork: { position: 0, epoch: 0 }, version: 0 }];
  const from = { position: 1, epoch: 1 };

  function durable(fields) {
    const [replicas, requested] = [new Replicas(), []];
    replicas.apply(["make", 0, "b~1#1", 2, true]);
    const { replica } = replicas.get(0);
    replica.put({ ...from, timeMs: 0, writes: [["s\0k", "1"]] });
    replica.commit(1);
    replica.timelines = timelines;
    replicas.attach({ add() {} }, () => requested.push("copy"));
    const leader = { member: "a~1", epoch: 2 };
    const record = {
      version: 3,
      storeGeneration: 2,
      leader,
      inSync: [OTHER],
      lagging: [],
      ...fields,
    };
    const follower = new Follower({
      replicas,
      assignments: { state: { ...NO_STATE, partitions: [record] }, member() {} },
      budget: { admitSnapshot: () => true },
      member: () => "b~1",
      requestHistory: (partition) => requested.push(partition),
    });
    follower.reconcile(0);
    return { follower, replicas, replica, requested };
  }

  it("stays until its leader has answered", () => {
    const { follower, replicas, requested } = durable();
    assertEquals([replicas.all.size, follower.isUnassigned(0)], [1, true]);
    follower.dropUnassigned(0, { epoch: 2, timelines });
    assertEquals([replicas.all.size, follower.isUnassigned(0), requested], [0, false, [0]]);
  });

  it("is not emptied by a snapshot without a history", () => {
    const { follower, replica, requested } = durable({ lagging: [OWN] });
    const start = { type: "snapshot", to: "b~1#1", epoch: 2, snapshot: [2, 1], from };
    assertEquals([follower.handle(0, start), replica.isComplete], [undefined, true]);
    follower.handle(0, { ...start, timelines });
    assertEquals([replica.isComplete, requested], [false, []]);
  });

  it("asks each epoch's leader for its history once", () => {
    const { follower } = durable({ inSync: [OTHER, OWN] });
    const append = { type: "append", to: "b~1#1", inSync: true, previous: from, changes: [] };
    const responses = [[2], [2, timelines], [2], [3], [1]].map(([epoch, timelines]) =>
      follower.handle(0, { ...append, commitIndex: 1, epoch, timelines }).type
    );
    assertEquals(responses, ["needsHistory", "ack", "ack", "needsHistory", "fenced"]);
  });
});

describe("a replica that a snapshot transfer empties", () => {
  it("is not read, although its member has not heard that it fell behind", () => {
    const replicas = new Replicas();
    const record = {
      version: 3,
      storeGeneration: 2,
      inSync: [{ member: "b~1", addedVersion: 1 }],
      lagging: [],
    };
    const follower = new Follower({
      replicas,
      assignments: { state: { partitions: [record] }, member() {} },
      budget: { admitSnapshot: () => true },
      member: () => "b~1",
    });
    follower.reconcile(0);
    const local = replicas.get(0);
    assertEquals(local.isInSync, true);
    const from = { position: 9, epoch: 1 };
    follower.handle(0, { type: "snapshot", to: local.id, epoch: 1, snapshot: [1, 1], from });
    assertEquals([local.replica.isComplete, local.isInSync], [false, false]);
  });
});
