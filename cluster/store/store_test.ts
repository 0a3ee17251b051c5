// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster, type HookEvent, memory } from "../mod.ts";

async function cluster(names: readonly string[], options = {}) {
  const coordination = memory();
  const members: Cluster[] = [];
  for (const name of names) {
    members.push(await Cluster.join({ name, coordination, partitions: 8, ...options }));
  }
  await coordination.advance(10_000);
  return { coordination, members };
}

describe("Store", () => {
  it("every member sees what another one wrote", async () => {
    const { members: [a, b, c] } = await cluster(["a", "b", "c"]);
    const value = { name: "Ada", key: Uint8Array.of(1, 2) };
    await a!.store("users").set("ada", value);
    assertEquals(await b!.store("users").get("ada"), value);
    assertEquals(await b!.store("others").get("ada"), undefined);
    await c!.store("users").delete("ada");
    assertEquals(await a!.store("users").get("ada"), undefined);
  });

  it("keeps acknowledged writes when members crash, join and leave", async () => {
    const { coordination, members: [a, b, c] } = await cluster(["a", "b", "c"]);
    const keys = Array.from({ length: 100 }, (_, i) => `key-${i}`);
    const store = a!.store<number>("numbers");
    await Promise.all(keys.map((key, i) => store.set(key, i)));
    const read = async (member: Cluster) =>
      await Promise.all(keys.map((key) => member.store<number>("numbers").get(key)));
    const all = keys.map((_, i) => i);
    coordination.crash("c");
    assertEquals(await read(b!), all);
    await coordination.advance(70_000);
    const d = await Cluster.join({ name: "d", coordination });
    await coordination.advance(20_000);
    assertEquals([d.health.ready, c === undefined], [true, false]);
    await a!.close();
    assertEquals(await read(d), all);
    coordination.crash("b");
    await coordination.advance(60_000);
    assertEquals(await read(d), all);
    const entries: [string, number][] = [];
    for await (const entry of d.store<number>("numbers").entries({ led: true })) {
      entries.push(entry);
    }
    assertEquals(new Map(entries), new Map(keys.map((key, i) => [key, i])));
  });

  it("loses no concurrent update", async () => {
    const { members } = await cluster(["a", "b", "c"]);
    const add = (member: Cluster) =>
      member.store<number>("counts").update("hits", (old = 0) => old + 1);
    const seen = await Promise.all(Array.from({ length: 30 }, (_, i) => add(members[i % 3]!)));
    assertEquals(seen.toSorted((one, other) => one! - other!), seen.map((_, i) => i + 1));
  });

  it("a repeated write with an id does nothing, and returns the first result", async () => {
    const { members: [a, b] } = await cluster(["a", "b"]);
    const add = (member: Cluster, id: string) =>
      member.store<number>("counts").update("hits", (old = 0) => old + 1, { id });
    assertEquals([await add(a!, "1"), await add(b!, "1"), await add(b!, "2")], [1, 1, 2]);
    await a!.store("counts").set("hits", 7, { id: "1" });
    assertEquals(await b!.store("counts").get("hits"), 2);
  });

  it("writes continue when a replica is unreachable", async () => {
    const { coordination, members: [a, b, c] } = await cluster(["a", "b", "c"]);
    const store = a!.store<number>("numbers");
    for (let i = 0; i < 20; i++) await store.set(`key-${i}`, i);
    coordination.pause("b", 30_000);
    for (let i = 0; i < 20; i++) await store.set(`key-${i}`, i + 100);
    await coordination.advance(40_000);
    for (const member of [a!, b!, c!]) {
      const values = await Promise.all(
        Array.from({ length: 20 }, (_, i) => member.store("numbers").get(`key-${i}`)),
      );
      assertEquals(values, Array.from({ length: 20 }, (_, i) => i + 100));
    }
    assert(b!.health.ready);
  });

  it("a new leader sees earlier writes", async () => {
    const seen = new Map<string, number>();
    const hooks = {
      async leaderElected({ cluster, signal }: HookEvent) {
        for await (const [key, value] of cluster.store<number>("jobs").entries({ led: true })) {
          if (!signal.aborted) seen.set(key, value);
        }
      },
    };
    const { coordination, members: [a] } = await cluster(["a", "b", "c"], { hooks });
    const keys = Array.from({ length: 60 }, (_, i) => `job-${i}`);
    await Promise.all(keys.map((key, i) => a!.store<number>("jobs").set(key, i)));
    const lost = keys.filter((key) => a!.leader(key)?.name === "b");
    seen.clear();
    coordination.crash("b");
    await coordination.advance(15_000);
    assert(lost.length > 0);
    assertEquals(lost.filter((key) => !seen.has(key)), []);
  });

  it("rejects invalid names, keys and values", async () => {
    const { members: [a] } = await cluster(["a"]);
    const store = a!.store("things");
    assertThrows(() => a!.store(""), TypeError, "its name must have 1 to 200 characters");
    await assertRejects(() => store.set("pattern", { at: /x/ }), TypeError, "a RegExp");
    await assertRejects(() => store.set("k".repeat(5_000), 1), TypeError, "at most 4096");
    await assertRejects(() => store.set("text", "x".repeat(8_400_000)), Error, "at most 8388640");
    assertEquals(await store.get("text"), undefined);
  });
});
