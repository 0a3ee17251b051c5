// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { clusterOf, MIB, range, usageOf } from "./_harness.ts";
import { operation } from "./core/operation.ts";
import { encodePartitions } from "./core/prefixes/survey.ts";
import { runtimeOf } from "./wal/_harness.ts";
import { memberOnly } from "../../tests/support/callers.ts";

const indexBytesOf = (members) => members.map((member) => usageOf(member).prefixIndexBytes);
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);
const keysOf = async (store, prefix) =>
  (await Array.fromAsync(store.list({ prefix }))).map(([key]) => key).sort();

async function fill(store, from, count) {
  await Promise.all(range(count).map((i) => store.set(`user${from + i >> 1}:${i & 1}`, 1)));
}

describe("list() and clear() with a prefix that ends in a separator", () => {
  it("index the store on its leaders only, also after a change of leaders", async () => {
    const { world, members, join } = await clusterOf("abc", { replicas: 2 });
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
    assertEquals(
      [await keysOf(store, "user7:"), usage.prefixIndexBytes],
      [["user7:0", "user7:1"], 0],
    );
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

/** Counts a member's requests by type. `holds` keeps one from being sent. */
function watch(member, holds = () => false) {
  const { data } = runtimeOf(member), route = data.route.bind(data), counts = {};
  data.route = (partition, sent, reply) => {
    counts[sent.type] = (counts[sent.type] ?? 0) + 1;
    if (!holds({ ...sent }, reply)) route(partition, sent, reply);
  };
  return counts;
}

const changesOf = (member) =>
  sum(
    [...runtimeOf(member).data.replicas.all.values()].map(({ replica }) => replica.log.lastIndex),
  );

describe("list() and clear() of a few keys", () => {
  it("send a survey to each leader, and change only the partitions with such keys", async () => {
    const { members: [member] } = await clusterOf("abc", { partitions: 12 });
    const store = member.store("sessions");
    await fill(store, 0, 400);
    await store.set("ada:phone", 1);
    const counts = watch(member), before = changesOf(member);
    assertEquals(await keysOf(store, "ada"), ["ada:phone"]);
    assertEquals(await Promise.all(range(2).map(() => store.clear({ prefix: "ada:" }))), [1, 0]);
    assertEquals([counts, changesOf(member) - before], [{ survey: 9, clear: 1 }, 1]);
  });

  it(
    "list locally while a member has every replica, and index its followers only for that long",
    memberOnly("replicas"),
    async () => {
      const { world, members: [member, other], join } = await clusterOf("abc");
      const store = member.store("sessions");
      await fill(store, 0, 4_000);
      await world.advance(1_000);
      // Each call extends the indexes by a page.
      for (const _ of range(3)) assertEquals(await keysOf(store, "user7:"), ["user7:0", "user7:1"]);
      const counts = watch(member);
      assertEquals([await keysOf(store, "user8:"), counts], [["user8:0", "user8:1"], {}]);
      const key = range(50).map((i) => `ada:${i}`).find((key) => other.isLeader(key));
      await other.store("sessions").set(key, 1);
      assertEquals([await keysOf(store, "ada:"), counts], [[key], { scan: 1 }]);
      const bytes = usageOf(member).prefixIndexBytes;
      await join("d");
      await world.advance(60_000);
      assert(usageOf(member).prefixIndexBytes < 0.45 * bytes);
    },
  );

  it("leave a partition to its leader once its replica may be stale, even if no key there has the prefix", async () => {
    const mark = { position: 1e6, epoch: 1e6 };
    const events = {
      "an uncommitted key": ({ replica, replica: { log, epoch } }) =>
        replica.put({ position: log.lastIndex + 1, epoch, timeMs: 0, writes: [["s\0ada:1", "1"]] }),
      "a later leader": ({ replica }) => replica.fence(replica.epoch + 1),
      "a gap in its log": ({ replica, replica: { epoch } }) =>
        replica.step({ type: "append", epoch, previous: mark, changes: [], commitIndex: 0 }),
      "a snapshot": ({ replica }) => replica.clear(),
      "a demotion": (local, { data, state }) => {
        local.isInSync = false;
        data.localReads.update(state);
      },
    };
    for (const [name, happen] of Object.entries(events)) {
      const { world, members } = await clusterOf("ab", { partitions: 1 });
      const follower = members.find((member) => !member.isLeader("key"));
      // No key has a separator, so the table names the partition for no prefix.
      await Promise.all(range(40).map((i) => follower.store("s").set(`key${i}`, 1)));
      await world.advance(2_000);
      const runtime = runtimeOf(follower), { data, clock } = runtime;
      const left = () => data.localReads.list("s\0ada:", clock.now()).remaining.length;
      assertEquals([left(), left(), usageOf(follower).isQuiet], [0, 0, [true]]);
      happen(data.replicas.get(0), runtime);
      assertEquals([left(), left()], [1, 1], name);
    }
  });

  it("go on at the successors of a leader that has crashed", async () => {
    const { world, members: [member] } = await clusterOf("abc");
    const store = member.store("sessions");
    await fill(store, 0, 100);
    world.crash("b");
    const [keys, count] = await Promise.all([
      keysOf(store, "user1"),
      store.clear({ prefix: "user2" }),
    ]);
    assertEquals([keys.length, count], [22, 22]);
  });

  it("get nothing from a leader whose lease has expired", async () => {
    const { members: [member] } = await clusterOf("a", { partitions: 2 });
    await member.store("s").set("k", 1);
    const { data, strategy } = runtimeOf(member), results = [];
    const survey = () =>
      data.route(0, operation("survey", "s\0", encodePartitions([0, 1])), {
        resolve: ({ entries, remaining }) => results.push([entries.length, remaining.length]),
      });
    survey();
    Object.defineProperty(strategy, "holdsLease", { value: false });
    survey();
    assertEquals(results, [[1, 0], [0, 2]]);
  });

  it("hold back no other partition while one waits for an earlier write", async () => {
    const { members: [member] } = await clusterOf("a");
    const store = member.store("s"), controller = new AbortController();
    const other = range(20).map(String).find((key) =>
      member.partition(key) !== member.partition("stuck")
    );
    watch(member, ({ key }) => key.endsWith("stuck"));
    const stuck = store.set("stuck", 1, { signal: controller.signal }).catch(({ name }) => name);
    const cleared = store.clear();
    await store.set(other, 1);
    controller.abort();
    assertEquals([await stuck, await cleared, await keysOf(store, "")], ["AbortError", 0, [other]]);
  });

  it("fence an aborted write once, also in a partition without data", async () => {
    const { world, members: [member] } = await clusterOf("a", { partitions: 1 });
    const store = member.store("s"), controller = new AbortController();
    let held;
    const counts = watch(member, (sent) => held === undefined && (held = sent));
    const written = store.set("k", 1, { signal: controller.signal }).catch(() => {});
    await world.advance(10);
    controller.abort();
    await written;
    await store.clear();
    runtimeOf(member).data.route(0, held, { resolve() {} });
    await world.advance(1_000);
    assertEquals([await store.clear(), counts.clear], [0, 1]);
  });

  it("log a retry in a partition without data", async () => {
    const { world, members: [member] } = await clusterOf("a", { partitions: 1 });
    const { data } = runtimeOf(member);
    for (const isFirstAttempt of [true, false]) {
      const clear = { ...operation("clear", "s\0"), request: ["client", 1, 1], isFirstAttempt };
      data.route(0, clear, { resolve() {} });
      await world.advance(1_000);
      assertEquals(changesOf(member) > 0, !isFirstAttempt);
    }
  });
});
