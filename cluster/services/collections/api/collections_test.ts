// @ts-nocheck: test code
// The checks also run this file with threads, and through clients.
import {
  assert,
  assertEquals,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { describe, it } from "node:test";
import { lists, memberOnly, sets } from "../../../../tests/support/callers.ts";
import { assertRefused, clusterOf, MIB, range, usageOf } from "../../../store/_harness.ts";
import { REFUSED } from "../../../store/core/operation.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { assertCollections, writeCollections } from "./_harness.ts";

const names = (count) => range(count).map(String);
const keysOf = async (handle, options) => (await Array.fromAsync(handle.list(options))).sort();
const collectionBytes = (member) =>
  usageOf(member).namespaces.entries().filter(([name]) => name.startsWith("\x01"))
    .reduce((sum, [, { bytes }]) => sum + bytes, 0);

async function fill(handle, key, count) {
  for (let from = 0; from < count; from += 10_000) {
    const items = range(Math.min(10_000, count - from)).map((i) => String(from + i));
    await (handle.push ?? handle.add)(key, items);
  }
}

describe("lists and sets", () => {
  it("keep values, and are separate from each other and from a store of their name", async () => {
    const { members: [a, b] } = await clusterOf("ab");
    const values = ["a,\nb", { at: new Date(5) }, null, 7n, new Uint8Array([10]), ""];
    assertEquals(await lists(a, "x").push("k", values), 6);
    assertEquals([await sets(b, "x").size("k"), await b.store("x").get("k")], [0, undefined]);
    assertEquals(await sets(a, "x").add("k", ["b", "", "b"], { score: -0.5 }), 2);
    await b.store("x").clear();
    assertEquals(await lists(b, "x").range("k"), values);
    assertEquals(await lists(b, "x").range("k", { start: 4, reverse: true, limit: 1 }), [
      values[1],
    ]);
    const set = sets(b, "x");
    assertEquals(await set.range("k", { after: { item: "", score: -0.5 } }), [{
      item: "b",
      score: -0.5,
    }]);
    assertEquals(
      [await set.has("k", ""), await set.has("k", "c"), await set.score("k", "c")],
      [true, false, undefined],
    );
    for (const bounds of [{ min: Infinity }, { max: -Infinity }]) {
      assertEquals(await set.range("k", bounds), []);
    }
    assertEquals([
      await set.take("k", 1, { max: -Infinity }),
      await set.take("k", Infinity, { max: 0 }),
    ], [
      [],
      [{ item: "", score: -0.5 }, { item: "b", score: -0.5 }],
    ]);
  });

  it("answer in a cluster that has no data yet", async () => {
    const { members: [a] } = await clusterOf("a");
    const [list, set] = [lists(a, "x"), sets(a, "x")];
    assertEquals(
      await Promise.all([
        list.range("1"),
        set.range("2"),
        set.has("3", "a"),
        list.size("4"),
        keysOf(set),
      ]),
      [[], [], false, 0, []],
    );
    assertEquals(
      await Promise.all([
        list.shift("5", 1, { id: "1" }),
        list.shift("5", 1, { id: "1" }),
        set.touch("6"),
      ]),
      [[], [], false],
    );
  });

  it("keep the order of calls that are not awaited, also behind a removal of many pages", async () => {
    const { members: [a] } = await clusterOf("abc");
    const [list, set] = [lists(a, "x"), sets(a, "x")];
    for (const key of names(6)) {
      const calls = range(20).flatMap((i) => [list.push(key, [i]), list.size(key)]);
      assertEquals(await Promise.all(calls), range(20).flatMap((i) => [i + 1, i + 1]));
    }
    await fill(set, "k", 10_000);
    assertEquals(
      await Promise.all([
        set.removeRange("k", {}),
        set.add("k", ["~"]),
        set.size("k"),
        set.clear(),
        set.size("k"),
      ]),
      [10_000, 1, 1, 1, 0],
    );
  });

  it("apply a call with an id once, and give its first result", async () => {
    const { members: [a, b] } = await clusterOf("ab");
    for (const member of [a, b]) {
      assertEquals(await lists(member, "x").push("k", [1, 2, 3], { id: "1" }), 3);
      assertEquals(await lists(member, "x").shift("k", 1, { id: "1" }), [1]);
      assertEquals(await lists(member, "x").drop("k", 1, { id: "1" }), 1);
      const set = sets(member, "x");
      assertEquals(await set.add("k", ["a", "b"], { id: "1" }), 2);
      assertEquals(await set.add("k", ["a"], { score: -1, id: "2" }), 0);
      assertEquals(await set.take("k", 1, { id: "1" }), [{ item: "a", score: -1 }]);
    }
    assertEquals(await sets(a, "x").range("k"), [{ item: "b", score: 0 }]);
    assertEquals(await lists(a, "x").range("k"), [3]);
  });

  it("shift each item once, although leaders crash", async () => {
    const { world, members: [a] } = await clusterOf("abcde");
    const list = lists(a, "x"), keys = names(12);
    for (const key of keys) await list.push(key, range(200));
    for (const [round, name] of [..."bc"].entries()) {
      const taken = keys.map((key) => Promise.all(range(50).map(() => list.shift(key, 2))));
      await world.advance(1);
      world.crash(name);
      await world.advance(20_000);
      for (const one of taken) {
        assertEquals(
          (await one).flat(),
          range(100).map((i) => 100 * round + i),
        );
      }
    }
  });

  it("have one deadline, which ends with the collection", async () => {
    const { world, members: [a] } = await clusterOf("ab");
    const [brief, plain] = [lists(a, "x", { ttlMs: 1_000 }), lists(a, "x")];
    for (const key of ["expires", "emptied", "touched", "kept", "large"]) {
      await brief.push(key, [1]);
    }
    await plain.push("expires", [2]);
    await plain.push("large", range(100));
    await plain.shift("emptied", 1).then(() => plain.push("emptied", [2]));
    assertEquals(
      [await brief.touch("touched", { ttlMs: 5_000 }), await plain.touch("expires")],
      [true, true],
    );
    await brief.touch("kept", { ttlMs: Infinity });
    await world.advance(1_500);
    assertEquals(
      [await plain.size("large"), await keysOf(plain)],
      [0, [
        "emptied",
        "kept",
        "touched",
      ]],
    );
    await world.advance(5_000);
    assertEquals(
      [await keysOf(plain, { prefix: "k" }), await plain.push("touched", [2])],
      [[
        "kept",
      ], 1],
    );
  });

  for (const how of ["delete", "clear", "expiry", "a capped push"]) {
    it(`free a large one after ${how}, although its leader crashes meanwhile`, async () => {
      const { world, members } = await clusterOf("abc");
      const leader = members.find((one) => one.isLeader(one.partition("k")));
      const [a, b] = members.filter((one) => one !== leader);
      const handle = (how === "a capped push" ? lists : sets)(a, "x");
      await fill(handle, "k", 20_000);
      const fullBytes = collectionBytes(b);
      if (how === "delete") assert(await handle.delete("k"));
      else if (how === "clear") assertEquals(await handle.clear({ prefix: "k" }), 1);
      else if (how === "expiry") await handle.touch("k", { ttlMs: 1 });
      else await handle.push("k", ["last"], { maxLength: 1 });
      while (collectionBytes(b) > 0.9 * fullBytes) await world.advance(1);
      assert(collectionBytes(b) > 0.1 * fullBytes);
      world.crash(leader.self.name);
      await world.advance(20_000);
      assert(collectionBytes(b) < 500, `${collectionBytes(b)} bytes remain`);
      assertEquals(await handle.range("k"), how === "a capped push" ? ["last"] : []);
    });
  }

  it("are in a backup, whose garbage a cluster with other partitions frees", async () => {
    const { members: [a] } = await clusterOf("ab");
    await fill(sets(a, "x"), "large", 100);
    await fill(lists(a, "x"), "large", 5_000);
    await lists(a, "x").push("small", [1], { ttlMs: 3_600_000 });
    await fill(sets(a, "x"), "deleted", 30_000);
    await Promise.all([sets(a, "x").delete("deleted"), lists(a, "x").drop("large", 4_998)]);
    const backup = await new Response(a.backup()).bytes();
    const { world, members: [restored] } = await clusterOf("a", { partitions: 5 });
    await restored.restore(new Response(backup).body);
    const [list, set] = [lists(restored, "x"), sets(restored, "x")];
    assertEquals([await list.range("large"), await list.range("small")], [["4998", "4999"], [1]]);
    assertEquals([await set.size("large"), await set.add("deleted", names(40))], [100, 40]);
    await world.advance(5_000);
    assert(collectionBytes(restored) < 50_000, `${collectionBytes(restored)} bytes`);
    await assertRefused(
      restored.restore(new Response(backup).body),
      "notEmpty",
      'the lists "x", the sets "x"',
    );
  });

  it("are restored into partitions whose leaders have served calls before", async () => {
    const { members: [a] } = await clusterOf("a");
    await writeCollections(a);
    const backup = await new Response(a.backup()).bytes();
    const { members: [restored] } = await clusterOf("ab");
    for (const key of ["large", "recreated"]) await sets(restored, "kept").delete(key);
    await restored.restore(new Response(backup).body);
    await assertCollections(restored);
  });

  it("are restored right after a clear, whose garbage the restore waits for", async () => {
    const { members: [a] } = await clusterOf("ab");
    await fill(sets(a, "x"), "k", 100);
    const backup = await new Response(a.backup()).bytes();
    for (const count of [200, 400, 700, 1_000, 1_500, 30_000]) {
      await fill(sets(a, "x"), "k", count);
      await sets(a, "x").clear();
      await a.restore(new Response(backup).body);
      assertEquals((await sets(a, "x").range("k")).length, 100);
    }
  });

  it("send no page of a removal that has failed", memberOnly("internals"), async () => {
    const { world, members: [a] } = await clusterOf("a");
    const set = sets(a, "x"), { data } = runtimeOf(a), route = data.route.bind(data);
    await fill(set, "k", 5_000);
    let pagesLeft = 0;
    data.route = (partition, operation, callback) =>
      operation.text?.includes("removeRange") && pagesLeft-- <= 0
        ? void (pagesLeft = 0, callback.resolve(REFUSED.busy))
        : route(partition, operation, callback);
    const removal = set.removeRange("k", {}).catch((error) => error);
    await world.advance(20_000);
    pagesLeft = 1;
    await world.advance(11_000);
    assertEquals((await removal).outcome, "unknown");
    await set.add("k", ["later"]);
    pagesLeft = Infinity;
    await world.advance(1_000);
    assertEquals(await set.has("k", "later"), true);
  });

  for (const limit of ["maxBytes", "maxDataBytes"]) {
    it(`accept what does not grow, once they have reached ${limit}`, async () => {
      const { world, members: [a] } = await clusterOf(
        "ab",
        limit === "maxDataBytes" ? { maxDataBytes: 4 * MIB } : {},
      );
      const options = limit === "maxBytes" ? { maxBytes: MIB } : {};
      const [list, set] = [lists(a, "x", options), sets(a, "x", options)];
      await list.push("log", range(50));
      await set.add("seen", ["a", "b"]);
      const text = "x".repeat(1_000);
      for (
        const add of [
          (i) => list.push("big", names(40).map(() => text + i)),
          (i) => set.add("big", names(40).map((n) => text + n + " " + i)),
        ]
      ) {
        await assertRefused(
          (async () => {
            for (const i of range(400)) await add(i);
          })(),
          "full",
        );
      }
      await assertRefused(list.push("log", [1]), "full", "the lists or sets of its name");
      if (limit === "maxBytes") {
        await world.advance(1_000); // A thread learns of a change in health later.
        assertStringIncludes(a.health.reasons.join(), 'the lists "x" are full');
      }
      await assertRefused(set.add("seen", ["c"]), "full");
      assertEquals(await list.push("log", ["longer than the oldest"], { maxLength: 50 }), 50);
      assertEquals(
        [await set.add("seen", ["a"], { score: 5 }), await set.remove("seen", ["b"])],
        [0, 1],
      );
      assertEquals(
        [await list.shift("log", 1), await list.touch("log", { ttlMs: 9_000 })],
        [[1], true],
      );
      assertEquals(await lists(a, "other").push("k", [1]), 1);
    });
  }

  it("let health name the results of calls with an id, if those fill a member", async () => {
    const { world, members: [a] } = await clusterOf("a", { maxDataBytes: 4 * MIB });
    const list = lists(a, "x");
    await assertRefused(
      (async () => {
        for (const i of range(100)) {
          await list.push("k", ["x".repeat(100_000)]);
          await list.shift("k", 1, { id: `${i}` });
        }
      })(),
      "full",
    );
    await world.advance(1_000);
    assertStringIncludes(a.health.reasons.join(), "the results of calls with an id take 5 MiB");
    await world.advance(320_000);
    assertEquals(a.health.reasons, []);
  });

  it("refuse a range that does not fit, and wrong arguments", async () => {
    const { members: [a] } = await clusterOf("a");
    const [list, set] = [lists(a, "x"), sets(a, "x")], large = "x".repeat(1e6);
    for (const _ of range(5)) await list.push("k", [large]);
    await assertRefused(list.range("k"), "tooLarge", "with a lower 'limit'");
    await assertRefused(list.push("k", range(5).map(() => large)), "tooLarge", "split them");
    await assertRefused(list.push("k", [large.repeat(9)]), "tooLarge", 'the lists "x"');
    await assertRefused(set.add("k", names(10_001)), "tooLarge", "at most 10000");
    for (
      const [call, Type, text] of [
        [() => list.push("k", "ab"), TypeError, "as in [item]"],
        [() => list.push("k", [undefined]), TypeError, "undefined"],
        [() => list.push("k", new Array(1)), TypeError, "undefined"],
        [() => list.push("k", [1], { maxLength: 0 }), RangeError, "maxLength"],
        [() => list.push("k", [1], { confirm: "leader" }), TypeError, "confirm"],
        [() => list.push("k", [1], { id: "" }), TypeError, "'id'"],
        [() => list.range("k", { from: "nearest" }), TypeError, "from"],
        [() => list.range("k", { start: -1 }), RangeError, "start"],
        [() => list.shift("k"), TypeError, "count"],
        [() => list.size(5), TypeError, "a key"],
        [() => set.add("k", [1]), TypeError, "an item"],
        [() => set.add("k", ["a"], { score: NaN }), RangeError, "score"],
        [() => set.add("k", ["a"], { ttlMs: 0 }), RangeError, "ttlMs"],
        [() => set.range("k", { after: "a" }), TypeError, "after"],
        [() => set.removeRange("k"), TypeError, "options"],
        [() => set.removeRange("k", { max: NaN }), TypeError, "max"],
        [() => set.clear({ prefx: "a" }), TypeError, "prefx"],
      ]
    ) await assertRejects(call, Type, text);
    for (const option of [{ evict: "lru" }, { confirm: "leader" }, { from: "nearest" }]) {
      assertThrows(() => lists(a, "x", option), TypeError, Object.keys(option)[0]);
    }
    assertThrows(() => sets(a, ""), TypeError, "name");
    assertEquals([await list.size("k"), await set.size("k")], [5, 0]);
  });

  it("leave no large result in the replicas", memberOnly("internals"), async () => {
    const { world, members: [a, b] } = await clusterOf("ab");
    await lists(a, "x").push("k", ["x".repeat(500_000)]);
    await lists(a, "x").shift("k", 1);
    await world.advance(1_000);
    assert(usageOf(b).dataBytes < 10_000);
  });
});
