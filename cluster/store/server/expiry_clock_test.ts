// @ts-nocheck: test code
import { assert, assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { Machines } from "../../acceptance/_harness.ts";
import { queue } from "../../services/messaging.ts";
import { runtimeOf } from "../wal/_harness.ts";
import { WALL_TIME } from "../wire/methods.ts";

const HOUR_MS = 3_600_000;
const KEYS = Array.from({ length: 12 }, (_, i) => `key ${i}`);

/** The clock of `b` is off by `errorMs`. Calls are made on `a`. */
async function clusterOf(names, errorMs, options = {}) {
  const world = await Machines.with(names, { partitions: 3, ...options });
  world.of("b").sim.setWall(errorMs);
  await world.advance(2_000);
  const store = (name = "s") => world.of("a").cluster.store(name);
  const each = (call) => world.time.during(Promise.all(KEYS.map(call)));
  return {
    world,
    store,
    write: (name) => each((key) => store(name).set(key, 1, { ttlMs: HOUR_MS / 2 })),
    count: async (read = (key) => store().get(key)) => (await each(read)).filter(Boolean).length,
    reasons: () => world.of("a").cluster.health.reasons.join(),
    suspend: () => world.all.forEach(({ sim }) => sim.setWall(8 * HOUR_MS)),
    async stop(name, how = "close") {
      await world.time.during(world.of(name).cluster[how]());
      world.kill(name);
    },
  };
}

describe("a wrong clock", () => {
  for (const errorMs of [HOUR_MS, -HOUR_MS]) {
    it(`stays outvoted at ${errorMs} ms while another member restarts`, async () => {
      const { world, store, write, count, stop } = await clusterOf("abc", errorMs);
      await write();
      await stop("c");
      await world.advance(11_000);
      await write("later");
      world.start("c");
      await world.advance(3_000);
      assertEquals([await count(), await count((key) => store("later").get(key))], [12, 12]);
    });
  }

  for (const how of ["close", "leave"]) {
    it(`expires nothing early in a boot after the ${how}() of the third member, and health warns`, async () => {
      const { world, write, count, stop, reasons } = await clusterOf("abc", 0, {
        disk: true,
        raft: { snapshotEntries: 32 },
      });
      await write();
      await stop("c", how);
      // A snapshot replaces the log in which there were three members.
      for (let i = 0; i < 64; i++) {
        await world.time.during(world.of("a").cluster.setting("n").set(i));
      }
      world.kill("ab");
      world.start("a");
      world.start("b").sim.setWall(HOUR_MS);
      await world.advance(8_000);
      assertEquals(await count(), 12);
      assertMatch(
        reasons(),
        /clock of b is 3600 s ahead of another member's, and without a majority/,
      );
    });
  }

  it("is trusted in a cluster that never had three members", async () => {
    const { world, write, count, reasons } = await clusterOf("ab", 0);
    await write();
    world.of("b").sim.setWall(HOUR_MS);
    await world.advance(3_000);
    assert(await count() < 12);
    assertEquals(reasons(), "");
  });

  it("runs no delayed task early, although no entry has a TTL", async () => {
    const { world, count } = await clusterOf("abc", 0);
    const tasks = queue(world.of("a").cluster, "q");
    await count((key) => tasks.add(key, { delayMs: 60_000 }));
    world.of("b").sim.setWall(HOUR_MS);
    await world.advance(4_000);
    assertEquals((await world.time.during(tasks.stats())).delayed, 12);
  });
});

describe("after a suspend of all members", () => {
  for (const [errorMs, thread] of [[0, false], [HOUR_MS, false], [0, true]]) {
    it(`the first calls use the new time, with a clock off by ${errorMs} ms and thread: ${thread}`, async () => {
      const { world, store, write, count, suspend } = await clusterOf("abc", errorMs, { thread });
      const tasks = queue(world.of("a").cluster, "q");
      await write();
      await count();
      suspend();
      const found = await world.time.during(Promise.all([
        count((key) => store().get(key, { from: "nearest" })),
        count(),
        Array.fromAsync(store().entries()).then(({ length }) => length),
        Array.fromAsync(store().list()).then(({ length }) => length),
        count((key) => store().take(key)),
        write("later"),
        count((key) => tasks.add(key, { delayMs: 60_000 })),
      ]));
      assertEquals(found.slice(0, 5), [0, 0, 0, 0, 0]);
      await world.advance(3_000);
      assertEquals(await count((key) => store("later").get(key)), 12);
      assertEquals((await world.time.during(tasks.stats())).delayed, 12);
    });
  }

  it("the member that wakes first asks again once it has a lease", async () => {
    const { world, store, write, count, suspend } = await clusterOf("abc", 0);
    await write();
    suspend();
    for (const name of "bc") world.of(name).sim.pause(4_000, { suspended: true });
    await write("later");
    await world.advance(3_000);
    assertEquals(await count((key) => store("later").get(key)), 12);
  });

  it("the old samples decide after a lease if no peer tells its time", async () => {
    const { world, write, count, suspend } = await clusterOf("abc", 0);
    await write();
    for (const { cluster } of world.all) runtimeOf(cluster).rpc.respond(WALL_TIME, () => "noon");
    suspend();
    const startMs = world.time.nowMs;
    assertEquals(await count(), 12);
    assert(world.time.nowMs - startMs < 4_000);
  });

  it("an isolated member still serves nearest reads", async () => {
    const { world, store, write, count, suspend } = await clusterOf("abc", 0);
    await write();
    await world.advance(1_000);
    world.split("a");
    suspend();
    assertEquals(await count((key) => store().get(key, { from: "nearest" })), 12);
  });
});
