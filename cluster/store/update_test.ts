// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { UNCHANGED, withTtl } from "../mod.ts";
import { clusterOf, range } from "./_harness.ts";
import { runtimeOf } from "./wal/_harness.ts";

async function setUp(options) {
  const cluster = await clusterOf("abc", options);
  const { members } = cluster, [a] = members;
  const stores = members.map((member) => member.store("s"));
  const secondsLeft = async (key) => {
    const { expiresAt = Infinity } = await stores[1].entry(key);
    return Math.round((expiresAt - runtimeOf(a).wallMs()) / 1_000);
  };
  const leader = members.find((member) => member.isLeader("k"));
  const lastIndex = () => runtimeOf(leader).data.replica(a.partition("k")).log.lastIndex;
  return { ...cluster, stores, store: stores[0], secondsLeft, leader, lastIndex };
}

const renew = async (store, me) =>
  await store.update("k", (old) => old === me ? withTtl(me, 30_000) : UNCHANGED) === me;

describe("withTtl()", () => {
  it("renews a lease only while it is still the caller's", async () => {
    const { world, stores: [ada, bob], secondsLeft } = await setUp();
    await ada.add("k", "ada", { ttlMs: 30_000 });
    await world.advance(20_000);
    assertEquals([await renew(bob, "bob"), await secondsLeft("k")], [false, 10]);
    assertEquals([await renew(ada, "ada"), await secondsLeft("k")], [true, 30]);
    await world.advance(31_000);
    assertEquals([await renew(ada, "ada"), await bob.get("k")], [false, undefined]);
    await bob.add("k", "bob", { ttlMs: 5_000 });
    assertEquals([await renew(ada, "ada"), await secondsLeft("k")], [false, 5]);
  });

  it("replaces the TTL with or without the value, and overrides the option", async () => {
    const { store, secondsLeft } = await setUp();
    const after = async (result) => [
      await store.update("k", () => result, { ttlMs: 99_000 }),
      await secondsLeft("k"),
    ];
    assertEquals(await after(withTtl({ at: new Date(5) }, 9_000)), [{ at: new Date(5) }, 9]);
    assertEquals(await after(withTtl(UNCHANGED, 4_000)), [{ at: new Date(5) }, 4]);
    assertEquals(await after(withTtl(null, Infinity)), [null, Infinity]);
    assertEquals(await after({ value: 1, ttlMs: 5 }), [{ value: 1, ttlMs: 5 }, Infinity]);
    for (const value of [undefined, UNCHANGED]) {
      assertEquals(await store.update("k", () => withTtl(value, 9_000)), undefined);
      assertEquals(await store.entry("k"), undefined);
    }
  });

  it("is applied once for an id", async () => {
    const { world, stores: [a, b], secondsLeft } = await setUp();
    const count = (store) => store.update("k", (n = 0) => withTtl(n + 1, 30_000), { id: "once" });
    await count(a);
    await world.advance(10_000);
    assertEquals([await count(b), await secondsLeft("k")], [1, 20]);
  });

  it("survives the loss of the leader", async () => {
    const { world, members, store, leader } = await setUp();
    await store.set("k", 1, { ttlMs: 1_000 });
    await store.update("k", () => withTtl(UNCHANGED, 60_000));
    world.crash(leader.self.name);
    await world.advance(50_000);
    const other = members.find((member) => member !== leader).store("s");
    assertEquals(await other.get("k"), 1);
    await world.advance(11_000);
    assertEquals(await other.get("k"), undefined);
  });

  it("is refused with an invalid TTL, and as a value", async () => {
    const { store } = await setUp();
    for (const ttlMs of [0, -1, NaN, "5", undefined, { ttlMs: 5 }]) {
      assertThrows(() => withTtl(1, ttlMs), Error, "'ttlMs' must be");
    }
    for (const value of [withTtl(1, 5), UNCHANGED, { nested: [withTtl(1, 5)] }]) {
      await assertRejects(() => store.set("k", value), TypeError, "it is no value");
      await assertRejects(() => store.getOrSet("k", () => value), TypeError, "it is no value");
    }
    await assertRejects(() => store.update("k", () => [UNCHANGED]), TypeError, "it is no value");
    assertEquals(await store.get("k"), undefined);
  });
});

describe("UNCHANGED", () => {
  it("writes nothing, and ends its turn at once", async () => {
    const { stores, store, leader, lastIndex } = await setUp();
    await store.set("k", "ada");
    const { clock } = runtimeOf(leader), [before, startMs] = [lastIndex(), clock.now()];
    const calls = range(9).map((i) => stores[i % 3].update("k", () => UNCHANGED));
    assertEquals(await Promise.all(calls), Array(9).fill("ada"));
    assertEquals(lastIndex(), before);
    assert(clock.now() - startMs < 200, "no call waits for a reservation to expire");
  });

  it("sees its caller's earlier writes, and no later one", async () => {
    const { store } = await setUp();
    const [, seen] = await Promise.all([
      store.set("k", 1, { confirm: "leader" }),
      store.update("k", () => UNCHANGED),
      store.set("k", 2),
    ]);
    assertEquals([seen, await store.get("k")], [1, 2]);
  });

  it("is the final result of an id", async () => {
    const { stores: [a, b], secondsLeft } = await setUp();
    const claim = () => a.update("k", (old) => old ? UNCHANGED : "ada", { id: "once" });
    await b.set("k", "bob", { ttlMs: 9_000 });
    assertEquals([await claim(), await secondsLeft("k")], ["bob", 9]);
    await b.delete("k");
    assertEquals([await claim(), await b.get("k")], ["bob", undefined]);
  });

  it("does not revoke a computation", async () => {
    const { stores: [a, b] } = await setUp();
    await a.getOrSet("k", () => b.update("k", () => UNCHANGED).then(() => "computed"));
    assertEquals(await b.get("k"), "computed");
  });
});

describe("the recipes for Redis's commands", () => {
  it("SET NX GET tells every caller the one winner", async () => {
    const { stores, store } = await setUp();
    const winners = await Promise.all(
      stores.map((store, value) =>
        store.update("k", (old) => old === undefined ? value : UNCHANGED)
      ),
    );
    assertEquals(winners, Array(3).fill(await store.get("k")));
    assert([0, 1, 2].includes(winners[0]));
  });

  it("compare-and-delete spares another's value and its TTL", async () => {
    const { store, secondsLeft } = await setUp();
    const release = (mine) => store.update("k", (old) => old === mine ? undefined : UNCHANGED);
    await store.set("k", "ada", { ttlMs: 9_000 });
    assertEquals([await release("bob"), await secondsLeft("k")], ["ada", 9]);
    assertEquals([await release("ada"), await store.entry("k")], [undefined, undefined]);
  });

  it("SPOP gives each element to one caller", async () => {
    const { stores, store } = await setUp();
    await Promise.all(range(7).map((i) => store.set(`ada:${i}`, i)));
    const pop = async (store) => {
      for await (const [key] of store.list({ prefix: "ada:" })) {
        const value = await store.take(key);
        if (value !== undefined) return value;
      }
    };
    const popped = await Promise.all(range(9).map((i) => pop(stores[i % 3])));
    assertEquals(popped.sort(), [...range(7), undefined, undefined]);
  });
});
