// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { newReplica, TestLeader } from "../_harness.ts";

/** A sole in-sync replica that appends `count` changes of 100 kB during each round trip to b. */
function flooded(count) {
  const [replica, follower] = [newReplica(), newReplica()];
  const leader = new TestLeader(replica, { inSync: ["a"], lagging: ["b"], minInSync: 1 });
  const writes = [["s\0key", "x".repeat(100_000)]];
  const write = () => {
    for (let i = 0; i < count; i++) leader.step({ type: "write", writes, caller: [] });
    leader.step({ type: "flush" });
  };
  const roundTrip = (alter = (response) => response) =>
    leader.exchange("b", { step: (append) => (write(), alter(follower.step(append))) });
  return { leader, log: replica.log, follower, write, roundTrip };
}

describe("a lagging replica under continuous writes", () => {
  for (const [count, maxRoundTrips] of [[1, 2], [8, 2], [40, 10]]) {
    it(`is promoted with every commit, at ${count} writes per round trip`, () => {
      const { log, follower, roundTrip } = flooded(count);
      for (let trips = 1; !roundTrip().some(({ type }) => type === "promote"); trips++) {
        assert(trips < maxRoundTrips);
      }
      assert(follower.log.lastIndex >= log.commitIndex);
    });
  }

  it("lets writes continue while it is far behind", () => {
    const { log, roundTrip } = flooded(40);
    roundTrip();
    const before = log.commitIndex;
    roundTrip();
    assertEquals(log.commitIndex - before, 5);
  });

  const releases = {
    "its request fails": ({ roundTrip }) => roundTrip(() => undefined),
    "it waits for hooks": ({ roundTrip }) => roundTrip((ack) => ({ ...ack, handoffVersion: 0 })),
    "it does not respond": ({ leader }) => {
      leader.nowMs += 301;
      leader.step({ type: "heartbeat" });
    },
    "its member is down": ({ leader }) => {
      const assignment = { ...leader.core.replicator.assignment, down: ["b"] };
      leader.step({ type: "assignment", assignment });
    },
  };
  for (const [when, release] of Object.entries(releases)) {
    it(`holds no commit once ${when}`, () => {
      const setup = flooded(1);
      setup.roundTrip();
      setup.write();
      assertEquals(setup.log.lastIndex - setup.log.commitIndex, 1);
      release(setup);
      assertEquals(setup.log.commitIndex, setup.log.lastIndex);
    });
  }
});
