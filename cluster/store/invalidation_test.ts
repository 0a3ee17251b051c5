// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { clusterOf, MIB, range, usageOf } from "./_harness.ts";

/** A follower computes "k" until the test resolves `value`. */
async function computing() {
  const { world, members, warnings } = await clusterOf("abc");
  const leader = members.find((member) => member.isLeader("k"));
  const followers = members.filter((member) => member !== leader);
  const [own, other] = followers.map((member) => member.store("s"));
  const value = Promise.withResolvers();
  const first = own.getOrSet("k", () => value.promise);
  await world.advance(300);
  return { world, leader, followers, own, other, value, first, warnings };
}

const INVALIDATIONS = {
  "delete": (store) => store.delete("k"),
  "take": (store) => store.take("k"),
  "update": (store) => store.update("k", () => undefined),
  "clear": (store) => store.clear({ prefix: "k" }),
  "a set that expires": (store) => store.set("k", "brief", { ttlMs: 1 }),
};

describe("a value that getOrSet is computing", () => {
  for (const [name, invalidate] of Object.entries(INVALIDATIONS)) {
    it(`is returned and not stored after ${name}, despite renewals and a failover`, async () => {
      const { world, leader, other, value, first } = await computing();
      await invalidate(other);
      world.crash(leader.self.name);
      await world.advance(10_000);
      value.resolve("stale");
      assertEquals([await first, await other.get("k")], ["stale", undefined]);
    });
  }

  for (const stale of ["stale", undefined]) {
    it(`is not given to callers that came after the invalidation: ${stale}`, async () => {
      const { own, other, value, first } = await computing();
      await other.delete("k");
      let computed = 0;
      const later = Promise.all(range(3).map(() => own.getOrSet("k", () => ++computed)));
      if (stale === undefined) await later; // they do not wait for the first caller
      value.resolve(stale);
      assertEquals([await first, await later, await other.get("k")], [stale, [1, 1, 1], 1]);
    });
  }

  it("does not use the claim of a later caller", async () => {
    const { world, other, value, first } = await computing();
    await other.delete("k");
    const fresh = Promise.withResolvers();
    const second = other.getOrSet("k", () => fresh.promise);
    await world.advance(50);
    value.resolve("stale");
    await first;
    fresh.resolve("fresh");
    assertEquals([await second, await other.get("k")], ["fresh", "fresh"]);
  });

  it("is cleared when its write is not committed yet", async () => {
    const { world, leader, followers, own, value } = await computing();
    world.pause(followers[1].self.name, 500);
    value.resolve("stale");
    await world.advance(100);
    assertEquals([await leader.store("s").clear(), await own.get("k")], [1, undefined]);
  });

  it("is stored after a touch, a clear of other keys, and a takeover", async () => {
    const { world, other, value, first } = await computing();
    await Promise.all([other.touch("k"), other.clear({ prefix: "kk" })]);
    await world.advance(80_000);
    void other.getOrSet("k", () => new Promise(() => {}));
    await world.advance(100);
    value.resolve("slow");
    assertEquals([await first, await other.get("k")], ["slow", "slow"]);
  });

  it("is returned to all its callers, with one warning, when it is too large", async () => {
    const { world, leader, own, value, first, warnings } = await computing();
    const second = own.getOrSet("k", () => "again");
    await world.advance(50);
    value.resolve("x".repeat(9 * MIB));
    assertEquals([(await first).length, (await second).length], [9 * MIB, 9 * MIB]);
    await world.advance(100);
    assertEquals([usageOf(leader).entryBytes, warnings.length], [0, 1]);
  });

  for (const [member, policy] of [[{ maxDataBytes: MIB }, {}], [{}, { maxBytes: MIB }]]) {
    it(`is returned when ${Object.keys({ ...member, ...policy })} is reached`, async () => {
      const { world, members: [a] } = await clusterOf("a", member);
      const store = a.store("s", policy);
      await store.set("large", "x".repeat(MIB - 2));
      await world.advance(1_000);
      assertEquals([await store.getOrSet("k", () => 1), await store.get("k")], [1, undefined]);
    });
  }
});
