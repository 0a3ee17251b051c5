// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { createCache } from "cache-manager";
import Keyv6 from "keyv";
import Keyv5 from "keyv5";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { range } from "../cluster/store/_harness.ts";
import { runtimeOf } from "../cluster/store/wal/_harness.ts";
import { fiveMembers, heldBytes, ODD_KEYS } from "./_harness.ts";
import { keyvStore } from "./keyv.ts";
import { memberOnly } from "../tests/support/callers.ts";

const keysOf = async (keyv) => (await Array.fromAsync(keyv.iterator(), ([key]) => key)).sort();

for (const [version, Keyv] of [[5, Keyv5], [6, Keyv6]]) {
  const open = (member, options = {}, own = {}) =>
    new Keyv({ store: keyvStore(member, own), throwOnErrors: true, ...options });

  describe(`keyvStore with Keyv ${version}`, () => {
    it("refuses a second Keyv with another namespace, but lets one change its own", async () => {
      const store = keyvStore((await fiveMembers()).members[0]);
      const pages = new Keyv({ store, namespace: "old" });
      store.on("error", () => {});
      pages.namespace = "pages";
      new Keyv({ store, namespace: "pages" });
      assertThrows(() => new Keyv({ store, namespace: "revoked" }), TypeError, "once for each");
      assertEquals(store.namespace, "pages");
    });

    it("shares values, listings and deletions between members", async () => {
      const [a, b, c, d, e] = (await fiveMembers()).members.map((member) => open(member));
      const keys = range(40).map((i) => `key:${i}`);
      const value = { bytes: Buffer.from("x"), list: [null, false] };
      const written = await a.setMany(keys.map((key) => ({ key, value })));
      assertEquals(written, keys.map(() => true));
      assertEquals(await b.getMany(["key:1", "other"]), [value, undefined]);
      assertEquals(await c.hasMany(["key:1", "other"]), [true, false]);
      assertEquals(await keysOf(d), keys.toSorted());
      assertEquals([await e.delete("key:0"), await a.delete("key:0")], [true, false]);
      assertEquals(await b.deleteMany(["key:1", "key:0"]), version === 5 ? false : [true, false]);
      assertEquals(await b.deleteMany(["key:2"]), version === 5 ? true : [true]);
      await c.clear();
      assertEquals(await keysOf(a), []);
    });

    it("frees expired entries that nobody reads", async () => {
      const { world, members } = await fiveMembers();
      const keyv = open(members[0], { ttl: 600_000 });
      await keyv.set("one", 1, 60_000);
      await keyv.setMany(range(100).map((i) => ({ key: `${i}`, value: i, ttl: 60_000 })));
      await world.advance(50_000);
      assertEquals((await keysOf(keyv)).length, 101);
      assert(heldBytes(members, "keyv") > 0);
      await world.advance(15_000);
      assertEquals(heldBytes(members, "keyv"), 0);
    });

    it("drops the TTL when a key is set without one", async () => {
      const { world, members } = await fiveMembers();
      const keyv = open(members[0]);
      await keyv.set("key", 1, 5_000);
      await keyv.set("key", 2);
      await world.advance(10_000);
      assertEquals(await keyv.get("key"), 2);
    });

    it("keeps namespaces and names apart, even if one is a prefix of another", async () => {
      const { members } = await fiveMembers();
      const all = [
        open(members[0], { namespace: "a" }),
        open(members[1], { namespace: "a:b" }),
        open(members[2], { namespace: "c", useKeyPrefix: false }),
        open(members[3], { namespace: "a" }, { name: "other" }),
        open(members[4], { namespace: "n".repeat(2_000) }),
        open(members[4], { namespace: "n".repeat(1_999) + "m" }),
        open(members[4]),
      ];
      const keys = ["b:key", "key"];
      for (const [i, keyv] of all.entries()) for (const key of keys) await keyv.set(key, i);
      for (const [i, keyv] of all.entries()) {
        assertEquals(await keyv.getMany(keys), [i, i]);
        assertEquals((await keysOf(keyv)).length, 2);
        await keyv.clear();
        assertEquals(await keyv.hasMany(keys), [false, false]);
      }
    });

    it("stores and lists long and odd keys", async () => {
      const [a, b] = (await fiveMembers()).members.map((member) => open(member));
      for (const [i, key] of ODD_KEYS.entries()) await a.set(key, i);
      assertEquals(await b.getMany([...ODD_KEYS]), range(ODD_KEYS.length));
      assertEquals(await keysOf(b), ODD_KEYS.toSorted());
      for (const key of ODD_KEYS) assert(await b.delete(key));
    });

    it("as a cache, returns what it cannot store, and drops the outdated value", async () => {
      const { world, members, warnings } = await fiveMembers();
      const keyv = open(members[0], {}, { evict: "lru" });
      const cache = createCache({ stores: [keyv] });
      const large = "x".repeat(2 ** 24);
      await keyv.set("key", 1);
      assertEquals([await keyv.set("key", large), await keyv.get("key")], [false, undefined]);
      assert(await cache.wrap("key", () => large) === large);
      assertEquals(warnings.filter((line) => line === "a value was not cached").length, 1);
      world.split(["a"], [..."bcde"]);
      await world.advance(10_000);
      assertEquals(await cache.wrap("key", () => "computed"), "computed");
      await assertRejects(
        () => keyvStore(members[0], { evict: "lru" }).delete("key"),
        Error,
        "majority",
      );
    });

    it("reports a value that is too large, and keeps the old one", async () => {
      const keyv = open((await fiveMembers()).members[0]);
      await keyv.set("key", 1);
      await assertRejects(() => keyv.set("key", "x".repeat(2 ** 24)), Error, "at most 8388640");
      assertEquals(await keyv.get("key"), 1);
    });
  });
}

describe("keyvStore", () => {
  it("serves cache-manager", async () => {
    const { world, members } = await fiveMembers();
    const caches = members.map((member) =>
      createCache({ stores: [new Keyv5({ store: keyvStore(member) })], ttl: 60_000 })
    );
    let renders = 0;
    for (const cache of caches) assertEquals(await cache.wrap("page", () => ++renders), 1);
    await world.advance(65_000);
    assertEquals(await caches[1].wrap("page", () => ++renders), 2);
  });

  it("evicts when it is a cache with a size limit", async () => {
    const { world, members } = await fiveMembers();
    const keyv = new Keyv6({ store: keyvStore(members[0], { evict: "lru", maxBytes: 100_000 }) });
    await world.advance(1_000);
    for (const i of range(300)) assert(await keyv.set(`${i}`, "x".repeat(2_000)));
    await world.advance(1_000);
    assert(heldBytes(members, "keyv") <= 5 * 100_000);
  });

  it(
    "never misses another member's write with nearest, and serves hits without the leader",
    memberOnly("replicas"),
    async () => {
      const { world, members } = await fiveMembers();
      const all = members.map((member) => keyvStore(member, { from: "nearest" }));
      for (const i of range(20)) {
        await all[0].set(`${i}`, "value");
        assertEquals(await Promise.all(all.map((one) => one.get(`${i}`))), all.map(() => "value"));
      }
      await world.advance(2_000);
      const { clock } = runtimeOf(members[0]);
      let local = 0;
      for (const one of all) {
        const startMs = clock.now();
        await one.get("0");
        if (clock.now() === startMs) local++;
      }
      assertEquals(local, 3);
    },
  );

  it("rejects invalid arguments", async () => {
    const [member] = (await fiveMembers()).members;
    assertThrows(() => keyvStore({}), TypeError, "must be a Cluster");
    assertThrows(() => keyvStore(member, "cache"), TypeError, "must be an object");
    assertThrows(() => keyvStore(member, { ttl: 1 }), TypeError, "no option 'ttl'");
    assertThrows(() => keyvStore(member, { from: "local" }), TypeError, "leader or nearest");
  });
});
