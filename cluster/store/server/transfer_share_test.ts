// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { clusterOf, MIB, range } from "../_harness.ts";
import { TransferShare } from "./transfer_share.ts";

function manual() {
  const timers = [];
  const clock = { ms: 0, now: () => clock.ms, setTimer: (ms, fire) => timers.push({ ms, fire }) };
  return { clock, timers, share: new TransferShare(clock, 2_500) };
}

describe("TransferShare", () => {
  it("holds writes for as long as they delayed a transfer, up to a second", () => {
    const rows = [[300, MIB, [300]], [4_000, MIB, [1_000]], [300, 1_000, []], [2, MIB, []]];
    for (const [ms, bytes, expected] of rows) {
      const { clock, timers, share } = manual();
      share.committedBytes = MIB;
      const responses = [share.measure(), share.measure()];
      clock.ms += ms;
      share.committedBytes += bytes;
      for (const responded of responses) responded();
      assertEquals(timers.map(({ ms }) => ms), expected);
    }
  });

  it("leaves writes half of the time", () => {
    const { clock, timers, share } = manual();
    const [first, second] = [share.measure(), share.measure()];
    share.committedBytes = MIB;
    clock.ms = 300;
    first();
    clock.ms = 600;
    timers[0].fire();
    clock.ms = 650;
    second();
    assertEquals(timers.map(({ ms }) => ms), [300, 50]);
  });

  it("lets a member whose writes block its event loop complete its repairs", async () => {
    const { world, join, members: [a] } = await clusterOf("a", { partitions: 16 });
    const [store, value] = [a.store("s"), "x".repeat(10_000)];
    const write = (count) => Promise.all(range(count).map((i) => store.set(`${i}`, value)));
    await write(1_500);
    const joined = join("b");
    // Each round of writes blocks the event loop, and the next one is waiting when it resumes.
    for (let rounds = 0; a.partitions.some(({ replicas }) => replicas.length < 2); rounds++) {
      assert(rounds < 30, "the repairs starve");
      world.pause("a", 100);
      await write(40);
    }
    await world.advance(10); // b learns of the last promotion after a
    assertEquals((await Array.fromAsync((await joined).store("s").entries())).length, 1_500);
  });
});
