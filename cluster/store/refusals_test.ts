// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { ClusterError } from "../mod.ts";
import { objects } from "../services/objects/mod.ts";
import { clusterOf, range } from "./_harness.ts";
import { runtimeOf } from "./wal/_harness.ts";
import {
  channel,
  during,
  exclusive,
  lists,
  memberOnly,
  queue,
  sets,
} from "../../tests/support/callers.ts";

/** Returns the call's error or value, and the virtual time that it took. */
async function timed(member, call) {
  const { clock } = runtimeOf(member), startMs = clock.now();
  const outcome = await call().catch((error) => error.reason ?? error);
  return [outcome, clock.now() - startMs];
}

describe("a call that deletes or lists", () => {
  it("refuses a selector that would select everything", async () => {
    const { members: [a] } = await clusterOf("a");
    const [store, list, set] = [a.store("s"), lists(a, "l"), sets(a, "s")];
    await Promise.all([store.set("k", 1), list.push("k", [1]), set.add("k", ["x"])]);
    for (const handle of [store, list, set]) {
      for (const options of [{ prefix: undefined }, { prefix: null }, [], /k/, "k"]) {
        await assertRejects(() => handle.clear(options), TypeError, "prefix");
        await assertRejects(() => Array.fromAsync(handle.list(options)), TypeError, "prefix");
      }
      await assertRejects(() => handle.clear({ prefix: "" }), TypeError, "is empty");
      await assertRejects(() => handle.clear({ prefix: "k*" }), TypeError, "no wildcard");
      await assertRejects(() => handle.clear({}, "k"), TypeError, "too many");
      for (const second of ["other", ["other"], { ttlMs: 1 }]) {
        await assertRejects(() => handle.delete("k", second), TypeError);
      }
      assertEquals((await Array.fromAsync(handle.list({ prefix: "" }))).length, 1);
    }
    for (const bounds of [{ max: undefined }, { min: undefined, max: 1 }, [], undefined]) {
      await assertRejects(() => set.removeRange("k", bounds), TypeError);
    }
    await assertRejects(() => set.take("k", 1, { max: undefined }), TypeError, "'max'");
    assertEquals((await set.range("k", { max: undefined })).length, 1);
    const cleared = [store.clear({ signal: undefined }), list.clear(), set.removeRange("k", {})];
    assertEquals(await Promise.all(cleared), [1, 1, 1]);
  });

  it("selects no task of another key if the key is undefined", async () => {
    const { members: [a] } = await clusterOf("a");
    const tasks = queue(a, "q");
    await Promise.all([tasks.add(1, { id: "t" }), tasks.add(2, { id: "t", key: "bob" })]);
    assertEquals((await tasks.get("t", { key: undefined })).data, 1);
    assertEquals(await tasks.remove("t", { key: undefined }), true);
    for (const method of ["get", "retry", "remove"]) {
      await assertRejects(() => tasks[method]("t", { key: undefined }), TypeError, "'key'");
    }
    assertEquals(await tasks.remove("t"), true);
    assertEquals(await tasks.remove("t", { key: undefined }), false);
  });

  it("in an object refuses an argument that it does not take", async () => {
    const { members: [a] } = await clusterOf("a");
    const object = objects(a, "o", ({ storage, destroy }) => ({
      check() {
        storage.set("b:1", 1);
        assertThrows(() => storage.clear("a:"), TypeError, "entries(prefix)");
        assertThrows(() => storage.clear(undefined), TypeError);
        assertThrows(() => destroy("a:"), TypeError);
        for (const options of [undefined, null, { prefix: undefined }]) {
          assertThrows(() => storage.entries(options), TypeError, "'prefix' is undefined");
        }
        assertEquals([...storage.entries({ startAfter: undefined })], [...storage.entries()]);
        assertThrows(() => storage.append(1, { ttlMs: 1 }), TypeError, "alarm");
        assertThrows(() => storage.delete(["b:1"]), TypeError);
        assertThrows(() => storage.delete("b:1", "b:2"), TypeError);
        assertThrows(() => storage.set("b:2", 1, { ttlMs: 1 }), TypeError, "alarm");
        return storage.size;
      },
    })).get("k");
    assertEquals(await object.check(), 1);
  });

  it("is not assumed when destroy is an object's alarm handler", async () => {
    const { members: [a], world } = await clusterOf("a");
    const cart = objects(a, "cart", ({ storage, alarm, destroy }) => ({
      add: () => (storage.append("tea"), alarm("expire", new Date(0))),
      alarm: destroy,
      size: () => storage.size,
    })).get("k");
    await cart.add();
    await world.advance(2_000);
    assertEquals(await cart.size(), 0);
  });
});

describe("an object's destroy", () => {
  it("works as a callback, unless its argument may select a part", async () => {
    const { members: [a] } = await clusterOf("a");
    const values = [undefined, new Response(), "a:", 7, ["a"], new Set("a"), { prefix: "a" }, /a/];
    const cart = objects(a, "cart", ({ storage, destroy }) => ({
      async sizeAfter(at) {
        storage.set("a", 1);
        await Promise.resolve(values[at]).then(destroy).catch(() => {});
        return storage.size;
      },
    })).get("k");
    for (const at of values.keys()) assertEquals(await cart.sizeAfter(at), at < 2 ? 0 : 1);
  });
});

describe("an argument that would have no effect", () => {
  it("is refused by locks and queues", async () => {
    const { members: [a] } = await clusterOf("a");
    await assertRejects(() => exclusive(a, "l", () => 1, 5_000), TypeError, "'options'");
    const add = () => queue(a, "q").add("welcome", { id: "ada" }, { delay: 1 });
    await assertRejects(add, TypeError, "add(data, options)");
  });

  it("is refused by objects", async () => {
    const { members: [a] } = await clusterOf("a");
    const odd = { repeat: true };
    const calls = [
      (self) => self.alarm("tick", new Date(), odd),
      (self) => self.alarm("tick", new Date(), 1_000),
      (self) => self.alarms(odd),
      (self) => self.storage.get("a", odd),
      (self) => self.storage.entries("a", { limit: 1 }),
    ];
    const carts = objects(a, "cart", (self) => ({ run: (at) => void calls[at](self), alarm() {} }));
    for (const at of calls.keys()) {
      await assertRejects(() => carts.get("k").run(at), TypeError, "Cannot");
    }
    assertThrows(() => carts.get("k", odd), TypeError, "'repeat'");
    assertEquals(["a", "b"].map(carts.get).length, 2);
  });

  it("is refused by the methods of a member, which keeps running", async () => {
    const { members: [a] } = await clusterOf("ab");
    const odd = { dryrun: true };
    const calls = [
      () => a.backup(odd),
      () => a.restore(new Blob().stream(), odd),
      () => a.cancelRestore(odd),
      () => a.updateSelf(odd),
      () => a.updateSelf({}, odd),
      () => a.drain("b", odd),
      () => a.remove("b", odd),
      () => a.transferLeadership(0, "b", odd),
      () => a.rebalance(odd),
      () => a.pauseRebalancing(1, odd),
      () => a.recover(odd),
      () => a.routes(odd),
      () => a.watch(odd),
      () => a.setting("s", odd),
      () => a.setting("s").set(1, odd),
      () => a.setting("s").update(() => 1, odd),
      () => a.close(odd),
      () => a.leave(odd),
    ];
    for (const call of calls) await assertRejects(async () => await call(), TypeError, "'dryrun'");
    assert(a.health.ready);
  });
});

describe("a store", () => {
  it("refuses an unknown option, and names the right one", async () => {
    const { members: [a] } = await clusterOf("a");
    const store = a.store("s");
    const hints = [
      [{ ttl: 1 }, "is 'ttlMs'"],
      [{ EX: 1 }, "is 'ttlMs'"],
      [{ NX: true }, "add()"],
      [{ XX: true }, "update()"],
      [{ confrim: "all" }, "mean 'confirm'"],
      [60, "{ ttlMs }"],
      [new Date(), "{ ttlMs }"],
    ];
    for (const [options, hint] of hints) {
      for (const method of ["set", "add", "increment"]) {
        await assertRejects(() => store[method]("k", 1, options), TypeError, hint);
      }
    }
    for (const method of ["update", "getOrSet"]) {
      await assertRejects(() => store[method]("k", () => 1, { ttl: 1 }), TypeError, "'ttlMs'");
    }
    await assertRejects(() => store.get("k", { form: "leader" }), TypeError, "mean 'from'");
    assertThrows(() => a.store("s", { ttl: 1 }), TypeError, "is 'ttlMs'");
    assertEquals(await store.get("k"), undefined);
  });

  it("that is a cache fails at once without a majority, and getOrSet computes", async () => {
    const { world, members: [a] } = await clusterOf("abc");
    const cache = a.store("pages", { evict: "lru" });
    await cache.set("k", "cached");
    world.split(["a"], ["b", "c"]);
    await world.advance(15_000);
    const uncommitted = a.store("new", { evict: "lru" });
    for (const call of [() => cache.get("k"), () => uncommitted.set("k", 1)]) {
      const [reason, tookMs] = await timed(a, call);
      assert(reason === "noMajority" && tookMs < 1_500, `${reason} after ${tookMs} ms`);
    }
    const load = (i) => cache.getOrSet("miss", () => i);
    const [values, tookMs] = await timed(a, () => Promise.all(range(50).map(load)));
    assertEquals([values, tookMs < 200], [range(50), true]);
    const [reason, waitedMs] = await timed(a, () => a.store("other").getOrSet("k", () => 1));
    assertEquals([reason, waitedMs >= 5_000], ["noMajority", true]);
    world.split();
    await world.advance(15_000);
    assertEquals([await cache.get("k"), await cache.get("miss")], ["cached", undefined]);
  });

  it("that is a cache returns a value that an outage keeps from being stored", async () => {
    const { world, members: [a] } = await clusterOf("abc");
    let computations = 0;
    const compute = () => (world.split(["a"], ["b", "c"]), ++computations);
    assertEquals(await a.store("pages", { evict: "lru" }).getOrSet("k", compute), 1);
  });
});

describe("timeoutMs of a handle", () => {
  it("limits the calls of stores, lists and sets, but no computation", async () => {
    const { world, members: [a] } = await clusterOf("abc");
    const options = { timeoutMs: 300 }, { clock } = runtimeOf(a);
    const [store, list, set] = [
      a.store("s", options),
      lists(a, "l", options),
      sets(a, "s", options),
    ];
    const slow = () => during(a, new Promise((done) => clock.setTimer(1_000, () => done(1))));
    assertEquals(await store.getOrSet("k", slow), 1);
    assertEquals(await Array.fromAsync(store.list()), [["k", 1]]);
    await assertRejects(() => store.set("k", 1, 60), TypeError);
    await assertRejects(() => set.take("k", 1, { max: undefined }), TypeError);
    await assertRejects(() => store.get("k", { signal: AbortSignal.abort() }), DOMException);
    assertThrows(() => lists(a, "l", { timeoutMs: 0 }), RangeError, "'timeoutMs'");
    world.split(["a"], ["b", "c"]);
    await world.advance(3_000);
    const calls = [
      () => store.get("k"),
      () => store.update("k", () => 2),
      () => store.getOrSet("k", () => 2),
      () => Array.fromAsync(store.list()),
      () => list.push("k", [1]),
      () => set.has("k", "x"),
    ];
    for (const [reason, tookMs] of await Promise.all(calls.map((call) => timed(a, call)))) {
      assert(reason === "timeout" && tookMs >= 300 && tookMs < 400, `${reason}, ${tookMs} ms`);
    }
    assertEquals(await a.store("c", { ...options, evict: "lru" }).getOrSet("k", () => 3), 3);
  });
});

describe("exclusive()", () => {
  it("rejects with the work's result if another holder may have run meanwhile", async () => {
    const { world, members: [a, b] } = await clusterOf("abc");
    const paid = Promise.withResolvers();
    const first = exclusive(a, "ticket", () => paid.promise, { leaseMs: 2_000 }).catch((e) => e);
    await world.advance(500);
    world.split(["a"], ["b", "c"]);
    assertEquals(await exclusive(b, "ticket", () => "sold"), "sold");
    world.split();
    await world.advance(15_000);
    paid.resolve("sold too");
    const error = await during(a, first);
    assert(error instanceof ClusterError);
    assertEquals([error.reason, error.outcome, error.result], ["gone", "unknown", "sold too"]);
  });

  it("resolves if a shutdown lets the work finish", memberOnly("leases"), async () => {
    const { world, members: [a] } = await clusterOf("abc");
    const paid = Promise.withResolvers();
    const sold = exclusive(a, "ticket", () => paid.promise);
    await world.advance(500);
    const closed = a.close();
    paid.resolve("sold");
    assertEquals((await Promise.all([sold, closed]))[0], "sold");
  });
});

describe("publish()", () => {
  it("resolves when a new member's message has left it", memberOnly("delivery"), async () => {
    const { world, members: [a, b] } = await clusterOf("abc");
    const heard = [];
    await channel(a, "news").subscribe((message) => void heard.push(message));
    await world.advance(1_000);
    await channel(b, "news").publish("last words");
    world.pause("b", 20_000);
    await world.advance(1_000);
    assertEquals(heard, ["last words"]);
  });
});
