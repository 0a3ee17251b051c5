// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { newReplica, TestLeader } from "../_harness.ts";
import { AWAIT_COMMIT, operation, OrderStamp, REFUSED } from "../operation.ts";
import { FLUSH_BYTES, FLUSH_DELAY_MS, ITEM_BYTES } from "./pending_hits.ts";

const KEY = "s\0k";
const LIMIT = 5;
const ALONE = { inSync: ["a"], minInSync: 1 };
const hit = (key = KEY, amount = 1) => operation("increment", key, `${LIMIT}`, amount, 1_000, true);

function start(replica = newReplica(), assignment = ALONE) {
  const leader = new TestLeader(replica, assignment);
  let last = 0;
  const send = (sent, sequence = ++last, oldest = sequence, after = 0) => {
    const stamp = new OrderStamp("c", assignment.epoch ?? 1, 0, sequence, after);
    const results = leader.request({ ...sent, stamp }, ["c", sequence, oldest]);
    leader.step({ type: "flush" });
    return results[0];
  };
  const advance = (ms) => {
    leader.nowMs += ms;
    for (const type of ["tick", "heartbeat"]) leader.step({ type });
  };
  const logged = () => leader.core.tail.get(KEY).text;
  return { leader, replica, send, advance, logged, usage: leader.limits.usage };
}

describe("hits in a leader's memory", () => {
  it("become one change after the delay, and free their memory", () => {
    const { leader, replica, send, advance, logged, usage } = start();
    advance(0);
    advance(0);
    send(hit());
    assert(leader.core.deadline < FLUSH_DELAY_MS);
    advance(FLUSH_DELAY_MS - 1);
    assertEquals([send(hit()).result, logged()], ["[2,1000]", null]);
    assertEquals(usage.pinnedBytes, 2 * ITEM_BYTES + KEY.length);
    advance(1);
    assertEquals([logged(), replica.log.lastIndex, usage.pinnedBytes], ["2", 2, 0]);
  });

  it("are logged at once when they reach the limit, but not beyond it", () => {
    const { send, logged } = start();
    const seen = [4, 1, 1].map((amount) => (send(hit(KEY, amount)), logged()));
    assertEquals(seen, [null, "5", "5"]);
  });

  it("are logged early when there are many keys", () => {
    const { send, usage } = start();
    for (let i = 0; i < 2_000; i++) {
      send(hit(KEY + i));
      assert(usage.pendingHitBytes < FLUSH_BYTES);
    }
  });

  it("stay pending beside operations on other keys, and through an eviction", () => {
    const { leader, send, logged } = start();
    send(operation("set", KEY, "1"));
    send(hit());
    for (const type of ["get", "set", "scan", "clear"]) send(operation(type, "s\0other"));
    leader.step({ type: "discard", keys: [KEY] });
    assertEquals(logged(), "1");
    send(operation("acknowledge", ""));
    assertEquals(logged(), "2");
  });

  it("are logged before a scan or a clear of their prefix, but not a read of it as a key", () => {
    const seen = ["get", "scan", "clear"].map((type) => {
      const { send, usage } = start();
      send(hit());
      send(operation(type, "s\0"));
      return usage.pendingHitBytes > 0;
    });
    assertEquals(seen, [true, false, false]);
  });

  it("count once if they are retried at a successor", () => {
    for (const type of ["barrier", "close"]) {
      const { leader, replica, send } = start();
      for (const sequence of [1, 2]) send(hit(), sequence, 1);
      leader.step({ type, caller: [] });
      const next = start(replica, { ...ALONE, epoch: 2 });
      const results = [1, 2, 3].map((sequence) => next.send(hit(), sequence, 1).result);
      assertEquals(results, ["[1,1000]", "[2,1000]", "[3,1000]"]);
    }
  });

  it("refuse a late attempt, also before its flush is committed", () => {
    const { send, advance, logged } = start();
    send(hit());
    send(hit());
    advance(1);
    assertEquals([send(hit(), 1), logged()], [REFUSED.notLeader, "2"]);
  });

  it("keep the order of a key's calls, and wait for an update", () => {
    const { send } = start();
    assertEquals(send(hit(), 2, 1, 1), REFUSED.outOfOrder);
    send(hit(), 3, 3);
    assertEquals(send(hit(), 4, 3, 3).result, "[2,1000]");
    assertEquals(send(operation("reserve", KEY, null, 200), 5).text, "2");
    assertEquals(send(hit(), 6, 5), undefined);
  });

  it("are counted only under the lease, and dropped by a fenced leader", () => {
    const { leader, replica, send, logged, usage } = start();
    send(hit());
    const sent = { ...hit(), request: ["c", 2, 2], stamp: new OrderStamp("c", 1, 0, 2, 0) };
    const now = { monotonicMs: 0, wallMs: 0, expiryMs: 0, holdsLease: false };
    const [response] = leader.core.step({ type: "request", operation: sent }, now);
    assertEquals(response.result, REFUSED.notLeader);
    replica.fence(2);
    assertEquals([send(hit()), logged(), usage.pinnedBytes], [REFUSED.notLeader, null, 0]);
  });

  it("leave plain increments, and hits during a handoff, to the log", () => {
    const { leader, send, logged } = start();
    const counts = [{ text: null }, { leaderOnly: false }]
      .map((plain) => (send({ ...hit(), ...plain }), logged()));
    leader.core.executor.isHandingOff = true;
    send(hit());
    assertEquals([...counts, logged()], ["1", "2", "3"]);
  });

  it("give the same results as logged increments", async () => {
    const steps = [KEY, `${KEY}2`].flatMap((key) => [
      ...[1, 1, 1, 1, -1, Number.MAX_SAFE_INTEGER].map((amount) => hit(key, amount)),
      operation("increment", key, "5", 1, 250, true),
      operation("get", key, null, AWAIT_COMMIT),
      operation("set", key, '"text"', 0, 250),
      operation("touch", key, null, 0, 250),
      operation("take", key),
      operation("clear", key),
      250,
    ]);
    await fc.assert(
      fc.property(fc.array(fc.constantFrom(...steps), { minLength: 40 }), (chosen) => {
        const [actual, expected] = [true, false].map((isAllowed) => {
          const { leader, send, advance } = start();
          leader.limits.allowsPendingHit = () => isAllowed;
          return chosen.map((step) =>
            typeof step === "number" ? advance(step) : { ...send(step), position: 0, epoch: 0 }
          );
        });
        assertEquals(actual, expected);
      }),
    );
  });
});
