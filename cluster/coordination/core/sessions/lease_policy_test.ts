// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { LeasePolicy } from "./lease_policy.ts";

describe("LeasePolicy", () => {
  it("retries quickly until it has a session, and is urgent unless it is steady", () => {
    const policy = new LeasePolicy(2_500), urgent = { urgent: true };
    const at = (
      ms,
      holds = true,
    ) => [policy.stateAt(ms), policy.intervalMs, policy.request(holds, ms)];
    assertEquals(at(0), ["opening", 125, urgent]);
    policy.granted(100, 0);
    assertEquals(at(1_100), ["steady", 625, {}]);
    assertEquals(at(1_100, false), ["steady", 625, urgent]);
    assertEquals(at(1_101), ["overdue", 625, urgent]);
    policy.forget();
    assertEquals(at(1_101), ["opening", 125, urgent]);
  });

  it("asks for an extension until four leases after an overload", () => {
    const policy = new LeasePolicy(2_500);
    policy.overloaded(0);
    policy.granted(7_000, 7_500);
    assertEquals(policy.request(true, 9_999), { urgent: true, extendedLeaseMs: 7_500 });
    assertEquals([policy.grantedMs, policy.request(true, 10_000)], [7_500, {}]);
  });

  it("is slow after 600 ms of slow turns in a row, but not after a hiccup or one pause", () => {
    const isSlowAfter = (turns, gapMs = 0) => {
      const policy = new LeasePolicy(2_500);
      let nowMs = 0;
      for (const ms of turns) policy.turn(ms, nowMs += gapMs + ms);
      return policy.stateAt(nowMs) === "slow";
    };
    for (const turns of [[150, 150, 150], [300, 299], [2_000], Array(20).fill(99)]) {
      assertEquals(isSlowAfter(turns), false, `${turns}`);
    }
    assertEquals(isSlowAfter(Array(6).fill(100)), true);
    assertEquals([isSlowAfter([300, 300], 624), isSlowAfter([300, 300], 625)], [true, false]);
  });

  it("counts a turn as slow from 100 ms on", () => {
    const policy = new LeasePolicy(2_500);
    assertEquals([policy.turn(99, 100), policy.turn(100, 200)], [false, true]);
  });
});

describe("a slow turn", () => {
  it("causes a renewal only under the usual lease, and not just after another", () => {
    const policy = new LeasePolicy(1_000);
    policy.request(false, 0);
    assertEquals(policy.renewsAfterSlowTurn(50), false);
    policy.granted(0, 0);
    assertEquals([49, 50].map((nowMs) => policy.renewsAfterSlowTurn(nowMs)), [false, true]);
    policy.granted(0, 3_000);
    assertEquals(policy.renewsAfterSlowTurn(50), false);
  });
});
