// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { newReplica, TestLeader } from "../_harness.ts";
import { ABSENT, operation, REFUSED } from "../operation.ts";

const KEY = "s\0key";
const PAIR = { inSync: ["a", "b"] };

describe("a partition's leader", () => {
  it("appends without a read at a negative index, which takes V8's slow path", () => {
    const [leader, follower] = [new TestLeader(newReplica(), PAIR), newReplica()];
    const read = [];
    const get = (changes, key) => (read.push(String(key)), changes[key]);
    leader.request(operation("increment", KEY, null, 1), ["client", 1, 1]);
    leader.exchange("b", {
      step: (append) => follower.step({ ...append, changes: new Proxy(append.changes, { get }) }),
    });
    assert(read.includes("0"));
    assertEquals(read.filter((key) => key.startsWith("-")), []);
  });

  it("keeps what is committed and runs each request once, whoever leads next and whatever is lost", async () => {
    const fate = fc.constantFrom(
      "answered",
      "answered",
      "heard",
      "lost",
      "write",
      "retry",
      "leads",
    );
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.constantFrom(..."abc"), fate), { maxLength: 80, size: "max" }),
        (steps) => {
          const replicas = { a: newReplica(), b: newReplica(), c: newReplica() };
          const committed = new Map();
          let [leader, epoch, requests] = [new TestLeader(replicas.a), 1, 0];
          const increment = (n) =>
            leader.request(operation("increment", KEY, null, 1), ["client", n, 1]);
          const check = () => {
            for (const { log } of Object.values(replicas)) {
              for (let at = 1; at <= log.commitIndex; at++) {
                assertEquals(committed.get(at) ?? log.at(at), log.at(at));
                committed.set(at, log.at(at));
              }
            }
          };
          increment(++requests);
          for (const [name, fate] of steps) {
            if (fate === "write" || fate === "retry") {
              increment(fate === "write" ? ++requests : requests);
            } else if (fate === "leads") {
              leader = new TestLeader(replicas[name], { leader: name, epoch: ++epoch });
            } else {
              leader.exchange(name, {
                step(append) {
                  const response = fate === "lost" ? undefined : replicas[name].step(append);
                  return fate === "answered" ? response : undefined;
                },
              });
            }
            check();
          }
          for (let n = 1; n <= requests; n++) increment(n);
          for (const name of "abc".repeat(6)) leader.exchange(name, replicas[name]), check();
          for (const { entries } of Object.values(replicas)) {
            assertEquals(entries.get(KEY).text, `${requests}`);
          }
        },
      ),
      { numRuns: 200, seed: 1 },
    );
  });

  it("waits for all in-sync replicas, and demotes one only if enough remain", () => {
    const leader = new TestLeader(newReplica());
    const results = leader.request(operation("set", KEY, "1"), ["client", 1, 1]);
    leader.exchange("b", newReplica());
    leader.nowMs = 1_201;
    assertEquals(
      [results, leader.step({ type: "heartbeat" })],
      [
        [],
        [{
          type: "demote",
          replica: "c",
          version: 1,
        }],
      ],
    );
    leader.step({
      type: "assignment",
      assignment: { ...leader.core.replicator.assignment, ...PAIR, version: 2, lagging: ["c"] },
    });
    leader.nowMs = 9_000;
    assertEquals([results[0].type, leader.step({ type: "heartbeat" })], ["done", []]);
  });

  it("commits nothing with fewer in-sync replicas than the minimum", () => {
    const commits = (minInSync) =>
      new TestLeader(newReplica(), { inSync: ["a"], minInSync }).core.isReady;
    assertEquals([commits(1), commits(2)], [true, false]);
  });

  it("steps down when a follower has seen a later epoch", () => {
    const follower = newReplica();
    new TestLeader(newReplica(), { epoch: 2 }).exchange("b", follower);
    const leader = new TestLeader(newReplica());
    const results = leader.request(operation("set", KEY, "1"), ["client", 1, 1]);
    leader.exchange("b", follower);
    assertEquals(
      [results, leader.request(operation("get", KEY))],
      [[REFUSED.interrupted], [REFUSED.notLeader]],
    );
  });

  it("commits the deletion of an expired entry before it reports it absent", () => {
    const [leader, follower] = [new TestLeader(newReplica(), PAIR), newReplica()];
    leader.request(operation("set", KEY, "1", 0, 100), ["client", 1, 1]);
    leader.exchange("b", follower);
    leader.nowMs = 100;
    const results = leader.request(operation("get", KEY));
    assertEquals([results, leader.request(operation("get", "s\0other"))], [[], [ABSENT]]);
    leader.exchange("b", follower);
    const successor = new TestLeader(follower, {
      leader: "b",
      epoch: 2,
      inSync: ["b"],
      minInSync: 1,
    }, 50);
    assertEquals([results, successor.request(operation("get", KEY))], [[ABSENT], [ABSENT]]);
  });

  it("serves before its first commit only the keys that its log's tail leaves alone", () => {
    const [leader, follower] = [new TestLeader(newReplica(), PAIR), newReplica()];
    for (const n of [1, 2]) {
      leader.request(operation("set", KEY + n, "1"), ["client", n, 1]);
      leader.exchange("b", follower);
    }
    const successor = new TestLeader(follower, { ...PAIR, leader: "b", epoch: 2 });
    assertEquals([1, 2].map((n) => successor.request(operation("get", KEY + n))[0]?.text), [
      "1",
      undefined,
    ]);
    assertEquals(successor.request(operation("scan", "s\0")), [REFUSED.busy]);
  });

  it("passes a key to the next caller when one does not finish its turn", () => {
    const leader = new TestLeader(newReplica(), { inSync: ["a"], minInSync: 1 });
    const turns = [..."xyz"].map((client) =>
      leader.request(operation("reserve", KEY, null, 200), [client, 1, 1])
    );
    for (const expected of [[1, 0, 0], [1, 1, 0], [1, 1, 1]]) {
      assertEquals(turns.map(({ length }) => length), expected);
      leader.nowMs += 200;
      leader.step({ type: "tick" });
    }
  });

  describe("that resumes in the same epoch after its lease lapsed", () => {
    const repairing = { inSync: ["a"], lagging: ["b"], minInSync: 1 };

    it("waits for a replica whose promotion may still be committed", () => {
      const [own, other] = [newReplica(), newReplica()];
      const first = new TestLeader(own, repairing);
      assertEquals(first.exchange("b", other), [{ type: "promote", replica: "b", version: 1 }]);
      first.step({ type: "heartbeat" });
      const second = new TestLeader(own, repairing, 5_000);
      const isCommitted = () => own.log.commitIndex === own.log.lastIndex;
      assertEquals([second.step({ type: "heartbeat" }), isCommitted()], [[], false]);
      second.exchange("b", other);
      assert(isCommitted());
      new TestLeader(own, { ...repairing, version: 2 }, 6_000);
      assert(isCommitted());
    });

    it("does not mix the chunks of two snapshots", () => {
      const [own, other] = [newReplica(), newReplica(false)];
      for (const [nowMs, key] of [[0, "s\0old"], [20_000, "s\0new"]]) {
        const [start] = new TestLeader(own, repairing, nowMs).exchange("b", other);
        other.step(start);
        other.step({
          ...start,
          type: "chunk",
          index: 0,
          isLast: false,
          commitIndex: 0,
          clients: [],
          entries: [[key, "1", 1]],
        });
      }
      assertEquals(other.entries.keys(), ["s\0new"]);
    });
  });
});
