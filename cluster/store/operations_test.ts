// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { describe, it } from "node:test";
import { Machines } from "../acceptance/_harness.ts";
import { clusterOf, range, usageOf } from "./_harness.ts";
import { StoreCaller } from "./caller/store_caller.ts";
import { operation } from "./core/operation.ts";
import { runtimeOf } from "./wal/_harness.ts";
import { WALL_TIME } from "./wire/methods.ts";
import { memberOnly } from "../../tests/support/callers.ts";

const storesOf = (members, options?) => members.map((member) => member.store("s", options));

describe("expiry", () => {
  it("hides an entry from every kind of read, and frees it unread", async () => {
    const { world, members } = await clusterOf("abc");
    const [store] = storesOf(members, { ttlMs: 1_000 });
    await Promise.all(range(8_000).map((i) => store.set(`${i}`, i)));
    await world.advance(900);
    assertEquals(await store.get("0"), 0);
    await world.advance(100);
    assertEquals(
      [await store.get("1", { from: "nearest" }), await store.get("2"), await store.take("3")],
      [undefined, undefined, undefined],
    );
    assertEquals(await Array.fromAsync(store.entries()), []);
    assertEquals(await Array.fromAsync(store.list({ prefix: "77" })), []);
    await world.advance(1_000);
    assertEquals(members.map((member) => usageOf(member).entryBytes), [0, 0, 0]);
  });

  it("is replaced by set and touch, kept by update and increment, and moves with its entry", async () => {
    const { world, members: [a], join } = await clusterOf("a");
    const store = a.store("s", { ttlMs: 60_000 });
    const { expiresAt } = await store.increment("k");
    await world.advance(1_000);
    await store.update("k", (n) => n + 1);
    assertEquals(await store.increment("k", -5, { ttlMs: 1 }), { value: -3, expiresAt });
    assertEquals([await store.touch("k"), await store.touch("absent")], [true, false]);
    const moved = (await join("b")).store("s");
    await a.close();
    assertEquals(Math.round(((await moved.entry("k")).expiresAt - expiresAt) / 1_000), 1);
    await moved.set("k", 1);
    assertEquals(await moved.entry("k"), { value: 1, expiresAt: undefined });
    for (const ttlMs of [0, -1, NaN, "5"]) {
      await assertRejects(() => moved.set("k", 1, { ttlMs }), Error, "ttlMs");
    }
  });

  for (const [byMs, text] of [[3_600_000, "3600 s ahead of"], [-8_000, "8 s behind"]]) {
    it(`follows the majority on a leader whose clock jumps ${text} it, and all members say so`, async () => {
      const world = await Machines.with("abc");
      const members = [..."abc"].map((name) => world.of(name).cluster);
      const leader = members.find((member) => member.isLeader("k"));
      const [store, { sim }] = [leader.store("s"), world.of(leader.self.name)];
      const run = (call) => world.time.during(call);
      const reads = async () => [
        await store.get("k", { from: "nearest" }),
        (await Array.fromAsync(store.entries()))[0]?.[1],
        await store.get("k"),
      ];
      const reasons = () => members.map(({ health }) => health.reasons.join());
      await run(store.set("k", 1, { ttlMs: 60_000 }));
      sim.setWall(byMs);
      await run(store.touch("k", { ttlMs: 1_000 }));
      assert(leader.isLeader("k"));
      await world.advance(990);
      assertEquals(await run(reads()), [1, 1, 1]);
      await world.advance(20);
      assertEquals(await run(reads()), [undefined, undefined, undefined]);
      await run(store.set("k", "unread", { ttlMs: 1_000 }));
      await world.advance(5_000);
      assertEquals(members.map((member) => usageOf(member).entryBytes), [0, 0, 0]);
      const reason = `the clock of ${leader.self.name} is ${text} most members': synchronize it`;
      assertEquals(reasons(), [reason, reason, reason]);
      const metrics = await (await leader.metricsRoutes().request("/metrics")).text();
      const [, seconds] = /^clusterkit_clock_skew_seconds\S* (.*)/m.exec(metrics);
      assertEquals(Math.round(seconds), byMs / 1_000);
      sim.setWall(-byMs);
      await world.advance(6_000);
      assertEquals(reasons(), ["", "", ""]);
    });
  }

  it(
    "is protected from a jump soon after a peer's clock could not be read",
    memberOnly("internals"),
    async () => {
      const { world, members } = await clusterOf("abc");
      const leader = members.find((member) => member.isLeader("k"));
      const peer = runtimeOf(members.find((member) => member !== leader));
      peer.rpc.respond(WALL_TIME, () => Promise.reject(new Error("not now")));
      await leader.store("s").set("k", 1, { ttlMs: 60_000 });
      peer.rpc.respond(WALL_TIME, () => peer.wallMs());
      await world.advance(2_000);
      runtimeOf(leader).wallMs = () => peer.wallMs() + 3_600_000;
      assertEquals(await leader.store("s").get("k"), 1);
    },
  );
});

describe("atomic operations", () => {
  it("have one winner, and a retry with the same id returns the first result", async () => {
    const stores = storesOf((await clusterOf("abc")).members);
    const race = (method, ...args) =>
      Promise.all(stores.map((store, i) => store[method]("k", ...args, { id: `${i}` })));
    const play = async () => [
      await race("add", 10),
      (await race("increment", 1)).map(({ value }) => value),
      await race("take"),
    ];
    const first = await play();
    assertEquals(first.map((results) => results.toSorted()), [
      [false, false, true],
      [11, 12, 13],
      [13, undefined, undefined],
    ]);
    assertEquals([await play(), await stores[0].get("k")], [first, undefined]);
  });

  it("refuse to increment what is no number, and keep it", async () => {
    const [store] = storesOf((await clusterOf("a")).members);
    for (const value of ["1", null, [], true, 1n, Number.MAX_SAFE_INTEGER]) {
      await store.set("k", value);
      await assertRejects(() => store.increment("k"), TypeError);
      assertEquals(await store.get("k"), value);
    }
  });

  it("give each member its share of contended updates, also beside increments", async () => {
    const stores = storesOf((await clusterOf("abc")).members);
    const user = new AsyncLocalStorage();
    let [total, increments] = [0, 0];
    const increment = async () => {
      for (; total < 300; increments++) await stores[0].increment("k");
    };
    const [, ...counts] = await Promise.all([
      increment(),
      ...stores.map((store) =>
        user.run(store, async () => {
          let count = 0;
          for (; total < 300; total++, count++) {
            await store.update("k", (n = 0) => (assert(user.getStore() === store), n + 1));
          }
          return count;
        })
      ),
    ]);
    assert(Math.min(...counts) >= 90, `${counts}`);
    assertEquals(await stores[0].get("k"), total + increments);
  });
});

describe("list and clear", () => {
  it("visit each key once across a failover, and only their prefix and store", async () => {
    const { world, members } = await clusterOf("abcde");
    const store = members[0].store("s");
    const keys = range(600).map((i) => `ada:${i}`).sort();
    await Promise.all([...keys, "bob"].map((key) => store.set(key, "x".repeat(4_000))));
    await members[0].store("s2").set("ada:1", 1);
    const seen = [];
    for await (const [key] of store.list({ prefix: "ada:" })) {
      if (seen.push(key) === 1) world.crash("e");
    }
    assertEquals(seen.sort(), keys);
    for (const typo of ["ada:", { prefx: "ada:" }]) {
      await assertRejects(() => store.clear(typo), TypeError);
    }
    assertEquals(
      [
        await store.clear({ prefix: "ada:" }),
        await store.clear(),
        await members[0].store("s2").clear(),
      ],
      [600, 1, 1],
    );
  });
});

describe("getOrSet", () => {
  async function computing() {
    const { world, members } = await clusterOf("abcde");
    const [first, ...others] = members.filter((member) => !member.isLeader("k")).reverse();
    const value = Promise.withResolvers();
    const own = first.store("s").getOrSet("k", () => value.promise).catch(String);
    await world.advance(500);
    let computed = 0;
    const ask = () =>
      Promise.all(
        storesOf([...others, ...others]).map((store) =>
          store.getOrSet("k", () => `other ${++computed}`)
        ),
      );
    return { world, first, value, own, ask: async () => [...new Set(await ask()), computed] };
  }

  it("computes once in the cluster, also when the leader dies meanwhile", async () => {
    const { world, first, value, own, ask } = await computing();
    world.crash(first.leader("k").name);
    runtimeOf(first).clock.setTimer(20_000, () => value.resolve("first"));
    assertEquals([await ask(), await own], [["first", 0], "first"]);
  });

  for (const [fault, withinMs] of [["throws", 100], ["dies", 12_000], ["hangs", 72_000]]) {
    it(`lets one other caller compute when the first ${fault}`, async () => {
      const { world, first, value, ask } = await computing();
      const { wallMs } = runtimeOf(first), startMs = wallMs();
      if (fault === "throws") value.reject("failed");
      if (fault === "dies") world.crash(first.self.name);
      assertEquals(await ask(), ["other 1", 1]);
      assert(wallMs() - startMs < withinMs);
    });
  }

  it("does not overwrite a value that was set meanwhile", async () => {
    const { first, value, own } = await computing();
    await first.store("s").set("k", "newer");
    value.resolve("stale");
    assertEquals([await own, await first.store("s").get("k")], ["newer", "newer"]);
  });
});

describe("a store's handle", () => {
  async function followerStore() {
    const { members } = await clusterOf("abc");
    return members.find((member) => !member.isLeader("k")).store("s");
  }

  it("reads its own writes from a follower", async () => {
    const store = await followerStore();
    await store.set("k", 1);
    assertEquals(await store.get("k", { from: "nearest" }), 1);
    await store.delete("k");
    assertEquals(await store.get("k", { from: "nearest" }), undefined);
  });

  it("scans its member's own writes on a follower", memberOnly("replicas"), async () => {
    const store = await followerStore();
    await store.set("k", 1);
    assertEquals(await Array.fromAsync(store.entries()), [["k", 1]]);
    await store.delete("k");
    assertEquals(await Array.fromAsync(store.entries()), []);
  });

  it("yields a led entry only after its pending write", async () => {
    const { world, members: [a] } = await clusterOf("ab", { partitions: 1 });
    await a.store("s").set("job", "open");
    world.pause("b", 500);
    await a.store("s").set("job", "done", { confirm: "leader" });
    assertEquals(await Array.fromAsync(a.store("s").entries({ led: true })), [["job", "done"]]);
  });

  it("names too few replicas as the cause of a timeout", async () => {
    const { world, members: [a] } = await clusterOf("abc", { minReplicas: 3, partitions: 1 });
    await a.store("s").set("k", 1);
    world.crash("c");
    const error = await assertRejects(
      () => a.store("s").set("k", 2),
      Error,
      'minReplicas is 3. Restart or remove "c"',
    );
    assertEquals(
      [error.reason, error.outcome, await a.store("s").get("k")],
      ["tooFewReplicas", "unknown", 1],
    );
  });

  for (const clock of ["monotonic", "wall"]) {
    it(`retries no write that its leader may have forgotten, by the ${clock} clock`, async () => {
      const nowMs = { monotonic: 0, wall: 0 };
      const state = (epoch) => ({ members: [], partitions: [{ leader: { epoch } }] });
      const context = {
        state: state(1),
        clock: { now: () => nowMs.monotonic, setTimer: () => () => {} },
        wallMs: () => nowMs.wall,
        local: {},
      };
      let sent = 0;
      const client = new StoreCaller(
        context,
        { route: () => sent++ },
        { id: "a", causeOf: () => ["timeout", ""] },
      );
      const written = client.run(0, operation("set", "k", "1"), {}, () => {});
      client.update(state(1));
      nowMs[clock] += 600_000;
      client.update(state(2));
      assertEquals([sent, (await assertRejects(() => written)).outcome], [2, "unknown"]);
    });
  }
});
