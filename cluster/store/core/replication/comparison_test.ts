// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { newReplica, TestLeader } from "../_harness.ts";
import { Append } from "./messages.ts";
import { operation, REFUSED } from "../operation.ts";

const KEY = "s\0key";
const DOWN = { step: () => undefined };
const ASSIGNMENT = { epoch: 9, minInSync: 1 };

/** A log of epoch 1, in which each change writes its position. */
function running(length, committed = length, padding = "") {
  const replica = newReplica();
  for (let position = 1; position <= length; position++) {
    const writes = [[KEY, `${position}`], ["s\0padding", padding]];
    replica.put({ position, epoch: 1, timeMs: 1_000 * position, writes });
  }
  replica.commit(committed);
  return replica;
}

function loaded(...log) {
  const replica = running(...log);
  replica.markLoaded();
  return replica;
}

const lead = (replica, more) => new TestLeader(replica, { ...ASSIGNMENT, ...more });
const read = (leader) => leader.request(operation("get", KEY)).map((one) => one.text ?? one.reason);

/** The types of the proposals and snapshots after enough exchanges for any of these logs. */
function meet(leader, id, follower) {
  const effects = Array.from(
    { length: 8 },
    () => [...leader.step({ type: "heartbeat" }), ...leader.exchange(id, follower)],
  ).flat();
  return [...new Set(effects.map(({ type }) => type))];
}

describe("an uncompared leader", () => {
  it("refuses every request, and leaves its log as it is", () => {
    const replica = loaded(2);
    replica.deduplication.add(["client", 1, 1], null, 0);
    const leader = lead(replica);
    for (const type of ["get", "scan", "claim", "unclaim", "query", "set", "clear"]) {
      assertEquals(leader.request(operation(type, KEY, "1"), ["client", 1, 1]), [REFUSED.busy]);
    }
    const [written, settled] = [[], []];
    leader.step({ type: "write", writes: [[KEY, "3"]], caller: written });
    leader.step({ type: "barrier", caller: settled });
    leader.step({ type: "discard", keys: [KEY] });
    leader.nowMs = 3_600_000;
    leader.step({ type: "heartbeat" });
    assertEquals([written, settled, replica.log.lastIndex], [[REFUSED.busy], [], 2]);
    for (const id of "bc") meet(leader, id, loaded(2));
    assertEquals(settled.map(({ type }) => type), ["done"]);
  });

  it("serves once one in-sync follower has accepted its log, if the other is down and cannot be demoted", () => {
    for (const follower of [loaded(3, 1), running(3), loaded(1), loaded(0)]) {
      const replica = loaded(3);
      const leader = lead(replica, { minInSync: 3, down: ["c"] });
      meet(leader, "b", follower);
      assertEquals([read(leader), follower.isUncompared], [["3"], false]);
      assertEquals(replica.log.at(4), follower.log.at(4));
      assertEquals([replica.log.lastIndex, replica.log.at(4).timeMs], [4, 3_000]);
    }
  });

  it("offers its first change again if its lease lapsed while that was in flight", () => {
    const [replica, follower] = [loaded(3, 2), loaded(3)];
    const assignment = { inSync: ["a", "b"] };
    const first = lead(replica, assignment);
    first.exchange("b", follower);
    first.step({ type: "heartbeat" });
    first.step({ type: "close" });
    const second = lead(replica, assignment);
    meet(second, "b", follower);
    assertEquals(read(second), ["3"]);
  });

  it("otherwise serves once each other has accepted it too, or is demoted", () => {
    const demote = (leader) => {
      const assignment = { ...leader.core.replicator.assignment, version: 2, inSync: ["a", "b"] };
      leader.step({ type: "assignment", assignment });
    };
    for (const end of [demote, (leader) => meet(leader, "c", loaded(3))]) {
      const leader = lead(loaded(3));
      meet(leader, "b", loaded(3));
      const results = leader.request(operation("get", KEY));
      assertEquals(results, []);
      end(leader);
      assertEquals(results.map(({ text }) => text), ["3"]);
    }
  });

  it("waits for a running follower that it cannot demote only while that may respond", () => {
    for (const [follower, expected] of [[DOWN, ["3"]], [loaded(5), []]]) {
      const leader = lead(loaded(3), { minInSync: 3 });
      meet(leader, "b", loaded(3));
      meet(leader, "c", follower);
      assertEquals(read(leader), []);
      leader.nowMs = 60_000;
      meet(leader, "c", follower);
      assertEquals(read(leader), expected);
    }
  });

  it("holds a bounded number of requests meanwhile, and refuses them when it closes", () => {
    const leader = lead(loaded(3));
    meet(leader, "b", loaded(3));
    const results = Array.from({ length: 257 }, () => leader.request(operation("get", KEY)));
    assertEquals(results.flat(), [REFUSED.busy]);
    leader.step({ type: "close" });
    assertEquals(results.flat(), [...Array(256).fill(REFUSED.notLeader), REFUSED.busy]);
  });

  it("passes that wait on to a successor, unless it has committed", () => {
    for (const [inSync, expected] of [[["a", "b", "c"], []], [["a", "b"], ["3"]]]) {
      const follower = loaded(3);
      meet(lead(loaded(3), { inSync }), "b", follower);
      assertEquals(read(lead(follower, { leader: "b", epoch: 10 })), expected);
    }
  });

  it("needs no heartbeat to finish the comparison", () => {
    const [leader, follower] = [lead(loaded(3, 1), { inSync: ["a", "b"] }), loaded(3, 1)];
    const now = { monotonicMs: 0, holdsLease: true };
    while (leader.core.needsFlush) {
      for (const append of leader.core.step({ type: "flush" }, now)) {
        leader.core.step({ type: "response", append, response: follower.step(append) }, now);
      }
    }
    assertEquals(read(leader), ["3"]);
  });

  it("serves at once if it has the only in-sync replica, or when the others are removed", () => {
    assertEquals(read(lead(loaded(2), { inSync: ["a"], lagging: ["b"] })), ["2"]);
    const leader = lead(loaded(2));
    const results = [["a", "b"], ["a"]].flatMap((inSync) => {
      const assignment = { ...leader.core.replicator.assignment, version: 2, inSync };
      leader.step({ type: "assignment", assignment });
      return read(leader);
    });
    assertEquals(results, ["busy", "2"]);
  });

  it("yields to a follower that has more, whether or not that is committed", () => {
    for (const follower of [loaded(3), loaded(3, 1), running(3, 2)]) {
      const leader = lead(loaded(2, 1));
      assertEquals([meet(leader, "b", follower), read(leader)], [["yield"], ["busy"]]);
      assertEquals(follower.log.markAt(3), { position: 3, epoch: 1 });
    }
  });

  it("yields although its log takes several appends", () => {
    const padding = "x".repeat(2 ** 20);
    for (const committed of [0, 5]) {
      const leader = lead(loaded(3, 0, padding));
      const proposals = meet(leader, "b", loaded(5, committed, padding));
      assertEquals([proposals, read(leader)], [["yield"], ["busy"]]);
    }
  });

  it("yields also after it has led alone and restarted", () => {
    const replica = loaded(2);
    meet(lead(replica, { epoch: 8 }), "b", DOWN);
    replica.markLoaded();
    assertEquals(meet(lead(replica), "b", loaded(3, 2)), ["yield"]);
  });

  it("demotes no follower until another has been compared", () => {
    const leader = lead(loaded(2), { down: ["c"] });
    meet(leader, "c", DOWN);
    leader.nowMs = 60_000;
    assertEquals(meet(leader, "c", DOWN), []);
    assertEquals(meet(leader, "b", loaded(2)), ["demote"]);
  });

  it("neither overwrites nor promotes a lagging replica", () => {
    for (const [follower, after] of [[newReplica(false), "snapshot"], [loaded(1), "promote"]]) {
      const leader = lead(loaded(2), { inSync: ["a", "b"], lagging: ["c"] });
      assertEquals([meet(leader, "c", follower), follower.epoch], [[], 0]);
      meet(leader, "b", loaded(2));
      assertEquals(meet(leader, "c", follower), [after]);
    }
  });

  it("starts no transfer to a follower that has left the in-sync set during an append", () => {
    const leader = lead(loaded(2));
    leader.step({ type: "heartbeat" });
    const assignment = { ...leader.core.replicator.assignment, inSync: ["a", "b"], lagging: ["c"] };
    leader.step({ type: "assignment", assignment });
    assertEquals(meet(leader, "c", { step: () => ({ type: "missing", version: 1 }) }), []);
  });

  it("does not count a follower that rejects its log", () => {
    const replica = loaded(3);
    replica.log.trim(0, 0, Infinity);
    const leader = lead(replica);
    assertEquals([meet(leader, "b", loaded(1)), read(leader)], [["lost"], ["busy"]]);
  });
});

describe("an uncompared follower", () => {
  const append = (replica, epoch, changes, commitIndex) => {
    const { log } = replica;
    const all = changes.map((epoch, at) => ({
      position: log.lastIndex + at + 1,
      epoch,
      timeMs: 0,
      writes: [],
    }));
    replica.step(new Append("b", true, epoch, log.markAt(log.lastIndex), all, commitIndex));
    return [replica.isUncompared, replica.loadedEnd?.position];
  };

  it("waits for its leader's first change, and for all that is committed", () => {
    assertEquals(append(loaded(2), 9, [1], 3), [true, 3]);
    assertEquals(append(loaded(2), 9, [9], 4), [true, 3]);
    assertEquals(append(loaded(2), 9, [9], 3), [false, undefined]);
    assertEquals(append(loaded(2), 1, [], 2), [false, undefined]);
  });

  it("is not confirmed by a commit that a client reports", () => {
    const replica = loaded(2, 1);
    assert(replica.learnCommit({ position: 2, epoch: 1 }));
    assertEquals([replica.isUncompared, replica.loadedEnd], [true, { position: 2, epoch: 1 }]);
  });
});

describe("three in-sync replicas, of which one has a short log", () => {
  it("serve only the last write, whoever leads, restarts and meets", async () => {
    const id = fc.constantFrom("a", "b", "c");
    const turn = fc.record({ leader: id, meets: fc.array(id), restarts: fc.subarray([..."abc"]) });
    const commits = fc.tuple(fc.nat(4), fc.nat(4), fc.nat(4));
    await fc.assert(
      fc.property(fc.nat(3), commits, fc.array(turn), (length, commits, turns) => {
        const replicas = {
          a: loaded(length, commits[0]),
          b: loaded(4, commits[1]),
          c: loaded(4, commits[2]),
        };
        let epoch = 1;
        for (const { leader: id, meets, restarts } of turns) {
          const leader = lead(replicas[id], { leader: id, epoch: ++epoch });
          for (const other of meets.filter((other) => other !== id)) {
            leader.exchange(other, replicas[other]);
            for (const result of read(leader)) assert(["4", "busy"].includes(result), result);
          }
          for (const one of restarts) replicas[one].markLoaded();
        }
        const leader = lead(replicas.b, { leader: "b", epoch: ++epoch });
        for (const other of "ac") assertEquals(meet(leader, other, replicas[other]), []);
        assertEquals(read(leader), ["4"]);
      }),
      { numRuns: 500 },
    );
  });
});
