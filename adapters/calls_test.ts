// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { promisify } from "node:util";
import { Machines } from "../cluster/acceptance/_harness.ts";
import { ClusterError } from "../cluster/mod.ts";
import { clusterOf, range } from "../cluster/store/_harness.ts";
import { isCache } from "../cluster/store/outages.ts";
import { runtimeOf } from "../cluster/store/wal/_harness.ts";
import { StoreCalls } from "./_store_calls.ts";
import { secondaryStorage } from "./better-auth.ts";
import { sessionStore } from "./express-session.ts";
import { keyvStore } from "./keyv.ts";
import { throttlerStorage } from "./nestjs-throttler.ts";
import { rateLimitStore } from "./rate-limit.ts";
import { unstorageDriver } from "./unstorage.ts";
import { memberOnly } from "../tests/support/callers.ts";

function limiter(cluster, options?) {
  const store = rateLimitStore(cluster, options);
  store.init({ windowMs: 60_000 });
  return store;
}

/** Writes, reads and scans of every adapter on the store. */
function callsOf(cluster, options = {}) {
  const [sessions, keyv, driver, hits] = [sessionStore, keyvStore, unstorageDriver, limiter].map((
    create,
  ) => create(cluster, options));
  const [auth, throttler] = [
    secondaryStorage(cluster, options),
    throttlerStorage(cluster, options),
  ];
  const session = (method, ...args) => () => promisify(sessions[method]).call(sessions, ...args);
  return [
    session("set", "id", {}),
    session("get", "id"),
    session("touch", "id", {}),
    session("length"),
    session("destroy", "id"),
    () => keyv.set("key", "1"),
    () => keyv.get("key"),
    () => keyv.delete("key"),
    () => driver.setItem("key", "1"),
    () => driver.getItem("key"),
    () => driver.getKeys(),
    () => hits.increment("ada"),
    () => hits.get("ada"),
    () => hits.resetKey("ada"),
    () => auth.set("token", "1", 60),
    () => auth.getAndDelete("token"),
    () => auth.increment("count", 60),
    () => throttler.increment("ada", 60_000, 1, 60_000, "default"),
  ];
}

/** Asserts that each call fails within a range of virtual time. */
async function assertFail(member, calls, reason, minMs, maxMs) {
  const { clock } = runtimeOf(member);
  const startMs = clock.now();
  await Promise.all(calls.map(async (call) => {
    const error = await assertRejects(call, ClusterError);
    const tookMs = clock.now() - startMs;
    assertEquals([error.reason, error.outcome], [reason, "unknown"]);
    assert(tookMs >= minMs && tookMs <= maxMs, `${call} took ${tookMs} ms`);
  }));
}

describe("adapters on a member that is cut off", () => {
  it(
    "fail fast after a failover's time, also if they were idle, and recover",
    memberOnly("majority"),
    async () => {
      const { world, members: [a], warnings } = await clusterOf("abc");
      const calls = [...callsOf(a), () => keyvStore(a).clear(), () => limiter(a).resetAll()];
      world.split(["a"], ["b", "c"]);
      await world.advance(9_000);
      await assertFail(a, calls, "noMajority", 0, 160);
      await limiter(a).decrement("ada");
      assert(warnings.includes("a rate limiter could not take a request back"));
      world.split();
      await world.advance(15_000);
      for (const call of calls) await call();
      world.split(["a"], ["b", "c"]);
      await world.advance(3_000);
      await assertFail(a, calls, "noMajority", 3_000, 6_000);
    },
  );

  it("fail after timeoutMs", async () => {
    const { world, members: [a] } = await clusterOf("abc");
    const calls = callsOf(a, { timeoutMs: 300 });
    world.split(["a"], ["b", "c"]);
    await world.advance(3_000);
    await assertFail(a, calls, "timeout", 300, 370);
    assertEquals(runtimeOf(a).requests.size, 0);
    for (const timeoutMs of [0, NaN, "1", null]) {
      assertThrows(() => keyvStore(a, { timeoutMs }), RangeError, "'timeoutMs'");
    }
  });
});

describe("a cache adapter on a member that is stuck in its start", () => {
  for (const thread of [false, true]) {
    it(
      `fails fast after the time of an ordinary start, and recovers (thread: ${thread})`,
      memberOnly("start"),
      async () => {
        const machines = await Machines.with("abc", { disk: true, thread });
        machines.kill("abc");
        const { cluster, started } = machines.start("a");
        await machines.advance(500);
        const [keyv, driver] = [keyvStore, unstorageDriver]
          .map((create) => create(cluster, { evict: "lru" }));
        const named = keyvStore(cluster, { name: "pages", evict: "lru" });
        const calls = [() => keyv.set("k", "1"), () => driver.getItem("k"), () => named.clear()];
        const outcomes = [];
        const callAll = () =>
          calls.map((call, at) =>
            call().catch(({ message }) => message.includes("still starting") ? "starting" : message)
              .then((outcome) => outcomes[at] = outcome)
          );
        callAll();
        const kept = secondaryStorage(cluster).set("token", "1", 60);
        await machines.advance(8_500);
        assertEquals(outcomes, []);
        await machines.advance(1_200);
        assertEquals(outcomes.splice(0), [false, "starting", "starting"]);
        callAll();
        await machines.advance(200);
        assertEquals(outcomes.splice(0), [false, "starting", "starting"]);
        machines.start("b");
        await machines.time.during(Promise.all([started, kept]));
        await machines.time.during(Promise.all(callAll()));
        assertEquals(outcomes, [true, null, undefined]);
      },
    );
  }
});

describe("adapters on a member with a majority", () => {
  it("wait out the crash of the controller", async () => {
    const { world, members: [, b] } = await clusterOf("abc");
    const calls = callsOf(b);
    world.crash("a");
    await Promise.all(calls.map((call) => call()));
  });

  it("report timeouts to health once they have outlasted a failover", async () => {
    const { world, members: [a] } = await clusterOf("abc");
    const calls = new StoreCalls(a, "test", () => "slow", { timeoutMs: 100 });
    const reported = [];
    for (const pauseMs of [20_000, 3_000, 3_000, 3_000]) {
      const call = assertRejects(() => calls.run(() => new Promise(() => {})), ClusterError);
      await world.advance(pauseMs);
      await call;
      reported.push(String(a.health.reasons).includes('"slow" timed out'));
    }
    assertEquals(reported, [false, false, false, true]);
  });
});

describe("an adapter's clear", () => {
  it("keeps its library's meaning of a missing, empty or starred prefix", async () => {
    const driver = unstorageDriver((await clusterOf("a")).members[0]);
    for (const [base, left] of [["a*", ["ab"]], ["", []], [undefined, []]]) {
      await Promise.all(["a*b", "ab"].map((key) => driver.setItem(key, "1")));
      await driver.clear(base);
      assertEquals(await driver.getKeys(), left);
    }
  });
});

describe("adapters that share a store", () => {
  it(
    "must not inherit the eviction of another member's unnamed cache",
    memberOnly("policies"),
    async () => {
      const { members: [a, b] } = await clusterOf("ab");
      await keyvStore(a, { evict: "lru" }).set("page", "1");
      await b.store("keyv").get("page", { from: "leader" });
      assertThrows(() => keyvStore(b), TypeError, 'set evict: "none"');
      await keyvStore(b, { evict: "none" }).set("revoked", "1");
      keyvStore(b);
    },
  );

  for (const create of [keyvStore, unstorageDriver]) {
    const store = create === keyvStore ? "keyv" : "unstorage";
    const open = (host, options) => {
      const adapter = create(() => host, options);
      return {
        set: (key) => (adapter.set ?? adapter.setItem).call(adapter, key, "1"),
        get: (key) => (adapter.get ?? adapter.getItem).call(adapter, key),
      };
    };

    it(`refuse the writes of a second process's unnamed ${store} cache, which sets no policy`, async () => {
      const { members: [a, b], warnings } = await clusterOf("ab");
      await open(a).set("revoked");
      const cache = open(b, { evict: "lru" });
      for (const key of "xy") await assertRejects(() => cache.set(key), TypeError, "own 'name'");
      assert(!isCache(runtimeOf(b), store));
      assert(warnings.includes("an adapter refuses all writes"));
      assertEquals(await cache.get("revoked"), "1");
    });

    it(`refuse writes to another process's unnamed ${store} cache, until evict is none`, async () => {
      const { members: [a, b, c] } = await clusterOf("abc");
      await open(a, { evict: "lru" }).set("page");
      await open(c, { evict: "lru" }).set("page");
      assert(isCache(runtimeOf(a), store));
      const refused = open(b);
      await assertRejects(() => refused.set("revoked"), TypeError, 'set evict: "none"');
      assertEquals(await refused.get("page"), "1");
      await open(b, { evict: "none" }).set("revoked");
      await refused.set("revoked");
      assert(!isCache(runtimeOf(b), store));
    });

    it(`let only one of two disagreeing ${store} adapters store values, if both start at once`, async () => {
      const { members: [a, b] } = await clusterOf("ab");
      const writes = [open(a).set("revoked"), open(b, { evict: "lru" }).set("page")];
      const [plain, cache] = (await Promise.allSettled(writes)).map(({ reason }) => !reason);
      assertEquals([cache, isCache(runtimeOf(b), store)], [!plain, !plain]);
    });

    it(`keep the order of the first calls to ${store}`, async () => {
      const cache = open((await clusterOf("ab")).members[0], { evict: "lru" });
      const [before, , after] = await Promise.all([cache.get("k"), cache.set("k"), cache.get("k")]);
      assertEquals([before ?? null, after], [null, "1"]);
    });
  }

  it("continue a cache of an earlier release, which has a policy and no claim", async () => {
    const { members: [a, b] } = await clusterOf("ab");
    await a.store("keyv", { evict: "lru" }).set("page", "1");
    assertEquals(await keyvStore(b, { evict: "lru" }).set("page", "2"), true);
  });

  it("accept a burst as their first calls", async () => {
    const cache = keyvStore((await clusterOf("a")).members[0], { evict: "lru" });
    const stored = await cache.setMany(range(10_001).map((key) => ({ key, value: "1" })));
    assert(stored.every(Boolean));
  });

  it("do not block a restore by their claim", memberOnly("policies"), async () => {
    const { members: [a] } = await clusterOf("a");
    const backup = await new Response(a.backup()).blob();
    await keyvStore(a, { evict: "lru" }).set("page", "1");
    await a.restore(backup.stream());
  });

  it("make no cache of an earlier release's entries", async () => {
    const { members: [a, b] } = await clusterOf("ab");
    await a.store("keyv").set("revoked", "1");
    await assertRejects(() => keyvStore(b, { evict: "lru" }).set("page", "1"), TypeError);
    assertEquals(await keyvStore(a).set("revoked", "2"), true);
  });

  it("store nothing that must stay in a cache of an earlier release", async () => {
    const { members: [a, b] } = await clusterOf("ab");
    await a.store("keyv", { evict: "lru" }).set("page", "1");
    await assertRejects(() => keyvStore(() => b).set("revoked", "1"), TypeError, 'evict: "none"');
    assertEquals(await keyvStore(a, { evict: "lru" }).set("page", "2"), true);
  });

  it("must agree on evict, in either order, and the refused one changes no policy", async () => {
    const { members: [a] } = await clusterOf("a");
    await keyvStore(a).set("revoked", "1");
    keyvStore(a, { evict: "none" });
    assertThrows(() => keyvStore(a, { evict: "lru" }), TypeError, 'set evict: "none"');
    await assertRejects(() => keyvStore(() => a, { evict: "lru" }).get("k"), TypeError, "'name'");
    await keyvStore(a).set("revoked", "2");
    assert(!isCache(runtimeOf(a), "keyv"));
    for (const create of [keyvStore, unstorageDriver]) create(a, { name: "pages", evict: "lru" });
    assertThrows(() => sessionStore(a, { name: "pages" }), TypeError, '"pages"');
  });
});

describe("adapters with a pending join", () => {
  it("run the calls that waited, in order", async () => {
    const { members: [a], join } = await clusterOf("ab");
    const joining = join("c");
    const [first, second] = [limiter(joining), limiter(joining)];
    const hits = range(5).map(() => first.increment("bob"));
    const others = callsOf(joining).map((call) => call());
    hits.push(joining.then(() => first.increment("bob")), second.increment("bob"));
    assertEquals((await Promise.all(hits)).map((one) => one.totalHits), [1, 2, 3, 4, 5, 6, 1]);
    const results = await Promise.all(others);
    assertEquals([results[1], results[6], results[9]], [{}, "1", "1"]);
    assertEquals((await limiter(a).get("bob")).totalHits, 6);
    assert(first.prefix !== second.prefix);
  });

  it("fail earlier and later calls with the join's error", async () => {
    const cause = new Error("the port is taken");
    rateLimitStore(Promise.reject(cause));
    const calls = callsOf(Promise.reject(cause));
    for (const _ of ["earlier", "later"]) {
      const errors = calls.map((call) => assertRejects(call, Error, "join() failed: the port"));
      for (const error of await Promise.all(errors)) assertEquals(error.cause, cause);
    }
    await assertRejects(() => keyvStore(Promise.resolve({})).get("key"), TypeError, "a Cluster");
  });

  it("bound the calls that wait, and never run one that timed out", async () => {
    const { members: [a] } = await clusterOf("a");
    const { promise, resolve } = Promise.withResolvers();
    const store = limiter(promise, { name: "hits", timeoutMs: 1 });
    const attempt = () => store.increment("ada").catch((error) => error.reason);
    assertEquals((await Promise.all(range(10_001).map(attempt))).slice(-2), [
      "timeout",
      "overloaded",
    ]);
    assertEquals(await attempt(), "timeout");
    await resolve(a);
    assertEquals((await limiter(a, { name: "hits" }).increment("ada")).totalHits, 1);
  });
});
