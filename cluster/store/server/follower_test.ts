// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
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
