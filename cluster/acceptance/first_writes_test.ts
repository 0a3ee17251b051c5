// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { addrOf, assertSays, Machines } from "./_harness.ts";

const KEYS = Array.from({ length: 20 }, (_, n) => `order ${n}`);
const writeOrders = (cluster) =>
  Promise.all(KEYS.map((key) => cluster.store("orders").set(key, 1)));
const writeSetting = (cluster) => cluster.setting("mode").set("open");

/** Starts members together, and pauses all but `a` as soon as that has bootstrapped. */
async function withPausedPeers(names, options = {}, peerOptions = {}) {
  const machines = new Machines({ seeds: [...names].map(addrOf), ...options });
  const a = machines.start("a");
  const peers = [...names.slice(1)].map((name) => machines.start(name, peerOptions));
  await machines.within(2_000, () => a.strategy?.summary !== undefined, 0.1);
  for (const { sim } of peers) sim.pause(20_000);
  const acknowledged = [];
  writeOrders(a.cluster).then(() => acknowledged.push("orders"));
  await machines.advance(100);
  writeSetting(a.cluster).then(() => acknowledged.push("setting"));
  return { machines, a, acknowledged };
}

describe("a new cluster", () => {
  const slowHook = (machines) => ({
    partitionAssigned: ({ from }) =>
      from.length === 0 ? undefined : new Promise((done) => machines().time.at(3_000, done)),
  });

  for (const [what, write] of Object.entries({ orders: writeOrders, setting: writeSetting })) {
    for (const hasHook of [false, true]) {
      it(`keeps its first ${what} through a crash of the first member${hasHook ? ", with a slow hook" : ""}`, async () => {
        for (let seed = 1; seed <= 4; seed++) {
          const machines = new Machines(hasHook ? { hooks: slowHook(() => machines) } : {}, seed);
          machines.network.latencyMs = () => 10 * seed;
          const [a, b] = [..."abc"].map((name) => machines.start(name));
          await machines.time.during(
            a.started.then(() => write(a.cluster)).then(() => machines.kill("a")),
          );
          machines.start("a");
          await machines.advance(15_000);
          machines.assertOneCluster("abc");
          const orders = await machines.time.during(
            Array.fromAsync(b.cluster.store("orders").list()),
          );
          const kept = { orders: orders.length, setting: b.cluster.setting("mode").value };
          assertEquals(kept[what], { orders: 20, setting: "open" }[what]);
        }
      });
    }
  }

  it("lets a hook write while it holds up its own replica", async () => {
    const hooks = {
      partitionAssigned: async ({ from }) => {
        if (from.length > 0) await machines.of("b").cluster.store("moves").increment("all");
      },
    };
    const machines = new Machines({ hooks });
    for (const name of "abc") machines.start(name);
    await machines.advance(6_000);
    assert(machines.of("a").cluster.partitions.every(({ replicas }) => replicas.length === 3));
  });

  it("acknowledges nothing until a second member has joined, and names the absent ones", async () => {
    const { machines, a, acknowledged } = await withPausedPeers("abc");
    await machines.advance(15_000);
    assertEquals(acknowledged, []);
    assertSays(a, /^waits up to evictAfterMs for 10.0.0.[23]:1 or 10.0.0.[23]:1 to join/);
    machines.of("b").sim.resume();
    await machines.within(2_000, () => acknowledged.length === 2);
    assert(a.log.includes("the wait for other members is over"));
  });

  it("does not wait for a member that refuses connections", async () => {
    const { machines, acknowledged } = await withPausedPeers("abc");
    machines.kill("b");
    await machines.advance(3_000);
    assertEquals(acknowledged, []);
    machines.kill("c");
    await machines.within(1_500, () => acknowledged.length === 2);
  });

  it("waits no longer than evictAfterMs", async () => {
    const { machines, acknowledged } = await withPausedPeers("ab", { evictAfterMs: 8_000 });
    await machines.advance(7_500);
    assertEquals(acknowledged, []);
    await machines.within(1_500, () => acknowledged.length === 2);
  });

  it("does not wait for members without a weight, or with minReplicas: 1", async () => {
    for (const options of [[{}, { weight: 0 }], [{ minReplicas: 1 }]]) {
      const { machines, acknowledged } = await withPausedPeers("abc", ...options);
      await machines.within(500, () => acknowledged.length === 2);
    }
  });

  it("does not wait for a member that has left or was removed, whose host is silent", async () => {
    for (const hasLeft of [true, false]) {
      const machines = await Machines.with("ab");
      const { cluster } = machines.of("a");
      if (hasLeft) await machines.time.during(machines.of("b").cluster.leave());
      machines.split("b");
      await machines.advance(6_000);
      if (!hasLeft) await machines.time.during(cluster.remove("b"));
      await machines.time.during(writeSetting(cluster));
      assert(machines.time.nowMs < 15_000);
    }
  });

  it("still waits after the first member has restarted with its directory", async () => {
    const { machines } = await withPausedPeers("ab", { disk: true });
    machines.kill("a");
    const [a, b] = [machines.start("a"), machines.of("b")];
    b.sim.resume();
    await machines.time.during(a.started);
    assert(a.cluster.partitions.every(({ replicas }) => replicas.length === 2));
  });
});

describe("a cluster of two, which has one voter,", () => {
  it("acknowledges a setting only once both members have it", async () => {
    const machines = await Machines.with("ab");
    await machines.advance(60_000);
    machines.of("b").sim.pause(1_500);
    await machines.time.during(
      writeSetting(machines.of("a").cluster).then(() => machines.kill("a")),
    );
    assert(machines.time.nowMs >= 65_500);
    machines.start("a");
    await machines.advance(10_000);
    assertEquals(machines.of("b").cluster.setting("mode").value, "open");
  });
});
