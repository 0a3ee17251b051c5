// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { ExpiryClock } from "./expiry_clock.ts";
import { timingOf } from "../../coordination/core/timing.ts";

describe("the expiry clock", () => {
  it("reads its peers again early only while it is wrong, and keeps the vote of one that is down", async () => {
    let [ownMs, requests] = [0, 0];
    const members = [..."ab"].map((id) => ({ id, addr: id, session: 1 }));
    const clock = new ExpiryClock({
      wallMs: () => ownMs,
      clock: { now: () => 0, setTimer: () => () => {} },
      local: { member: "self", leaseMs: 1_000, timing: timingOf(1_000) },
      state: { members },
      rpc: { respond() {}, request: () => (requests++, Promise.resolve(0)) },
    });
    const checked = () => new Promise((resolve) => clock.afterCheck(resolve));
    await checked();
    clock.check();
    assertEquals([requests, clock.hasWaiting], [2, false]);
    ownMs = 8_000;
    await checked();
    assertEquals([requests, clock.agrees({ monotonicMs: 0, wallMs: ownMs })], [4, false]);
    members[1].session = undefined;
    await checked();
    assertEquals(clock.skewMs, 8_000);
    members.pop();
    await checked();
    assertEquals(clock.skewMs, 0);
  });

  for (
    const [own, peers, expected] of [
      [0, [60, 70], 60],
      [90, [60, 70], 70],
      [0, [0, 60], 0],
      [55, [60, 60], 55],
      [65, [60, 60], 65],
      [90, [10, 20, 70], 20],
      [0, [10, 20, 70], 10],
      [90, [10, 20, 30, 90], 30],
      [90, [60], 90],
      [0, [60], 0],
      [0, [0, 60, 70, 80], 60],
      [0, [0, 60, 70], 0],
    ]
  ) {
    it(`stamps and expires entries by ${expected} s at ${own} s, among peers at ${peers.join(", ")} s`, async () => {
      const clock = new ExpiryClock({
        wallMs: () => 1_000 * own,
        clock: { now: () => 0, setTimer: () => () => {} },
        local: { member: "self", leaseMs: 1_000, timing: timingOf(1_000) },
        state: { members: peers.map((_, i) => ({ id: `${i}`, addr: `${i}`, session: 1 })) },
        rpc: { respond() {}, request: (addr) => Promise.resolve(1_000 * peers[addr]) },
      });
      assertEquals(clock.now(true).expiryMs, -Infinity);
      await new Promise((resolve) => clock.afterCheck(resolve));
      const { wallMs, expiryMs } = clock.now(true);
      assertEquals([wallMs, expiryMs], [1_000 * expected, 1_000 * expected]);
    });
  }
});
