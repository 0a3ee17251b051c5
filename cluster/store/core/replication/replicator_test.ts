// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { newReplica, TestLeader } from "../_harness.ts";
import { RETENTION_MS } from "../replica/deduplication.ts";
import { operation } from "../operation.ts";

const ALONE = { inSync: ["a"], minInSync: 1 };
const PAIR = { inSync: ["a", "b"] };
const REPAIRING = { ...ALONE, lagging: ["b"] };

const typesOf = (effects) => effects.map(({ type }) => type);
const write = (leader) => leader.step({ type: "write", writes: [["s\0k", "1"]], caller: [] });
/** Unlike `leader.step()`, it returns the appends. */
const flush = (leader) => leader.core.step({ type: "flush" }, { monotonicMs: 0, holdsLease: true });
const deliver = (leader, append, follower) =>
  leader.step({ type: "response", append, response: follower?.step(append) });

describe("replication", () => {
  it("has one append in flight, sends the next after its acknowledgement, and pauses after a failure", () => {
    const leader = new TestLeader(newReplica(), PAIR);
    const [first] = flush(leader);
    write(leader);
    assertEquals(flush(leader), []);
    deliver(leader, first, newReplica());
    const [second] = flush(leader);
    assertEquals(second.changes.map(({ position }) => position), [2]);
    deliver(leader, second, undefined);
    assertEquals(flush(leader), []);
  });

  it("announces a small commit only when the partition has been idle for a tick", () => {
    const leader = new TestLeader(newReplica(), PAIR);
    leader.exchange("b", newReplica());
    for (const expected of [[], [], [1]]) {
      assertEquals(flush(leader).map(({ commitIndex }) => commitIndex), expected);
      leader.step({ type: "tick" });
    }
  });

  it("syncs each change once, and commits it only when it is on the leader's disk", () => {
    const own = Object.assign(newReplica(), { persist() {} });
    const leader = new TestLeader(own, ALONE);
    assertEquals(
      [flush(leader), flush(leader), own.log.commitIndex],
      [[{ type: "sync", index: 1 }], [], 0],
    );
    leader.step({ type: "synced", index: 1 });
    assertEquals(own.log.commitIndex, 1);
  });

  it("sends one snapshot to a follower that the log no longer reaches", () => {
    const own = newReplica();
    const leader = new TestLeader(own, REPAIRING);
    own.log.trim(0, 0, Infinity);
    assertEquals(typesOf(leader.exchange("b", newReplica())), ["snapshot"]);
    assertEquals(leader.exchange("b", newReplica()), []);
  });

  it("never empties a follower that is in sync or being promoted", () => {
    for (const assignment of [PAIR, REPAIRING]) {
      const leader = new TestLeader(newReplica(), assignment);
      leader.exchange("b", newReplica());
      assertEquals(leader.exchange("b", newReplica(false)), []);
    }
  });

  it("does not repeat a promotion while the follower lacks committed changes", () => {
    const leader = new TestLeader(newReplica(), REPAIRING);
    leader.step({ type: "write", writes: [["s\0k", "1".repeat(2 ** 20)]], caller: [] });
    write(leader);
    leader.step({ type: "flush" });
    const exchanges = (follower, length) =>
      Array.from({ length }, () => typesOf(leader.exchange("b", follower)));
    assertEquals(exchanges(newReplica(), 2), [[], ["promote"]]);
    // Its disk has gone back in time, and the log takes two appends.
    assertEquals(exchanges(newReplica(), 3), [[], [], ["promote"]]);
  });

  it("advances an idle log's time when a deduplication record is due to expire", () => {
    const own = newReplica();
    const leader = new TestLeader(own, ALONE);
    leader.request(operation("set", "s\0k", "1"), ["client", 1, 1]);
    flush(leader);
    for (const [nowMs, timeMs] of [[RETENTION_MS - 1, 0], [RETENTION_MS, RETENTION_MS]]) {
      leader.nowMs = nowMs;
      leader.step({ type: "heartbeat" });
      flush(leader);
      assertEquals(own.timeMs, timeMs);
    }
  });
});
