// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { SessionLease } from "./lease.ts";
import { ExpiryTracker } from "./session_expiry.ts";

const at = (ms: number, wallMs = ms) => ({ monotonicMs: ms, wallMs });

describe("SessionLease", () => {
  it("is valid for 90 % of its duration, from when the request was sent", () => {
    const lease = new SessionLease(1_000);
    assertEquals(lease.holds(at(0)), false);
    lease.renewed(7, lease.timeOf(at(100)));
    assertEquals([lease.session, lease.untilMs], [7, 1_000]);
    assertEquals([lease.holds(at(999)), lease.holds(at(1_000))], [true, false]);
  });

  it("ends during a sleep that follows a step back of the wall clock", () => {
    const lease = new SessionLease(1_000);
    lease.renewed(7, lease.timeOf(at(0)));
    assertEquals([lease.holds(at(10, -9_000)), lease.holds(at(10, -7_000))], [true, false]);
  });

  it("ignores responses to older requests and for older sessions", () => {
    const lease = new SessionLease(1_000);
    lease.renewed(7, lease.timeOf(at(500)));
    lease.renewed(7, lease.timeOf(at(100)));
    lease.renewed(6, lease.timeOf(at(900)));
    assertEquals([lease.session, lease.untilMs], [7, 1_400]);
  });

  it("expires by whichever clock advances more", () => {
    const lease = new SessionLease(1_000);
    lease.renewed(7, lease.timeOf(at(0, 50_000)));
    assertEquals(lease.holds(at(10, 51_000)), false); // the machine slept
    lease.renewed(7, lease.timeOf(at(20, 51_010)));
    assertEquals(lease.holds(at(30, 40_000)), true);
    assertEquals(lease.holds(at(950, 40_000)), false); // the wall clock was set back
  });

  it("remembers a suspend when the wall clock is set back afterwards", () => {
    const lease = new SessionLease(1_000);
    lease.renewed(7, lease.timeOf(at(0)));
    assertEquals([lease.holds(at(10, 210)), lease.holds(at(20)), lease.untilMs], [true, true, 700]);
    assertEquals(lease.holds(at(700)), false);
  });

  it("is not shortened by the wall clock's resolution", () => {
    const lease = new SessionLease(1_000);
    lease.renewed(7, lease.timeOf(at(0.5, 0)));
    for (let ms = 1; ms < 900; ms += 0.3) lease.holds(at(ms, Math.floor(ms)));
    assertEquals(lease.untilMs, 900.5);
  });

  it("sees a suspend after the wall clock was set back during a renewal", () => {
    const lease = new SessionLease(1_000);
    const sentMs = lease.timeOf(at(0, 50_000));
    lease.holds(at(10, 48_010));
    lease.holds(at(20, 48_420)); // suspended for 400 ms
    lease.holds(at(30, 48_330)); // set back again
    lease.renewed(5, sentMs);
    assertEquals([lease.holds(at(40, 48_790)), lease.holds(at(40, 48_810))], [true, false]);
    lease.renewed(5, lease.timeOf(at(50, 60_000)));
    assertEquals(lease.holds(at(940, 60_890)), true);
  });
});

describe("ExpiryTracker", () => {
  it("expires after the timeout, counted in ticks", () => {
    const tracker = new ExpiryTracker<number>(1_000, 250, 0);
    const over = [100, 300, 500, 700, 900, 1_100].map((now) => tracker.tick([1], now).length);
    assertEquals(over, [0, 0, 0, 0, 0, 1]);
    assertEquals(tracker.renew(1, 1_100), false); // already expired
  });

  it("restarts the timer on renewal", () => {
    const tracker = new ExpiryTracker<number>(1_000, 250, 0);
    for (let now = 100; now <= 5_000; now += 100) {
      if (now % 500 === 0) assertEquals(tracker.renew(1, now), true);
      assertEquals(tracker.tick([1], now), []);
    }
  });

  it("does not count a pause of the controller", () => {
    const tracker = new ExpiryTracker<number>(1_000, 250, 0);
    tracker.tick([1], 100);
    assertEquals(tracker.tick([1], 60_000), []);
    assertEquals(tracker.tick([1], 60_100), []);
  });

  it("rejects renewals after an explicit end, and forgets removed subjects", () => {
    const tracker = new ExpiryTracker<number>(1_000, 250, 0);
    tracker.end(1, 0);
    assertEquals([tracker.renew(1, 1), tracker.tick([1], 2)], [false, [1]]);
    tracker.tick([], 3);
    assertEquals([tracker.renew(1, 4), tracker.tick([1], 5)], [true, []]);
  });
});
