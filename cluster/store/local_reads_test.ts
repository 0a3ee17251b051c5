// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { isThreaded } from "../../tests/support/mode.ts";
import { rateLimitStore } from "../../adapters/rate-limit.ts";
import { clusterOf, range } from "./_harness.ts";
import { AWAIT_PENDING_WRITES } from "./caller/arguments.ts";
import { runtimeOf } from "./wal/_harness.ts";

async function three(options = {}) {
  const { world, members } = await clusterOf("abc", { partitions: 1, ...options });
  const leader = members.find((one) => one.isLeader("k"));
  const [follower, third] = members.filter((one) => one !== leader);
  await leader.store("s").set("k", 1, { ttlMs: 60_000 });
  await world.advance(2_000);
  const { data, clock } = runtimeOf(follower);
  async function isLocal(key, options) {
    // Cached reads are counted with the next message to the engine.
    const counted = () =>
      isThreaded() && follower.metricsRoutes().request("/metrics", { method: "PUT" });
    await counted();
    const before = data.stats.of("s").localReads;
    await follower.store("s").get(key, options);
    await counted();
    return data.stats.of("s").localReads > before;
  }
  return { world, leader, follower, third, isLocal, clock, log: data.replica(0).log };
}

describe("a default read on a follower", () => {
  it("is local unless it names the leader, is a session's miss, or is near the expiry", async () => {
    const { world, follower, isLocal } = await three();
    const session = { [AWAIT_PENDING_WRITES]: true };
    assertEquals([await isLocal("k"), await isLocal("none")], [true, true]);
    assertEquals([await isLocal("k", session), await isLocal("none", session)], [true, false]);
    assertEquals(await isLocal("k", { from: "leader" }), false);
    const { expiresAt } = await follower.store("s").entry("k");
    await world.advance(expiresAt - world.now() - 1_500);
    assertEquals(await isLocal("k"), true);
    await world.advance(1_000);
    assertEquals(await isLocal("k"), false);
  });

  it("sees each write at once, and is local again soon", async () => {
    const { world, leader, follower, isLocal } = await three();
    for (const i of range(3)) {
      await leader.store("s").set("k", i);
      assertEquals([await isLocal("other"), await follower.store("s").get("k")], [true, i]);
    }
    await world.advance(120);
    world.pause(leader.self.name, 1_000);
    assert(await isLocal("k"));
  });

  it("lets a loop that polls see another member's write", async () => {
    const { leader, follower } = await three();
    leader.store("s").set("k", 2);
    for (let reads = 0; await follower.store("s").get("k") !== 2;) assert(++reads < 10_000);
  });

  it("does not make writes wait for a lease when its replica is drained", async () => {
    const { world, leader, follower, clock } = await three();
    await leader.drain(follower.self.name);
    const sinceMs = clock.now();
    await leader.store("s").set("k", 2);
    assert(clock.now() - sinceMs < 50);
    assertEquals(await follower.store("s").get("k"), 2);
    await world.advance(200);
    assertEquals(runtimeOf(leader).state.revocations, undefined);
  });
});

describe("leader-confirmed writes", () => {
  it("are replicated together within 20 ms, or at once for a read", async () => {
    const { world, leader, log, clock } = await three();
    const [store, { lastIndex }] = [leader.store("s"), log];
    for (const i of range(5)) await store.set("k", i, { confirm: "leader" });
    await world.advance(10);
    assertEquals(log.lastIndex, lastIndex);
    await world.advance(10);
    assertEquals(log.lastIndex, lastIndex + 5);
    await store.set("k", 9, { confirm: "leader" });
    const sinceMs = clock.now();
    assertEquals(await store.get("k"), 9);
    assert(clock.now() - sinceMs < 10);
  });

  it("keep a rate limiter exact through a handoff", async () => {
    const { leader, follower, third } = await three();
    const [limits, other] = [third, follower].map((one) =>
      rateLimitStore(one, { name: "l", confirm: "leader" })
    );
    for (const one of [limits, other]) one.init({ windowMs: 60_000 });
    let moved;
    for (const i of range(60)) {
      if (i === 5) moved = leader.transferLeadership(0, follower.self.name);
      assertEquals((await limits.increment("k")).totalHits, i + 1);
    }
    assertEquals((await other.get("k")).totalHits, 60);
    await moved;
  });
});
