// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { clusterOf, MIB, range, usageOf } from "./_harness.ts";

const indexBytesOf = (members) => members.map((member) => usageOf(member).prefixIndexBytes);
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);
const keysOf = async (store, prefix) =>
  (await Array.fromAsync(store.list({ prefix }))).map(([key]) => key).sort();

async function fill(store, from, count) {
  await Promise.all(range(count).map((i) => store.set(`user${from + i >> 1}:${i & 1}`, 1)));
}

describe("list() and clear() with a prefix that ends in a separator", () => {
  it("index the store on its leaders only, also after a change of leaders", async () => {
    const { world, members, join } = await clusterOf("abc");
    const store = members[0].store("sessions");
    await fill(store, 0, 2_000);
    assertEquals(sum(indexBytesOf(members)), 0);
    assertEquals(await keysOf(store, "user7:"), ["user7:0", "user7:1"]);
    await store.set("user7:new", 1);
    assertEquals(await store.clear({ prefix: "user7:" }), 3);
    const bytes = sum(indexBytesOf(members));
    assert(bytes > 2_000 * 8 && bytes < 2_000 * 20, `${bytes}`);
    members.push(await join("d"), await join("e"), await join("f"));
    await world.advance(120_000);
    assertEquals([await keysOf(store, "user7:"), await store.clear({ prefix: "user8:" })], [[], 2]);
    assert(sum(indexBytesOf(members)) < 2_000 * 20);
  });

  it("drop an index that does not fit before they refuse a write, and build it again later", async () => {
    const { world, members: [member] } = await clusterOf("a", { maxDataBytes: MIB });
    const store = member.store("sessions"), usage = usageOf(member);
    await fill(store, 0, 2_000);
    await keysOf(store, "user7:");
    for (let count = 2_000; usage.pinnedBytes < 0.95 * MIB; count += 100) {
      await fill(store, count, 100);
    }
    assertEquals([await keysOf(store, "user7:"), usage.prefixIndexBytes], [
      ["user7:0", "user7:1"],
      0,
    ]);
    await store.clear({ prefix: "user1" });
    await store.clear({ prefix: "user2" });
    await world.advance(1_000);
    await keysOf(store, "user7:");
    assert(usage.prefixIndexBytes > 0 && usage.dataBytes < MIB);
  });

  it("make room for the index of a full cache by eviction", async () => {
    const { world, members: [member] } = await clusterOf("a", { maxDataBytes: MIB });
    const cache = member.store("pages", { evict: "lru" }), usage = usageOf(member);
    for (let count = 0; count < 16_000; count += 1_000) await fill(cache, count, 1_000);
    await keysOf(cache, "user7:");
    await world.advance(2_000);
    assert(usage.prefixIndexBytes > MIB / 16 && usage.dataBytes <= MIB, `${usage.dataBytes}`);
  });
});
