// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { ClusterError } from "../coordination/errors.ts";
import { MemoryStorage } from "../coordination/storage/member_storage.ts";
import { addrOf, assertSays, Machines, namesOf } from "./_harness.ts";

const addrs = (names: string) => [...names].map(addrOf);
const book = (machines, name, seat = "12A") =>
  machines.time.during(machines.of(name).cluster.store("seats").add(seat, name));

/** A cluster whose only seed is `a`, and in which seat 12A is taken. */
async function withOnlySeed(names, options = {}) {
  const machines = new Machines({ seeds: addrs("a"), ...options });
  for (const name of names) machines.start(name);
  await machines.advance(9_000);
  machines.assertOneCluster(names);
  assert(await book(machines, "b"));
  return machines;
}

/** Restarts `a` behind a network partition, where it bootstraps a cluster. */
async function restartApart(machines, options) {
  machines.kill("a");
  machines.split("a");
  const a = machines.start("a", options);
  await machines.time.during(a.started);
  assertEquals(namesOf(a.cluster.members), "a");
  return a;
}

describe("a member that is its own only seed", () => {
  for (
    const [what, options, fromMs] of [
      ["after two leases", {}, 5_000],
      ["after two leases, if a DNS name leads only to it", {
        ...{ seeds: ["app:1"], minClusterSize: 1 },
        raft: { resolve: () => Promise.resolve(addrs("a")) },
      }, 5_000],
      ["after a second with a directory", { disk: true }, 1_000],
    ]
  ) {
    it(`bootstraps ${what}`, async () => {
      const machines = new Machines({ seeds: addrs("a"), ...options });
      const a = machines.start("a");
      await machines.time.during(a.started);
      assert(machines.time.nowMs >= fromMs && machines.time.nowMs < fromMs + 600);
      assertEquals(a.log, []);
    });
  }

  it("rejoins members that are paused while it restarts, also beside a new member", async () => {
    const machines = await withOnlySeed("abc");
    machines.kill("a");
    for (const name of "bc") machines.of(name).sim.pause(4_000);
    const [a, first] = [machines.start("a"), machines.start("A", { on: "d" })];
    await machines.advance(3_900);
    assertEquals([a.strategy.summary, first.strategy.summary], [undefined, undefined]);
    await machines.advance(10_000);
    assertEquals(await book(machines, "a"), false);
  });

  for (const [names, thread] of [["abc", false], ["abc", true], ["ab", false]]) {
    const where = `${names.length} members${thread ? ", with a thread" : ""}`;

    it(`leaves an empty second cluster for the first, of ${where}`, async () => {
      const machines = await withOnlySeed(names);
      const a = await restartApart(machines, { thread });
      const cache = a.cluster.store("cache", { evict: "lru" });
      await machines.time.during(cache.get("key"));
      await machines.advance(5_000);
      machines.split();
      await machines.advance(20_000);
      machines.assertOneCluster(names);
      assertEquals([await book(machines, "a"), await book(machines, "a", "12B")], [false, true]);
      await machines.time.during(cache.set("key", 1));
      await machines.time.during(a.cluster.setting("mode").set(1));
      assertEquals([a.cluster.setting("mode").value, a.cluster.health.status], [1, "healthy"]);
    });

    it(`ends its leaderships as it leaves a second cluster, of ${where}`, async () => {
      const machines = await withOnlySeed(names);
      const a = await restartApart(machines, { thread });
      await machines.within(1_000, () => a.cluster.leadership(0) !== undefined);
      const { signal } = a.cluster.leadership(0);
      machines.split();
      await machines.within(5_000, () => a.log.some((line) => line.includes("is rejoining")));
      assert(signal.aborted);
    });

    it(`refuses calls if it has written beside the first cluster, of ${where}`, async () => {
      const machines = await withOnlySeed(names);
      const a = await restartApart(machines, { thread, onFault() {} });
      assert(await book(machines, "a"));
      machines.split();
      await machines.within(5_000, () => a.cluster.health.failed);
      assertSays(a, /a second cluster beside .* runs at 10.0.0.[23]:1 .* Restart this process/);
      await assertRejects(() => book(machines, "a", "12B"), ClusterError, "Restart this process");
      machines.kill("a");
      const { cluster } = machines.start("a");
      await machines.advance(15_000);
      machines.assertOneCluster(names);
      assertEquals(await machines.time.during(cluster.store("seats").get("12A")), "b");
    });
  }
});

describe("two clusters of one name", () => {
  async function assertBothServe(machines, sides) {
    await machines.advance(20_000);
    for (const [i, names] of sides.entries()) {
      machines.assertOneCluster(names);
      const other = machines.of(sides[1 - i][0]).strategy.summary.id;
      for (const name of names) {
        const { status, reasons } = machines.of(name).cluster.health;
        assertEquals(status, "degraded");
        assert(reasons.some((text) => text.includes(`${other} with`)), `${name}: ${reasons}`);
        assert(await book(machines, name, `seat of ${name}`));
      }
    }
  }

  it("are both degraded and name each other, until one is stopped", async () => {
    const machines = await withOnlySeed("abc", { evictAfterMs: 5_000 });
    machines.kill("a");
    machines.split("ad");
    for (const name of "ad") machines.start(name);
    await machines.advance(15_000);
    machines.split();
    await assertBothServe(machines, ["ad", "bc"]);
    machines.kill("ad");
    machines.start("a");
    await machines.advance(10_000);
    assertEquals(machines.of("b").cluster.health.reasons, []);
  });

  it("both continue if the lone member has a directory", async () => {
    const machines = await withOnlySeed("abc", { evictAfterMs: 5_000 });
    await restartApart(machines, { disk: true });
    await machines.advance(10_000);
    machines.split();
    await assertBothServe(machines, ["a", "bc"]);
  });

  it("become the one with data, if each is a lone member that discovers the other", async () => {
    for (const writer of "ab") {
      let listed = [];
      const discovery = { source: "pods", discover: () => Promise.resolve(listed) };
      const machines = new Machines({ seeds: [], discovery, minClusterSize: 1 });
      for (const name of "ab") machines.start(name);
      await machines.advance(2_000);
      assert(await book(machines, writer));
      listed = addrs("ab");
      await machines.advance(10_000);
      machines.assertOneCluster("ab");
      assertEquals(await book(machines, writer === "a" ? "b" : "a"), false);
    }
  });

  it("keep the older member's data, if a newer one discovers it first", async () => {
    const listed = { a: "a", b: "b" };
    const machines = new Machines({ seeds: [], minClusterSize: 1 });
    for (const name of "ab") {
      const discover = () => Promise.resolve(addrs(listed[name]));
      machines.start(name, { discovery: { source: "pods", discover } });
      await machines.advance(8_000);
      await book(machines, "a");
    }
    listed.b = "ab";
    await machines.advance(10_000);
    assertEquals(machines.all.map(({ cluster }) => cluster.health.status), [
      "degraded",
      "degraded",
    ]);
    listed.a = "ab";
    await machines.advance(15_000);
    machines.assertOneCluster("ab");
    assertEquals(await book(machines, "b"), false);
  });

  it("ignore each other if one is a drill with seeds of its own", async () => {
    const machines = await withOnlySeed("abc");
    const drill = machines.start("z", { seeds: addrs("z") });
    await machines.advance(20_000);
    for (const { cluster } of machines.all) assertEquals(cluster.health.reasons, []);
    assertEquals(namesOf(drill.cluster.members), "z");
  });
});

describe("a member whose start is slow", () => {
  /** Its storage takes three seconds to open. */
  function startSlowly(machines, name) {
    const stores = new MemoryStorage();
    stores.open = () => new Promise((done) => machines.time.at(machines.time.nowMs + 3_000, done));
    return machines.start(name, { seeds: [], raft: { stores } });
  }

  it("listens for a second after that", async () => {
    const machines = new Machines();
    await machines.time.during(startSlowly(machines, "a").started);
    assert(machines.time.nowMs >= 4_000);
  });

  it("waits for the members whose hellos came meanwhile", async () => {
    const machines = await withOnlySeed("abc");
    machines.kill("a");
    const a = startSlowly(machines, "a");
    await machines.advance(2_900);
    for (const name of "bc") machines.of(name).sim.pause(3_000);
    await machines.advance(2_900);
    assertEquals(a.strategy.summary, undefined);
    await machines.advance(10_000);
    machines.assertOneCluster("abc");
  });
});
