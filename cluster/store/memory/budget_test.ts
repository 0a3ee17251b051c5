// @ts-nocheck: test code
import { assert, assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { Streams } from "../../../kit/pure/prng.ts";
import { queue } from "../../services/messaging.ts";
import { exclusive } from "../../services/objects/mod.ts";
import { assertRefused, clusterOf, MIB, range, usageOf } from "../_harness.ts";
import { runtimeOf, withDisks } from "../wal/_harness.ts";
import { REPORT_PRESSURE } from "../wire/methods.ts";
import { defaultMaxCacheBytes, processMemory } from "./default_budget.ts";

const PAGE = "x".repeat(20_000);

/** Writes until a write is refused, and returns how many succeeded. */
async function fill(store) {
  for (const i of range(1_000)) {
    const written = store.set(`${i}`, PAGE);
    if (await written.catch(() => true)) return await assertRefused(written, "full").then(() => i);
  }
  throw new Error("no write was refused");
}

describe("the memory budget", () => {
  it("lets uncommitted changes take only a share of the heap, however large it is", async () => {
    const { members: [a] } = await clusterOf("a", { maxDataBytes: 1_024 * MIB, partitions: 1 });
    await a.store("s").set("k", 1);
    const { data } = runtimeOf(a), { replicas } = data;
    assertEquals(replicas.heapLimitBytes, processMemory().heapLimitBytes);
    replicas.heapLimitBytes = 272 * MIB;
    const refusals = (request, limitMiB) =>
      [0, 1].map((excess) => {
        replicas.usage.uncommittedBytes = limitMiB * MIB + excess;
        return data.leaderOf(0).limits.refuseChange(MIB, request)?.reason;
      });
    assertEquals(refusals(["client", 1, 1], 10), [undefined, "busy"]);
    assertEquals(refusals(undefined, 20), [undefined, "busy"]);
    replicas.usage.uncommittedBytes = 0;
  });

  it("keeps the writes that a member with a disk has missed, although it is full", async () => {
    const { world, join } = withDisks({ maxDataBytes: 2 * MIB, partitions: 1 });
    const [a, , c] = [await join("a"), await join("b"), await join("c")];
    await world.advance(5_000);
    await fill(a.store("large"));
    const snapshotOf = (member) => runtimeOf(member).data.replica(0).snapshot;
    const before = snapshotOf(c);
    await c.close();
    for (const i of range(100)) await a.store("small").set(`${i}`, i);
    await world.advance(2_000);
    const returned = await join("c");
    await world.advance(5_000);
    assertEquals(snapshotOf(returned), before);
  });

  it("evicts caches first, then refuses growth, while reads, deletes and locks go on", async () => {
    const { world, members: [a, b] } = await clusterOf("abc", { maxDataBytes: 2 * MIB });
    const [cache, store] = [a.store("cache", { evict: "lru" }), b.store("s")];
    await Promise.all(range(1_000).map((i) => cache.set(`${i}`, PAGE)));
    await world.advance(1_000);
    assert(usageOf(b).dataBytes > MIB && usageOf(b).dataBytes + usageOf(b).logBytes <= 2 * MIB);
    assertEquals(a.health.status, "healthy");
    const count = await fill(store);
    await world.advance(1_000);
    assert(count > 90 && count < 115, `${count}`);
    assertEquals(
      [usageOf(a).evictableBytes, (await Array.fromAsync(store.list())).length],
      [0, count],
    );
    assertMatch(a.health.reasons.join(), /budget of b is full/);
    assertEquals(await exclusive(a, "lock", () => store.touch("0")), true);
    for (const i of range(12)) await store.delete(`${i}`);
    await store.set("new", PAGE);
    assertMatch(`${b.health.status} ${b.health.reasons}`, /^degraded data takes [89]\d %/);
  });

  for (const [names, limit] of [["a", "maxBytes"], ["a", "maxDataBytes"], ["abc", "maxBytes"]]) {
    it(`evicts a value alone that exceeds its leader's share of ${limit}, on ${names}`, async () => {
      const [member, policy] = limit === "maxBytes"
        ? [{}, { maxBytes: 2 * MIB }]
        : [{ maxDataBytes: 2 * MIB }, {}];
      const { world, members: [a] } = await clusterOf(names, member);
      const cache = a.store("cache", { evict: "lru", ...policy });
      for (const i of range(80)) await cache.set(`${i}`, PAGE);
      for (const key of ["large", "next"]) {
        await cache.set(key, "x".repeat((names === "a" ? 3 : 1.5) * MIB));
        await world.advance(2_000);
        const keys = (await Array.fromAsync(cache.list())).map(([key]) => Number(key));
        assertEquals(keys.sort((a, b) => a - b), range(80));
      }
    });
  }

  it("limits caches further by default, on Deno in a small container", async () => {
    const limits = [128, 256, 448].map((mib) => defaultMaxCacheBytes(mib * MIB, true) / MIB);
    assertEquals([limits, defaultMaxCacheBytes(256 * MIB, false)], [[8, 16, 112], Infinity]);
    const { world, members: [a] } = await clusterOf("a");
    const [cache, store] = [a.store("cache", { evict: "lru" }), a.store("s")];
    const { budget } = runtimeOf(a).data;
    await cache.set("first", PAGE);
    assertEquals(budget.maxCacheBytes, defaultMaxCacheBytes());
    budget.maxCacheBytes = MIB;
    for (const i of range(150)) {
      await Promise.all([cache.set(`${i}`, PAGE), store.set(`${i}`, PAGE)]);
    }
    await world.advance(1_000);
    const { evictableBytes, pinnedBytes } = usageOf(a);
    assert(evictableBytes > 0.9 * MIB && evictableBytes <= MIB, `${evictableBytes}`);
    assert(pinnedBytes > 150 * PAGE.length);
    const { members: [explicit] } = await clusterOf("a", { maxDataBytes: MIB });
    await explicit.store("s").set("first", PAGE);
    assertEquals(runtimeOf(explicit).data.budget.maxCacheBytes, Infinity);
  });

  for (const data of [PAGE, 1]) {
    it(`keeps a reserve beside a queue of failed tasks of length ${`${data}`.length}`, async () => {
      const { world, members: [a, b] } = await clusterOf("ab", {
        maxDataBytes: data === PAGE ? MIB : MIB / 4,
        partitions: 2,
      });
      const [hooks, mail] = [queue(a, "hooks"), queue(a, "mail")];
      while (await hooks.add(data, { attempts: 1 }).catch(() => false));
      const fail = () => Promise.reject(new Error("410 Gone"));
      hooks.work(fail, { concurrency: 100 });
      mail.work(fail);
      await world.advance(5_000);
      assertEquals((await hooks.stats()).waiting, 0);
      for (const i of range(20)) await b.store("sessions").set(`${i}`, i);
      await mail.add(1, { attempts: 1 });
      await world.advance(1_000);
      assertMatch((await Array.fromAsync(mail.failed()))[0].failure.stack, /budget_test/);
      await assertRefused(hooks.add(1), "full");
      await assertRefused(hooks.add(1, { key: "k" }), "full");
      assertMatch(a.health.reasons.join(), /budget of b is full.* fail for the queue "hooks":/);
    });
  }

  it("bounds a follower's reserve, for one store and for all", async () => {
    const { world, members: [a], join } = await clusterOf("a", { partitions: 1 });
    const b = await join("b", { maxDataBytes: 2 * MIB });
    await world.advance(5_000);
    const counts = [];
    for (const name of "stuv") counts.push(await fill(a.store(name)));
    assert(counts[1] >= 13 && counts[1] <= 16 && counts[2] > 0 && counts[3] === 0, `${counts}`);
    assert(usageOf(b).dataBytes < 1.3 * 2 * MIB);
    assertEquals(await exclusive(a, "lock", () => a.store("s").take("0")), PAGE);
  });

  it("of a peer stops degrading a member without data once its reports end", async () => {
    const { world, members: [a, b] } = await clusterOf("ab");
    const report = { member: "c~1", full: [""], throttled: [] };
    runtimeOf(b).rpc.notify(a.self.addr, REPORT_PRESSURE, report);
    await world.advance(100);
    assertMatch(a.health.reasons.join(), /budget of c is full/);
    await world.advance(5_000);
    assertEquals(a.health.reasons, []);
  });

  it("of a peer is forgotten with the session in which it was reported", async () => {
    const { world, members: [, b, c] } = await clusterOf("abc");
    const { local } = runtimeOf(c), { session } = local;
    const pauseMs = 2 * local.leaseMs;
    world.pause("c", pauseMs);
    const report = { member: "d~1", full: [""], throttled: [] };
    runtimeOf(b).rpc.notify(c.self.addr, REPORT_PRESSURE, report);
    await world.advance(pauseMs + local.leaseMs / 4);
    assert(local.session > session);
    assertEquals(c.health.reasons.filter((reason) => /budget/.test(reason)), []);
  });

  it("of the smallest follower binds the leader", async () => {
    const { world, members: [a], join } = await clusterOf("a", { partitions: 1 });
    const b = await join("b", { maxDataBytes: MIB });
    await world.advance(5_000);
    for (const i of range(200)) await b.store("cache", { evict: "lru" }).set(`${i}`, PAGE);
    assert(a.isLeader("") && usageOf(b).dataBytes < 1.1 * MIB);
    assert(await fill(a.store("s")) < 60);
  });

  it("of one store leaves the others alone, and stays when a handle has no options", async () => {
    const { members: [a, b] } = await clusterOf("ab");
    a.store("s", { maxBytes: 200_000 });
    assert(await fill(b.store("s")) < 20);
    await b.store("other").set("k", PAGE);
  });

  it("delays a further replica, but not a repair or a handoff", async () => {
    const { world, members: [a], join } = await clusterOf("a", { partitions: 24, minReplicas: 1 });
    await Promise.all(range(68).map((i) => a.store("s").set(`${i}`, PAGE)));
    const b = await join("b", { maxDataBytes: MIB });
    await world.advance(20_000);
    assertMatch(b.health.reasons.join(), /new replicas wait/);
    assert(usageOf(b).entryBytes < usageOf(a).entryBytes);
    await a.close();
    assertEquals((await Array.fromAsync(b.store("s").list())).length, 68);
  });

  it("lets a member above it replace outdated replicas with smaller ones", async () => {
    const { world, join } = withDisks({ partitions: 6, maxDataBytes: MIB });
    const [a] = await Promise.all(["a", "b", "c"].map((name) => join(name)));
    await world.advance(5_000);
    const store = a.store("s");
    await Promise.all(range(30).map((i) => store.set(`${i}`, PAGE)));
    world.crash("c");
    // These displace the log, so that only snapshots can bring c up to date.
    for (const i of range(200)) await store.set(`${i % 30}`, PAGE);
    await store.clear();
    await store.set("large", PAGE.repeat(9)); // more than c has of its partition
    const restarted = await join("c", { maxDataBytes: MIB / 4 });
    await world.advance(15_000);
    assertEquals(restarted.health.reasons, []);
    assertEquals(usageOf(restarted).entryBytes, usageOf(a).entryBytes);
  });

  it("keeps a value for a retry only where it is the result, and not on an idle partition", async () => {
    const { world, members: [a, b] } = await clusterOf("ab");
    const store = a.store("s");
    for (const i of range(20)) await store.set("k", PAGE, { id: `${i}` });
    await store.take("k");
    await world.advance(1_000);
    assert(usageOf(b).deduplicationBytes < PAGE.length);
    await store.update("k", () => PAGE, { id: "update" });
    await world.advance(320_000);
    assertEquals([a, b].map((member) => usageOf(member).deduplicationBytes), [0, 0]);
  });

  it("bounds the uncommitted changes of a burst", async () => {
    const { members: [a, b] } = await clusterOf("ab");
    let peakBytes = 0;
    const watch =
      () => (peakBytes = Math.max(peakBytes, usageOf(b).uncommittedBytes),
        runtimeOf(b).clock.setTimer(0.2, watch));
    watch();
    await Promise.all(range(30_000).map((i) => a.store("s").set(`${i}`, i)));
    assert(peakBytes > 0 && peakBytes < 2 * MIB, `${peakBytes}`);
  });

  for (const from of ["leader", "nearest"]) {
    it(`has nearly the hit rate of exact LRU with reads from ${from}, seed 1`, async () => {
      const { members } = await clusterOf("abc");
      const [capacity, reads, random] = [200, 8_000, new Streams(1).named("zipf")];
      const store = members[0].store("cache", { evict: "lru", maxBytes: capacity * 80 });
      const exact = new Set();
      let [hits, exactHits] = [0, 0];
      for (const _ of range(reads)) {
        const key = `${Math.floor(5_000 ** random())}`.padStart(7);
        if (exact.delete(key)) exactHits++;
        if (exact.add(key).size > capacity) exact.delete(exact.values().next().value);
        if (await store.get(key, { from })) hits++;
        else await store.set(key, 1);
      }
      assert(Math.abs(hits - exactHits) < 0.015 * reads, `${hits} against ${exactHits}`);
    });
  }
});
