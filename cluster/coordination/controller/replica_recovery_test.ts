// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import {
  awaitsAbsentDisk,
  describeRecovery,
  isEvictable,
  partitionsInRecovery,
} from "../core/replicas/recovery.ts";
import { recoverReplicas } from "./replica_recovery.ts";

const LIVE = { session: { number: 1 } },
  GONE = { isGone: true },
  ABSENT = { isGone: true, disk: "works" };

/** A state in recovery. Each string names the in-sync replicas of a partition. */
function stateOf(members, ...partitions) {
  return {
    version: 9,
    members: Object.entries(members).map(([name, one]) => ({
      id: `${name}~1`,
      name,
      addr: name,
      ...one,
    })),
    partitions: partitions.map((names) => ({
      version: 8,
      storeGeneration: 1,
      recovering: true,
      lagging: [],
      inSync: [...names].map((name) => ({ member: `${name}~1`, addedVersion: 1 })),
    })),
  };
}

/** @param logs The length of each member's log of each partition. */
async function recover(state, logs) {
  const changes = await recoverReplicas(
    state,
    (name) =>
      Promise.resolve(logs[name].map((position, partition) => (
        { partition, replicaId: `${name}~1#1`, last: [1, position], hasAppData: true }
      ))),
  );
  return changes.map(({ expectedVersion: _, ...change }) => change);
}

describe("a recovery", () => {
  it("compares the logs of all members that are not gone", async () => {
    const state = stateOf({ a: LIVE, b: LIVE, c: GONE }, "abc");
    assertEquals(await recover(state, { a: [3], b: [4] }), [
      { partition: 0, recovered: true, inSync: ["b~1"], lagging: ["a~1"] },
    ]);
    assertEquals(describeRecovery(state), undefined);
  });

  for (
    const [winner, which, report] of [
      ["a", "missed the last recovery", { replicaId: "b~1#7", recoveryVersion: 0 }],
      ["a", "is of 0.6.0, and older than the last recovery", { replicaId: "b~1#3" }],
      ["b", "is of 0.6.0, and newer than the last recovery", { replicaId: "b~1#7" }],
      ["b", "was assigned after the surviving state", { replicaId: "b~1#7", recoveryVersion: 5 }],
      ["b", "is listed as lagging", { replicaId: "b~1#2", recoveryVersion: 0 }],
      ["b", "is unchanged since the last recovery", { replicaId: "b~1#3", last: [5, 1] }],
    ]
  ) {
    it(`${winner === "a" ? "ignores" : "takes"} a replica with a higher epoch that ${which}`, async () => {
      const state = stateOf({ a: LIVE, b: LIVE }, "a");
      Object.assign(state.partitions[0], {
        recoveryVersion: 5,
        lagging: [{ member: "b~1", addedVersion: 2 }],
      });
      const reports = { a: { replicaId: "a~1#1", last: [4, 1] }, b: { last: [7, 1], ...report } };
      const ask = (name) => Promise.resolve([{ partition: 0, hasAppData: true, ...reports[name] }]);
      assertEquals((await recoverReplicas(state, ask))[0].inSync, [`${winner}~1`]);
    });
  }

  it("waits for a member that is only silent, even outside the in-sync set", async () => {
    const state = stateOf({ a: LIVE, b: {}, c: GONE }, "ac");
    assertEquals(await recover(state, { a: [3] }), []);
    assertMatch(describeRecovery(state), /waits for "b", which/);
    assertEquals(describeRecovery({ ...state, rebootstrapped: true }), undefined);
    assertEquals(describeRecovery({ ...state, partitions: [] }), undefined);
  });

  it("leaves only those partitions waiting whose data is on absent disks", async () => {
    const state = stateOf({ a: LIVE, b: ABSENT, c: ABSENT }, "ac", "b", "ab", "");
    assertEquals(await recover(state, { a: [3, 1] }), [
      { partition: 0, recovered: true, inSync: ["a~1"], lagging: [] },
      { partition: 2, inSync: ["b~1"], replicaLost: true },
      { partition: 3, recovered: true, empty: true, lost: true },
    ]);
    assertEquals([0, 1, 3].map((id) => awaitsAbsentDisk(state, id)), [false, true, false]);
    assertMatch(describeRecovery(state), /only on the disks of "b":/);
  });

  it("reports a loss if the data was only in the memory of members that are gone", async () => {
    assertEquals(await recover(stateOf({ a: LIVE, b: GONE }, "b"), { a: [] }), [
      { partition: 0, recovered: true, empty: true, lost: true },
    ]);
  });

  it("also covers a partition without an in-sync replica, unless it can be loaded", () => {
    const state = stateOf({ a: LIVE }, "a", "", "");
    for (const record of state.partitions) delete record.recovering;
    state.partitions[2].persistedGeneration = 1;
    assertEquals(partitionsInRecovery(state), [1]);
  });

  it("keeps absent disks from eviction until it has ended", () => {
    const state = stateOf({ a: LIVE, b: ABSENT, c: GONE, d: { disk: "works" } }, "abcd");
    const evictable = () => state.members.slice(1).map((one) => isEvictable(state, one));
    assertEquals(evictable(), [false, true, true]);
    delete state.partitions[0].recovering;
    assertEquals(evictable(), [true, true, true]);
  });
});
