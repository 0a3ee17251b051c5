// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { TicketLeases } from "./ticket_leases.ts";

describe("TicketLeases", () => {
  it("expires a lease at its end, and checks next when one ends, but not within 100 ms", () => {
    const leases = new TicketLeases();
    const grants = [1_000, 1_010, 5_000].map((leaseMs) => ({ leaseMs }));
    for (const grant of [...grants, {}]) leases.renew(grant, 0);
    const checks = [999, 1_000, 1_099, 1_100, 5_000].map((now) => {
      const expired = leases.expired(now);
      for (const grant of expired) leases.delete(grant);
      return [expired.map(({ leaseMs }) => leaseMs), leases.deadline];
    });
    assertEquals(checks, [
      [[], 1_000],
      [[1_000], 1_100],
      [[], 1_100],
      [[1_010], 5_000],
      [[5_000], Infinity],
    ]);
  });
});
