// @ts-nocheck: test code
// The contract. `deno task tools:check better-auth` runs the library.
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { clusterOf, range } from "../cluster/store/_harness.ts";
import { heldBytes, ODD_KEYS } from "./_harness.ts";
import { secondaryStorage } from "./better-auth.ts";

async function threeStorages() {
  const cluster = await clusterOf("abc");
  return { ...cluster, storages: cluster.members.map((member) => secondaryStorage(member)) };
}

describe("secondaryStorage", () => {
  it("refuses to be a cache", async () => {
    const { members: [a] } = await clusterOf("a");
    assertThrows(() => secondaryStorage(a, { evict: "lru" }), TypeError, "revocation");
    secondaryStorage(a, { evict: "none" });
  });

  it("shares values, whose time to live is in seconds", async () => {
    const { world, members, storages: [a, b, c] } = await threeStorages();
    const ttls = { brief: 10, zero: 0, none: undefined, past: -1 };
    for (const [key, ttl] of Object.entries(ttls)) {
      await a.set(key, "old", 1);
      await b.set(key, "", ttl);
    }
    const values = () => Promise.all(Object.keys(ttls).map(c.get));
    await world.advance(9_000);
    assertEquals(await values(), ["", "", "", null]);
    await world.advance(1_000);
    assertEquals(await values(), [null, "", "", null]);
    await Promise.all([a.delete("zero"), b.delete("none")]);
    await world.advance(5_000);
    assertEquals(heldBytes(members, "better-auth"), 0);
    await assertRejects(() => a.set("key", "value", NaN), RangeError, "ttl");
  });

  it("gives a value to only one of its takers, under any key", async () => {
    const { storages } = await threeStorages();
    for (const [i, key] of ODD_KEYS.entries()) await storages[0].set(key, `${i}`, 60);
    for (const [i, key] of ODD_KEYS.entries()) {
      const taken = await Promise.all(range(6).map((at) => storages[at % 3].getAndDelete(key)));
      assertEquals(taken.filter((value) => value !== null), [`${i}`]);
    }
  });

  it("counts each request once in a fixed window, also while the leader crashes", async () => {
    const { world, members, storages } = await threeStorages();
    const { name } = members[0].leader("ada");
    const [{ increment, get }, other] = storages.filter((_, i) => members[i].self.name !== name);
    const counts = range(60).map((i) => (i % 2 ? increment : other.increment)("ada", 60));
    await counts[0];
    world.crash(name);
    assertEquals((await Promise.all(counts)).sort((a, b) => a - b), range(60).map((i) => i + 1));
    await world.advance(30_000);
    assertEquals([await increment("ada", 60), await get("ada")], [61, "61"]);
    await world.advance(40_000);
    assertEquals(await increment("ada", 60), 1);
    await assertRejects(() => increment("ada", 0), RangeError, "ttl");
  });
});
