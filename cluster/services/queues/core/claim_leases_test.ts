// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { ClaimExpiry } from "./claim_expiry.ts";
import { ClaimLeases } from "./claim_leases.ts";

describe("a leader's lease on a claim", () => {
  const claim = [1, 2, 7, 1_500];
  const checkAt = (expiry, ms, holder = "silent", isServing = true) => {
    expiry.advance(ms, isServing);
    return expiry.check(claim, holder);
  };

  it("runs from the first check of a silent holder, and again after a valid renewal", () => {
    const expiry = new ClaimExpiry();
    assertEquals(checkAt(expiry, 0, "live"), false);
    assertEquals([1_000, 2_000, 2_499, 2_500].map((ms) => checkAt(expiry, ms)), [
      false,
      false,
      false,
      true,
    ]);
    assertEquals(
      [expiry.renew(claim, 6, "silent"), expiry.renew(claim, 7, "exited")],
      [false, false],
    );
    assert(expiry.isAbandoned(claim, "silent"));
    assert(expiry.renew(claim, 7, "silent"));
    assert(!expiry.isAbandoned(claim, "silent"));
    assert(expiry.isAbandoned(claim, "exited"));
    assert(expiry.isAbandoned([1, 2, 7], "silent"));
  });

  it("does not run while the leader is paused or has no lease", () => {
    const expiry = new ClaimExpiry();
    checkAt(expiry, 0);
    assertEquals(
      [checkAt(expiry, 60_000), checkAt(expiry, 61_000, "silent", false), checkAt(expiry, 61_500)],
      [false, false, true],
    );
  });

  it("outlasts that of a client whose clock is 10 % slow, whichever renewals get through", async () => {
    const steps = fc.array(
      fc.tuple(fc.nat(600), fc.constantFrom("lost", "arrives", "confirmed", "lost")),
      { minLength: 30 },
    );
    await fc.assert(
      fc.property(steps, (all) => {
        const [leader, worker] = [new ClaimExpiry(), new ClaimLeases(1_000, Infinity)];
        const lease = worker.open(1, 0), claim = [1, 2, 7, lease.lengthMs];
        let nowMs = 0;
        for (const [elapsedMs, renewal] of all) {
          leader.advance(nowMs += elapsedMs, true);
          if (renewal !== "lost") leader.renew(claim, 7, "silent");
          if (renewal === "confirmed") worker.renewed(lease, 0.9 * nowMs);
          if (leader.check(claim, "silent")) return worker.check(lease, 0, 0.9 * nowMs) < 1e-6;
        }
      }),
      { seed: 1 },
    );
  });
});

describe("a worker's lease on a claim", () => {
  it("outlasts a member's own lease, counted from its expiry or its earlier end", () => {
    const leases = new ClaimLeases(30_000, 1_000);
    for (const [noticedMs, endMs] of [[5_000, 30_700], [200, 29_900]]) {
      const lease = leases.open(1, 0);
      leases.check(lease, 900, 100);
      assertEquals(noticedMs + leases.check(lease, 0, noticedMs), endMs);
    }
  });

  it("lets a member start a task only under its session, and renew it only without", () => {
    const leases = new ClaimLeases(30_000, 1_000);
    const lease = leases.open(1, 0);
    assertEquals(
      [0, "exited", 1].map((cover) => leases.admit({ ...lease }, cover, 1_000, 0)),
      [false, false, true],
    );
    assertEquals([0, 1].map((cover) => leases.isRenewalDue(lease, cover, 1_000)), [true, false]);
    leases.renewed(lease, 27_500);
    assertEquals([28_499, 28_500].map((ms) => leases.isRenewalDue(lease, 0, ms)), [false, true]);
  });

  it("lets a client start a task only with half of it left, and not behind a handler that blocked", () => {
    const leases = new ClaimLeases(1_000, Infinity);
    const lease = leases.open(1, 10);
    assertEquals(
      [[449, 99], [450, 0], [200, 100]].map((times) => leases.admit(lease, 0, ...times)),
      [true, false, false],
    );
    assertEquals([109, 110].map((ms) => leases.isRenewalDue(lease, 0, ms)), [false, true]);
  });
});
