// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { newReplica } from "../_harness.ts";
import { Replicator } from "./replicator.ts";

/** Each change is an epoch. A negative one stands for a change without writes. */
function replicaOf({ log, committed = 0, loaded }) {
  const replica = newReplica();
  log.forEach((epoch, at) => {
    const writes = epoch < 0 ? [] : [[`s\0${at}`, "1"]];
    replica.put({ position: at + 1, epoch: Math.abs(epoch), timeMs: 0, writes });
  });
  replica.commit(committed);
  if (loaded !== undefined) replica.loadedEnd = replica.log.markAt(loaded);
  return replica;
}

/** Replicates until after the acknowledgement timeout. */
function replicate(leader, followerLog, fields = {}) {
  const follower = replicaOf(followerLog);
  const assignment = {
    version: 1,
    leader: "a",
    epoch: 9,
    inSync: ["a", "b"],
    lagging: [],
    down: [],
    minInSync: 1,
    ...fields,
  };
  const [effects, proposals] = [[], new Set()];
  const replicator = new Replicator(replicaOf(leader), assignment, 100, (one) => effects.push(one));
  for (const nowMs of [0, 60, 120]) {
    replicator.heartbeat(nowMs);
    while (effects.length > 0) {
      const effect = effects.shift();
      if (effect.type === "append") replicator.receive(effect, follower.step(effect), nowMs);
      else proposals.add(effect.type);
    }
  }
  const { log } = follower;
  return {
    proposals: [...proposals],
    lastEpoch: log.epochAt(log.lastIndex),
    committed: log.commitIndex,
  };
}

const LOADED = { log: [1, -9], committed: 1, loaded: 1 };
const YIELDS = { proposals: ["yield"], lastEpoch: 1, committed: 1 };
const OVERWRITES = { proposals: [], lastEpoch: 9, committed: 1 };

describe("a leader that has loaded its log from disk", () => {
  it("yields to a follower with writes that it lacks, and tells it of its commits", () => {
    for (const log of [[1, 1], [1, 1, -1], [1, -1, 1]]) {
      assertEquals(replicate(LOADED, { log }), YIELDS);
    }
  });

  it("compares only changes that differ and that the follower has not committed", () => {
    const leader = { log: [1, 1, -9], committed: 1, loaded: 2 };
    assertEquals(replicate(leader, { log: [1, 1], committed: 1 }), OVERWRITES);
  });

  it("overwrites changes without writes, and extends a shorter log", () => {
    for (const log of [[1, -2], [1], []]) assertEquals(replicate(LOADED, { log }), OVERWRITES);
  });

  it("yields to another loaded log only if that is later", () => {
    const leader = { log: [1, 2, -9], committed: 1, loaded: 2 };
    assertEquals(replicate(leader, { log: [1, 3], loaded: 2 }).proposals, ["yield"]);
    assertEquals(replicate(leader, { log: [1, 2, 2], loaded: 3 }).proposals, ["yield"]);
    assertEquals(replicate(leader, { log: [1, 1, 1], loaded: 3 }), OVERWRITES);
    assertEquals(replicate(leader, { log: [1, 2, 8], loaded: 2 }), OVERWRITES);
  });

  it("overwrites writes that contradict its own commits", () => {
    assertEquals(replicate({ ...LOADED, log: [2, -9] }, { log: [1, 1] }), OVERWRITES);
  });

  it("overwrites writes once it is confirmed", () => {
    assertEquals(replicate({ ...LOADED, loaded: undefined }, { log: [1, 1] }), OVERWRITES);
  });

  it("does not yield to a follower that cannot lead", () => {
    assertEquals(replicate(LOADED, { log: [1, 1] }, { down: ["b"] }).proposals, ["demote"]);
    assertEquals(
      replicate(LOADED, { log: [1, 1] }, { inSync: ["a"], lagging: ["b"] }).lastEpoch,
      9,
    );
  });
});
