// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { createStorage, prefixStorage, restoreSnapshot, snapshot } from "unstorage";
import { range } from "../cluster/store/_harness.ts";
import { fiveMembers, heldBytes, ODD_KEYS } from "./_harness.ts";
import { unstorageDriver } from "./unstorage.ts";

const open = (member) => createStorage({ driver: unstorageDriver(member) });

describe("unstorageDriver", () => {
  it("shares items of every type between members", async () => {
    const [a, b, c] = (await fiveMembers()).members.map(open);
    for (const value of ["text", "", 0, false, null, { list: [1] }]) {
      await a.setItem("key", value);
      assertEquals([await b.hasItem("key"), await b.getItem("key")], [true, value]);
    }
    const bytes = new Uint8Array(500_000).fill(200);
    for (
      const [raw, read] of [[bytes, bytes], [bytes.buffer, bytes], [Buffer.of(1), Buffer.of(1)]]
    ) {
      await a.setItemRaw("key", raw);
      assertEquals(await b.getItemRaw("key"), read);
    }
    await c.removeItem("key");
    const absent = [await a.hasItem("key"), await a.getItem("key"), await a.getItemRaw("key")];
    assertEquals(absent, [false, null, null]);
  });

  it("lists the whole cluster by base and depth, without metadata", async () => {
    const [a, b, c] = (await fiveMembers()).members.map(open);
    const users = range(40).map((i) => `users:${i}`).sort();
    await a.setItems([...users, "top", "usersettings:x"].map((key) => ({ key, value: key })));
    await a.setMeta("top", { owner: "ada" });
    assertEquals((await b.getKeys("users")).sort(), users);
    assertEquals(await b.getKeys("", { maxDepth: 0 }), ["top"]);
    assertEquals((await b.getMeta("top")).owner, "ada");
    assertEquals(await prefixStorage(c, "users").getItem("7"), "users:7");
    const saved = await snapshot(b, "users");
    await c.clear();
    assertEquals(await a.getKeys(), []);
    await restoreSnapshot(c, saved, "users");
    assertEquals((await a.getKeys()).sort(), users);
  });

  it("expires items after their TTL in seconds, and frees them", async () => {
    const { world, members } = await fiveMembers();
    const [a, b] = members.map(open);
    await a.setItem("text", 1, { ttl: 60 });
    await a.setItemRaw("raw", Uint8Array.of(1), { ttl: 60 });
    await a.setItems([{ key: "batch", value: 1 }], { ttl: 60 });
    assert((await b.getMeta("text")).ttl > 0);
    await world.advance(58_000);
    assertEquals((await b.getKeys()).length, 3);
    await world.advance(5_000);
    assertEquals(heldBytes(members, "unstorage"), 0);
    await a.setItem("forever", 1, { ttl: 0 });
    assertEquals([await b.getItem("forever"), (await b.getMeta("forever")).ttl], [1, undefined]);
    await assertRejects(() => a.setItem("key", 1, { ttl: "soon" }), RangeError);
  });

  it("gives the driver's TTL to items that have none", async () => {
    const { world, members: [member] } = await fiveMembers();
    const storage = createStorage({ driver: unstorageDriver(member, { ttl: 5 }) });
    await storage.setItem("text", 1);
    await storage.setItemRaw("raw", Uint8Array.of(1));
    await storage.setItem("longer", 1, { ttl: 60 });
    await storage.setItem("forever", 1, { ttl: 0 });
    assertEquals(Math.round((await storage.getMeta("text")).ttl), 5);
    await world.advance(6_000);
    assertEquals((await storage.getKeys()).sort(), ["forever", "longer"]);
    for (const ttl of [-1, NaN, "60"]) {
      assertThrows(() => unstorageDriver(member, { ttl }), RangeError, "'ttl'");
    }
  });

  it("skips an item that is too large only as a cache, and never hides misuse", async () => {
    const [member] = (await fiveMembers()).members;
    const large = "x".repeat(2 ** 24);
    await assertRejects(() => open(member).setItem("key", large), Error, "at most");
    const cache = createStorage({ driver: unstorageDriver(member, { name: "lru", evict: "lru" }) });
    for (const value of ["old", large]) await cache.setItem("key", value);
    assertEquals(await cache.getItem("key"), null);
    await assertRejects(() => cache.setItemRaw("key", () => {}), TypeError);
  });

  it("keeps mounts with different names apart", async () => {
    const [member] = (await fiveMembers()).members;
    const storage = createStorage();
    for (const name of ["cache", "data"]) {
      await storage.mount(name, unstorageDriver(member, { name })).setItem(`${name}:key`, name);
    }
    await storage.clear("cache");
    assertEquals(await storage.getKeys(), ["data:key"]);
  });

  it("stores and lists long and odd keys", async () => {
    const [a, b] = (await fiveMembers()).members.map(open);
    for (const [i, key] of ODD_KEYS.entries()) await a.setItem(key, i);
    for (const [i, key] of ODD_KEYS.entries()) assertEquals(await b.getItem(key), i);
    assertEquals((await b.getKeys()).sort(), ODD_KEYS.toSorted());
    const base = "b".repeat(5_000);
    await a.setItem(`${base}:key`, 1);
    assertEquals(await b.getKeys(base), [`${base}:key`]);
  });
});
