// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { createClient } from "../cluster/client/mod.ts";
import { Cluster, ClusterError } from "../cluster/mod.ts";
import { clusterOf, MIB, range, usageOf } from "../cluster/store/_harness.ts";
import { withDisks } from "../cluster/store/wal/_harness.ts";
import { needs } from "../tests/_needs.ts";
import { throttlerStorage } from "./nestjs-throttler.ts";
import { rateLimitStore } from "./rate-limit.ts";
import { flexibleLimiter } from "./rate-limiter-flexible.ts";

const confirm = "leader", windowMs = 60_000, limit = 5;

function storeOn(host, options, settings = { windowMs, limit }) {
  const store = rateLimitStore(host, { name: "api", confirm, ...options });
  store.init(settings);
  return store;
}

/** Each returns a function that counts a request, and resolves to the count. */
const LIMITERS = {
  rateLimitStore(host, options) {
    const store = storeOn(host, { confirm: undefined, ...options });
    return async (key) => (await store.increment(key)).totalHits;
  },
  flexibleLimiter(host, options) {
    const limiter = flexibleLimiter(host, { points: limit, duration: 60, ...options });
    return async (key) => (await limiter.consume(key).catch((over) => over)).consumedPoints;
  },
  throttlerStorage(host, options) {
    const storage = throttlerStorage(host, options);
    return async (key) => (await storage.increment(key, windowMs, limit, 0, "default")).totalHits;
  },
};

const isCounting = (member) => usageOf(member).pendingHitBytes > 0;

describe('limiters with confirm: "leader"', () => {
  for (const [name, create] of Object.entries(LIMITERS)) {
    it(`${name} counts in memory, and keeps a reached limit through a crash`, async () => {
      const { world, members } = await clusterOf("abc", { partitions: 1 });
      const leader = members.find((one) => one.isLeader(""));
      const other = members.find((one) => one !== leader);
      assertThrows(() => create(other, { confirm: "one" }), TypeError, "all or leader");
      for (const options of [{}, { confirm, persist: true }]) {
        await create(other, options)("bob");
        assert(!isCounting(leader));
      }
      const hit = create(other, { confirm });
      for (const i of range(limit)) {
        assertEquals([await hit("ada"), isCounting(leader)], [i + 1, i + 1 < limit]);
      }
      await world.advance(5);
      world.crash(leader.self.name);
      assertEquals(await hit("ada"), limit + 1);
    });
  }

  it("log each hit with a tolerance, or without a known limit", async () => {
    const { members: [a] } = await clusterOf("a");
    await storeOn(a, { tolerance: 0.1 }).increment("ada");
    await storeOn(a, {}, { windowMs, limit: () => 5 }).increment("ada");
    assert(!isCounting(a));
  });

  it("show pending counts to every member's limiter, and to their own member's store", async () => {
    const { members } = await clusterOf("abc");
    const options = { name: "api", keyPrefix: "", points: 99, duration: 60, confirm };
    const limiters = members.map((member) => flexibleLimiter(member, options));
    for (const [i, member] of members.entries()) {
      const [own, other] = [limiters[i], limiters.at(i - 1)];
      await own.consume("ada", 3);
      assertEquals((await other.get("ada")).consumedPoints, 3);
      await own.reward("ada");
      assertEquals(await member.store("api").get("ada"), 2);
      await own.consume("ada");
      assertEquals(await Array.fromAsync(member.store("api").list()), [["ada", 3]]);
      await own.consume("ada");
      assert(await other.delete("ada"));
    }
  });

  it("keep their counts when a lone member outlasts its lease", async () => {
    const { world, members: [a] } = await clusterOf("a");
    const store = storeOn(a);
    for (const _ of range(2)) await store.increment("ada");
    world.pause("a", 10_000);
    await world.advance(15_000);
    assertEquals((await store.increment("ada")).totalHits, 3);
  });

  it("keep their counts on disks when all members close", async () => {
    for (const names of [["a"], ["a", "b", "c"]]) {
      const { world, join } = withDisks();
      const members = [];
      for (const name of names) members.push(await join(name));
      await world.advance(5_000);
      const hitAll = (store) =>
        Promise.all(range(12).map(async (i) => (await store.increment(`${i}`)).totalHits));
      for (const _ of range(2)) await hitAll(storeOn(members[0]));
      assert(members.some(isCounting));
      await Promise.all(members.map((member) => member.close()));
      const [again] = await Promise.all(names.map((name) => join(name)));
      assertEquals(await hitAll(storeOn(again)), Array(12).fill(3));
    }
  });

  it("count exactly beyond the bound of their table, and free it within a second", async () => {
    const { world, members: [a] } = await clusterOf("a", { maxDataBytes: MIB });
    const store = storeOn(a);
    for (const i of range(600)) {
      assertEquals((await store.increment(`${i % 300}`)).totalHits, i < 300 ? 1 : 2);
      assert(usageOf(a).pendingHitBytes < MIB / 64 + 400);
    }
    assert(isCounting(a));
    await world.advance(1_000);
    assert(!isCounting(a));
  });

  it("stop at their store's maxBytes", async () => {
    const { world, members: [a] } = await clusterOf("a");
    const store = storeOn(a, { maxBytes: 4_000 });
    await world.advance(1_000);
    const flood = async () => {
      for (const i of range(200)) {
        await store.increment(`${i}`);
        await world.advance(2);
      }
    };
    assertEquals((await assertRejects(flood, ClusterError)).reason, "full");
  });
});

describe('limiters with confirm: "leader" over sockets', needs("net", "env", "read", "sys"), () => {
  it("count in memory for a client, and for a member with a thread", async () => {
    const secret = "a secret of this test";
    const options = { listen: "127.0.0.1:0", secret, partitions: 1, logger: false };
    await using leader = await Cluster.join(options);
    const seeds = [leader.self.addr];
    await using threaded = await Cluster.join({ ...options, seeds, weight: 0, thread: true });
    await using client = await createClient({ endpoints: [threaded.self.addr], secret });
    for (const host of [threaded, client]) {
      const store = storeOn(host);
      let wasCounting = false;
      for (const count of [1, 2, 3, 4]) {
        assertEquals((await store.increment("ada")).totalHits, count);
        wasCounting ||= isCounting(leader);
      }
      assert(wasCounting);
      assertEquals((await store.get("ada")).totalHits, 4);
      await store.resetAll();
    }
  });
});
