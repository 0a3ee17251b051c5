// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { leaseLengthsOf, timingOf, usableMs } from "./timing.ts";

describe("timing", () => {
  it("scales with the lease, within each interval's bounds", () => {
    const of = (name) => [500, 2_500, 60_000].map((leaseMs) => timingOf(leaseMs)[name]);
    assertEquals(of("electionMs"), [100, 500, 1_000]);
    assertEquals(of("quorumMs"), [2_000, 2_000, 36_000]);
    assertEquals(of("failoverMs"), [1_000, 5_000, 120_000]);
  });

  it("keeps the relations that a failover needs, for every lease", () => {
    for (let leaseMs = 500; leaseMs <= 60_000; leaseMs += 250) {
      const { renewalMs, electionMs, retryMs, attemptMs, failoverMs, ...rest } = timingOf(leaseMs);
      const replacementMs = Math.max(2 * electionMs, attemptMs + rest.takeoverMs);
      assert(
        renewalMs + replacementMs + retryMs < usableMs(leaseMs),
        "survivors keep their leases",
      );
      assert(replacementMs + leaseLengthsOf(leaseMs, true)[0] + retryMs <= failoverMs);
      assert(leaseMs + retryMs < rest.demotionMs);
      assert(rest.stallMs < renewalMs && renewalMs + retryMs < rest.overdueMs);
      assert(rest.overdueMs < rest.quorumMs && 3 * rest.beatMs < attemptMs);
    }
  });

  it("extends a lease to three times its length, or four with slow hops, up to a minute", () => {
    assertEquals(leaseLengthsOf(2_500, false), [2_500, 7_500]);
    assertEquals(leaseLengthsOf(2_500, true), [3_500, 10_000]);
    assertEquals(leaseLengthsOf(1_000, true), [1_400, 4_000]);
    assertEquals(leaseLengthsOf(30_000, true), [30_000, 60_000]);
  });
});
