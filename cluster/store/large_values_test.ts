// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { pause } from "../../kit/scheduling/clock_waits.ts";
import { SimConn } from "../coordination/memory/conn.ts";
import { lists, sets } from "../services/collections/mod.ts";
import { assertRefused, clusterOf, MIB, range, usageOf } from "./_harness.ts";
import { operation } from "./core/operation.ts";
import { hasMemoryForLargeValues } from "./large_values.ts";
import { processMemory } from "./memory/default_budget.ts";
import { peersOf } from "./wire/peers.ts";

const PAGE = "é".repeat(2 * MIB);

/** All members of a test share it. */
function smallContainer() {
  const memory = processMemory(), { containerLimitBytes } = memory;
  memory.containerLimitBytes = 511 * MIB;
  return { [Symbol.dispose]: () => memory.containerLimitBytes = containerLimitBytes };
}

/** Lets each stream carry this much in a second of virtual time. */
function slowLinks(bytesPerSecond) {
  const { write } = SimConn.prototype, pieceBytes = 128 * 1024;
  SimConn.prototype.write = async function (bytes) {
    for (let at = 0; at < bytes.length; at += pieceBytes) {
      const piece = bytes.subarray(at, at + pieceBytes);
      const ms = 1_000 * piece.length / bytesPerSecond;
      if (piece.length === pieceBytes) await pause(this.place.process.clock, ms);
      await write.call(this, piece);
    }
  };
  return { [Symbol.dispose]: () => SimConn.prototype.write = write };
}

describe("a value that takes a slow link longer than a request's timeout", () => {
  const VALUE = "x".repeat(4 * MIB);

  it("is replicated, and its partition takes further writes", async () => {
    const { world, members } = await clusterOf("abc", { partitions: 1 });
    const leader = members.find((one) => one.isLeader(""));
    using _ = slowLinks(MIB / 2);
    await leader.store("s").set("k", VALUE);
    await leader.store("s").set("small", 1);
    await world.advance(30_000);
    assertEquals(leader.health.reasons, []);
  });

  it("is read from its leader", async () => {
    const { members } = await clusterOf("ab", { partitions: 1 });
    const store = members.find((one) => !one.isLeader("")).store("s");
    await store.set("k", VALUE);
    using _ = slowLinks(MIB / 2);
    assert(await store.get("k", { from: "leader" }) === VALUE);
  });

  it("reaches a new member, although the transfers wait for each other", async () => {
    const { world, members: [a], join } = await clusterOf("a", { partitions: 3 });
    for (const partition of range(3)) {
      const key = range(100).map(String).find((key) => a.partition(key) === partition);
      await a.store("s").set(key, VALUE);
    }
    using _ = slowLinks(MIB / 3);
    const b = await join("b");
    await world.advance(50_000);
    assertEquals([b.health.reasons, usageOf(b).entryBytes], [[], usageOf(a).entryBytes]);
  });
});

describe("a value above 1 MiB", () => {
  it("needs 512 MiB of memory, and half of that as heap", () => {
    const fits = (container, heap) =>
      hasMemoryForLargeValues({ containerLimitBytes: container * MIB, heapLimitBytes: heap * MIB });
    assertEquals([fits(512, 256), fits(511, 4_096), fits(Infinity, 255)], [true, false, false]);
  });

  it("is refused below its protocol level, where getOrSet returns it without storing it", async () => {
    const { members: [a] } = await clusterOf("a", { maxProtocol: 9 });
    await assertRefused(a.store("s").set("k", PAGE), "tooLarge", "until all members are upgraded");
    await assertRefused(lists(a, "l").push("k", [PAGE]), "tooLarge", "at most 1048576");
    assert(await a.store("s").getOrSet("k", () => PAGE) === PAGE);
    assertEquals(await a.store("s").get("k"), undefined);
  });

  it("is refused by a small caller, which reads, receives and restores it", async () => {
    const { members: [a], join } = await clusterOf("a");
    await a.store("s").set("k", PAGE);
    await lists(a, "l").push("k", [PAGE]);
    using _ = smallContainer();
    await assertRefused(a.store("s").set("k", PAGE), "tooLarge", "this process has less than 512");
    const b = await join("b");
    await a.close();
    const backup = await new Response(b.backup()).bytes();
    const { members: [restored] } = await clusterOf("c");
    await restored.restore(new Response(backup).body);
    for (const one of [b, restored]) {
      assert(await one.store("s").get("k") === PAGE);
      assert((await lists(one, "l").shift("k", 1))[0] === PAGE);
    }
  });

  it("is encoded only when it is sent, if it is a string, and keeps its place among the calls", async (t) => {
    const { members } = await clusterOf("ab", { partitions: 1 });
    const store = members.find((one) => !one.isLeader("")).store("s");
    await store.set("k", 0);
    const stringify = t.mock.method(JSON, "stringify");
    const calls = [
      store.set("k", `${PAGE}1`),
      store.get("k"),
      store.set("other", PAGE),
      store.set("k", `"${PAGE}`, { ttlMs: 60_000 }),
      // Only its escapes make it too long.
      assertRefused(store.set("k", '"'.repeat(5 * MIB)), "tooLarge", 'the store "s"'),
      store.add("k", PAGE),
      store.entry("k"),
    ];
    const encoded = () => stringify.mock.calls.filter((call) => call.result?.length > MIB).length;
    assert(encoded() <= 1, "only the first has had its turn");
    const [, first, , , , isAdded, last] = await Promise.all(calls);
    assertEquals(encoded(), 5);
    stringify.mock.restore();
    assert(first === `${PAGE}1` && last.value === `"${PAGE}` && await store.get("other") === PAGE);
    assertEquals([isAdded, last.expiresAt instanceof Date], [false, true]);
  });

  it("travels beside the stream of small writes", () => {
    const lanes = [];
    const connect = (_, lane) => (lanes.push(lane), { call() {} });
    const peers = peersOf({ serve() {}, connect }, {});
    for (const text of ["1", PAGE]) {
      peers.execute("b", { body: operation("set", "k", text) });
      const changes = [{ writes: [] }, { writes: [["k", text]] }];
      peers.replicate("b", { body: { type: "append", inSync: true, changes } });
    }
    assertEquals(lanes, ["data", "data", "bulk", "bulk"]);
  });

  it("is refused by a small leader, which serves the calls behind it", async () => {
    const { members } = await clusterOf("ab", { partitions: 1 });
    const caller = members.find((one) => !one.isLeader("")), store = caller.store("s");
    const list = lists(caller, "l");
    // The caller has encoded these before the process becomes small.
    const refused = [store.set("k", [PAGE]), list.push("k", [1, PAGE])];
    using _ = smallContainer();
    const served = Promise.all([
      store.add("k", 1),
      list.push("k", Array(3).fill("x".repeat(MIB - 2))),
      sets(caller, "l").add("k", range(2_000).map((i) => String(i).padEnd(1_000))),
    ]);
    await Promise.all(
      refused.map((call) => assertRefused(call, "tooLarge", "its leader has less")),
    );
    assertEquals(await served, [true, 3, 2_000]);
  });
});
