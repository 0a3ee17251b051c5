// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import express from "express";
import { rateLimit } from "express-rate-limit";
import { Hono } from "hono";
import { rateLimiter } from "hono-rate-limiter";
import { describe, it } from "node:test";
import { Cluster } from "../../cluster/mod.ts";
import { clusterOf, range } from "../../cluster/store/_harness.ts";
import { runtimeOf } from "../../cluster/store/wal/_harness.ts";
import { needs } from "../../tests/_needs.ts";
import { ODD_KEYS, serve } from "../_harness.ts";
import { StoreCalls } from "../_store_calls.ts";
import { rateLimitStore } from "../rate-limit.ts";
import { GRANTS_STORE } from "./share_holder.ts";

const windowMs = 10_000;
const LIMIT = 300;
const SHARE = 10;

function limiterOn(member, limit = LIMIT, ms = windowMs) {
  const store = rateLimitStore(member, { name: "api", tolerance: 0.1 });
  store.init({ windowMs: ms, limit });
  return store;
}

/** Three members whose limiters have their shares. */
async function limiters(options, limit, ms = windowMs) {
  const cluster = await clusterOf("abc", options);
  const stores = cluster.members.map((member) => limiterOn(member, limit, ms));
  await cluster.members[0].store("api").set("data", 0);
  await cluster.world.advance(Math.min(2 * ms, 20_000));
  return { ...cluster, stores };
}

const writesOf = (member) => runtimeOf(member).data.stats.of("api").writes.count;
const stored = (member) => member.store("api").get("ada");
const passes = async (store) => (await store.increment("ada")).totalHits <= LIMIT;

async function passed(count, storeOf) {
  let sum = 0;
  for (const i of range(count)) sum += await passes(storeOf(i));
  return sum;
}

async function burst(count, stores) {
  const results = await Promise.all(range(count).map((i) => passes(stores[i % stores.length])));
  return results.filter(Boolean).length;
}

async function sharesOf(member) {
  const [[, grants]] = await Array.fromAsync(member.store(GRANTS_STORE).list());
  return grants.map(({ share }) => share).sort((a, b) => a - b);
}

/** Uses the share of each store. Batches of five and three fail, since the entry is no counter. */
async function whileCountsFail(member, world, stores) {
  const { value, expiresAt } = await member.store("api").entry("ada");
  await member.store("api").update("ada", () => "no counter");
  for (const _ of range(2)) {
    await burst(stores.length * SHARE / 2, stores);
    await world.advance(1_100); // until the next sweep
  }
  await member.store("api").update("ada", () => value);
  assertEquals((await member.store("api").entry("ada")).expiresAt, expiresAt);
}

function assertWithinBounds(count) {
  assert(count >= LIMIT && count <= 1.1 * LIMIT, `${count} requests passed`);
}

describe("rateLimitStore with a tolerance", () => {
  it("sends the first requests of many clients together, and lets no call overtake them", async () => {
    const { world, members: [a, b], stores: [store] } = await limiters({ partitions: 1 });
    const counts = async () => Object.fromEntries(await Array.fromAsync(b.store("api").list()));
    const before = writesOf(a);
    for (const key of "abcdef") await store.increment(key);
    assertEquals(writesOf(a) - before, 1);
    await store.increment("b");
    assertEquals(writesOf(a) - before, 2);
    const [read] = await Promise.all([store.get("c"), store.decrement("d"), store.resetKey("e")]);
    assertEquals(read.totalHits, 1);
    await world.advance(150);
    assertEquals(await counts(), { data: 0, a: 1, b: 1, c: 1, d: 0, f: 1 });
    for (const key of "gh") await store.increment(key);
    await store.resetAll();
    for (const key of "ij") await store.increment(key);
    await a.close();
    assertEquals(await counts(), { i: 1, j: 1 });
  });

  it("counts a waiting first request before one that it makes without a lease", async () => {
    const { members: [a], stores: [store] } = await limiters({ partitions: 1 });
    for (const key of "ab") await store.increment(key);
    const { local } = runtimeOf(a);
    Object.defineProperty(local, "holdsLease", { value: false, configurable: true });
    const second = store.increment("b");
    delete local.holdsLease;
    assertEquals((await second).totalHits, 2);
  });

  it("passes between the limit and its tolerance in each window", async () => {
    const { world, stores, warnings } = await limiters();
    const loads = [
      () => burst(1_000, stores),
      () => passed(1_000, (i) => stores[i % 3]),
      () => passed(1_200, (i) => stores[Math.floor(i / 400)]),
    ];
    for (const load of loads) {
      assertWithinBounds(await load());
      await world.advance(windowMs);
    }
    assertEquals(warnings, []);
  });

  it("waits for the leader only once the share is used", async () => {
    const { world, members, stores } = await limiters();
    const at = members.findIndex((member) => !member.isLeader("ada"));
    world.pause(members[0].leader("ada").name, 1_000);
    const { clock } = runtimeOf(members[at]);
    const waitedMs = [];
    for (const _ of range(SHARE + 1)) {
      const beforeMs = clock.now();
      await stores[at].increment("ada");
      waitedMs.push(clock.now() - beforeMs);
    }
    assert(waitedMs.pop() > 900);
    assertEquals(Math.max(...waitedMs), 0);
  });

  it("sends a batch for each half of its share", async () => {
    const { world, members: [a, b], stores: [store] } = await limiters();
    const before = writesOf(a);
    for (const hits of range(103)) {
      assertEquals((await store.increment("ada")).totalHits, hits + 1);
      await world.advance(5);
    }
    assert(writesOf(a) - before <= 22, `${writesOf(a) - before} writes`);
    assertEquals([await stored(b), (await store.get("ada")).totalHits], [101, 103]);
  });

  it("writes once a window for a client whose requests are seconds apart, and never waits", async () => {
    const { world, members: [member], stores: [store] } = await limiters({}, 3_000);
    const { clock } = runtimeOf(member);
    const before = writesOf(member);
    for (const i of range(35)) {
      const beforeMs = clock.now();
      assertEquals((await store.increment("ada")).totalHits, i % 7 + 1);
      assertEquals(clock.now(), beforeMs);
      await world.advance(1_520);
    }
    assertEquals(writesOf(member) - before, 5);
  });

  it("carries no count into the next window", async () => {
    const { world, members, stores: [a, b] } = await limiters();
    await a.increment("ada");
    await world.advance(8_000);
    await passed(3, () => a);
    world.pause("a", 3_000);
    await world.advance(2_500);
    await b.increment("ada");
    await world.advance(5_000);
    assertEquals(await stored(members[1]), 1);
  });

  it("counts exactly if the limit is small or unknown", async () => {
    for (const limit of [29, () => LIMIT]) {
      const { stores } = await limiters({}, limit);
      for (const i of range(12)) {
        assertEquals((await stores[i % 3].increment("ada")).totalHits, i + 1);
      }
    }
  });

  it("sends its share at close(), and gives a successor none beyond the limit", async () => {
    const { world, members: [a, b], stores, join } = await limiters();
    await stores[0].increment("ada");
    await world.advance(100);
    await passed(3, () => stores[0]);
    await a.close();
    assertEquals(await stored(b), 4);
    await assertRejects(() => stores[0].increment("ada"), Error, "stopped");
    await burst(LIMIT, [stores[1]]);
    assertEquals(await burst(50, [limiterOn(await join("a"))]), 0);
  });

  it("hands its share to a successor at close()", async () => {
    const { world, members: [a], stores, join } = await limiters();
    await passed(3, () => stores[0]);
    await a.close();
    const successor = await join("a");
    limiterOn(successor);
    await world.advance(1_000);
    assertEquals(await sharesOf(successor), [SHARE, SHARE, SHARE]);
  });

  it("gives a member that joins no share while the others use theirs", async () => {
    const { world, members, stores, join } = await limiters({}, LIMIT, 100 * windowMs);
    for (const store of stores) await store.increment("ada");
    await world.advance(100);
    await whileCountsFail(members[0], world, stores);
    const joined = limiterOn(await join("d"), LIMIT, 100 * windowMs);
    await world.advance(2_000);
    assertEquals(await sharesOf(members[0]), [8, 8, 8]);
    await joined.increment("ada");
    await world.advance(100);
    const count = 4 + 3 * SHARE + await burst(LIMIT, [stores[0]]);
    assertWithinBounds(count + await burst(100, [joined, ...stores]));
  });

  it("divides the tolerance again when a member joins or leaves", async () => {
    const { world, members: [a], stores, join } = await limiters();
    await burst(9, stores);
    const joined = await join("d");
    limiterOn(joined);
    await world.advance(1_000);
    assertEquals(await sharesOf(a), [7, 7, 7, 7]);
    await joined.close();
    await world.advance(1_000);
    assertEquals(await sharesOf(a), [SHARE, SHARE, SHARE]);
  });

  it("uses a larger share only after the windows in which another member had it", async () => {
    const { world, members: [a], stores } = await limiters({}, LIMIT, 10 * windowMs);
    for (const store of stores) await store.increment("ada");
    await world.advance(100);
    const count = 3 + await burst(2 * LIMIT, [stores[0]]);
    await a.close();
    await world.advance(2_000);
    assert(count <= LIMIT + SHARE);
    assertEquals(await burst(100, stores.slice(1)), 2 * SHARE);
  });

  for (const how of ["closes with counts that it could not send", "crashes"]) {
    it(`reserves the share of a member that ${how} for a window`, async () => {
      const { world, members: [a, b], stores, join } = await limiters({}, LIMIT, 5 * windowMs);
      await stores[0].increment("ada");
      await world.advance(100);
      await whileCountsFail(b, world, [stores[0]]);
      if (how === "crashes") world.crash("a");
      else await a.close();
      await world.advance(5_000);
      const successor = limiterOn(await join("d"), LIMIT, 5 * windowMs);
      await world.advance(2_000);
      assertEquals(await sharesOf(b), how === "crashes" ? [6, 6, 6, SHARE] : [7, 7, 7, 8]);
      await world.advance(6 * windowMs);
      await burst(3, [successor, ...stores.slice(1)]);
      await world.advance(1_000);
      assertEquals(await sharesOf(b), [SHARE, SHARE, SHARE]);
    });
  }

  it("takes its share again if the entry of the grants was overwritten", async () => {
    const { world, members: [a], stores } = await limiters();
    const [[key]] = await Array.fromAsync(a.store(GRANTS_STORE).list());
    await a.store(GRANTS_STORE).set(key, [null, "x", { session: 1, share: -5 }]);
    await burst(3, stores);
    await world.advance(1_000);
    assertEquals(await sharesOf(a), [SHARE, SHARE, SHARE]);
  });

  it("returns the share of an idle limiter, and takes it again at the next request", async () => {
    const { world, members: [a], stores, warnings } = await limiters();
    const grants = () => Array.fromAsync(a.store(GRANTS_STORE).list());
    for (const _ of range(2)) {
      assertWithinBounds(await burst(1_000, stores));
      await world.advance(1_000);
      assertEquals(await sharesOf(a), [SHARE, SHARE, SHARE]);
      await world.advance(61_000);
      await Promise.all([stores[0].get("ada"), stores[1].resetKey("ada")]);
      await world.advance(1_000);
      assertEquals(await grants(), []);
    }
    assertEquals(warnings, []);
  });

  it("keeps the share of an idle limiter while a window is open, and of one that is used", async () => {
    const { world, members: [a], stores } = await limiters({}, LIMIT, 20 * windowMs);
    await passed(3, () => stores[0]);
    for (const _ of range(6)) {
      await stores[1].increment("bob");
      await stores[1].resetKey("bob");
      await world.advance(20_000);
    }
    assertEquals(await sharesOf(a), [SHARE, SHARE]);
    assertEquals((await stores[0].increment("ada")).totalHits, 4);
  });

  it("counts exactly while it cannot return its share, and takes one only afterwards", async () => {
    const { world, members: [a], stores: [store] } = await limiters();
    const { run } = StoreCalls.prototype;
    const stalled = Promise.withResolvers();
    StoreCalls.prototype.run = function (work) {
      const isStalled = this.name === GRANTS_STORE && this.member === a;
      return isStalled ? stalled.promise.then(() => run.call(this, work)) : run.call(this, work);
    };
    try {
      await world.advance(61_000);
      await passed(3, () => store);
      assertEquals([await stored(a), await sharesOf(a)], [3, [SHARE]]);
    } finally {
      StoreCalls.prototype.run = run;
      stalled.resolve();
    }
    await world.advance(1_000);
    await store.increment("ada");
    await world.advance(1_000);
    assertEquals(await sharesOf(a), [SHARE]);
  });

  it("leaves nothing of an idle limiter on its member", async () => {
    const { world, members: [a] } = await clusterOf("a");
    const { components, watchers, shutdown, calls } = runtimeOf(a);
    await limiterOn(a).increment("ada"); // starts what all adapters share
    await world.advance(61_000);
    let held = 0;
    for (const [owner, name] of [[watchers, "subscribe"], [shutdown, "add"], [calls, "onStop"]]) {
      const add = owner[name].bind(owner);
      owner[name] = (...args) => {
        const remove = add(...args);
        held++;
        return () => (held--, remove());
      };
    }
    const counts = () => [components.find({ name: "local limiters" }).size, held];
    const stores = range(5).map((i) => limiterOn(a, LIMIT + i));
    await world.advance(1_000);
    await burst(20, stores);
    assertEquals(counts(), [5, 15]);
    await world.advance(61_000);
    assertEquals(counts(), [0, 0]);
  });

  it("has one share for equal limiters of a member", async () => {
    const { members, stores } = await limiters();
    await burst(2 * LIMIT, [stores[0]]);
    assertEquals(await burst(100, range(5).map(() => limiterOn(members[1]))), SHARE);
  });

  it("refuses with a message a second, and notices a reset by another member", async () => {
    const { world, members: [member], stores: [a, b] } = await limiters();
    await burst(2 * LIMIT, [a]);
    await world.advance(1_000);
    await a.increment("ada");
    await world.advance(10);
    const before = writesOf(member);
    for (const _ of range(40)) {
      assertEquals(await burst(50, [a]), 0);
      await world.advance(100);
    }
    assert(writesOf(member) - before <= 5, `${writesOf(member) - before} writes`);
    await b.resetKey("ada");
    await world.advance(2_000);
    assert(await passes(a));
  });

  it("takes requests back, and resets its own counts at once", async () => {
    const { world, members, stores: [a] } = await limiters();
    for (const _ of range(2 * LIMIT)) {
      assertEquals((await a.increment("ada")).totalHits, 1);
      await a.decrement("ada");
    }
    await burst(2 * LIMIT, [a]);
    await a.resetKey("ada");
    assertEquals((await a.increment("ada")).totalHits, 1);
    await passed(20, () => a);
    await a.resetAll();
    assertEquals((await a.increment("ada")).totalHits, 1);
    await world.advance(2_000);
    assertEquals(await stored(members[1]), 1);
  });

  it("counts odd keys, logs a failed batch, and refuses an invalid tolerance", async () => {
    const { world, members: [member], stores: [a, b], warnings } = await limiters();
    for (const key of ODD_KEYS) await a.increment(key);
    await world.advance(100);
    for (const key of ODD_KEYS) assertEquals((await b.get(key)).totalHits, 1);
    await member.store("api").set("ada", "no counter");
    await assertRejects(() => passed(SHARE + 1, () => a), TypeError, "not a number");
    assertEquals(warnings, ["a rate limiter could not send its counts"]);
    for (const tolerance of [-0.1, 10, NaN, "0.1", null]) {
      assertThrows(() => rateLimitStore(member, { tolerance }), Error, "tolerance");
    }
  });
});

describe("a tolerance with the libraries", needs("net", "env", "read"), () => {
  it("gives a refused request no credit with skipFailedRequests", async () => {
    const { stores } = await limiters();
    const apps = stores.map((store) =>
      new Hono().use(rateLimiter({
        windowMs,
        limit: LIMIT,
        skipFailedRequests: true,
        keyGenerator: () => "ada",
        store,
      })).get("/", (c) => c.text("ok"))
    );
    let count = 0;
    for (const i of range(600)) count += (await apps[i % 3].request("/")).ok;
    assertWithinBounds(count);
  });

  it("limits Express on a member with a thread that is still joining", async () => {
    const joining = Cluster.join({ listen: "127.0.0.1:0", logger: false, thread: true });
    const store = rateLimitStore(joining, { name: "api", tolerance: 0.5 });
    const limiter = rateLimit({ windowMs: 600_000, limit: 40, store, keyGenerator: () => "ada" });
    await using server = await serve(express().use(limiter, (_req, res) => res.end()));
    await using member = await joining;
    let [count, wasLocal] = [0, false];
    for (const i of range(100)) {
      const response = await fetch(server.url);
      await response.text();
      count += response.ok;
      if (!response.ok) wasLocal ||= await stored(member) <= i;
    }
    // Even a lone member may pass more than the limit, since a batch's response lacks the requests
    // that the leader counted while it was in flight.
    assert(count >= 40 && count <= 60, `${count} requests passed`);
    assert(wasLocal, "no request was counted locally");
  });
});
