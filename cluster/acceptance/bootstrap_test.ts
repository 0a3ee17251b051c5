// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import type { Discovery } from "../../discovery/discovery.ts";
import { ClusterError } from "../coordination/errors.ts";
import { addrOf, assertSays, ledBy, Machines } from "./_harness.ts";

const addrs = (names: string) => [...names].map(addrOf);
const byName = (names: () => string) => ({
  seeds: ["app:1"],
  raft: {
    resolve: () =>
      names() === "" ? Promise.reject(new Error("no such name")) : Promise.resolve(addrs(names())),
  },
});

describe("bootstrap", () => {
  it("a member without seeds leads all when its start resolves, within 1.5 s", async () => {
    const machines = new Machines({ seeds: [] });
    const a = machines.start("a");
    await machines.time.during(a.started);
    machines.assertOneCluster("a");
    assert(machines.time.nowMs <= 1_500);
  });

  it(
    "members that start at once are one cluster, in 50 seeds",
    { timeout: 300_000 },
    async () => {
      for (let seed = 1; seed <= 50; seed++) {
        const machines = new Machines({ partitions: 1 }, seed);
        const names = seed % 25 === 0 ? "abcdefghij" : "abc";
        await machines.time.during(
          Promise.all([...names].map((name) => machines.start(name).started)),
        );
        await machines.advance(10);
        machines.assertOneCluster(names);
      }
    },
  );

  it("an unresponsive seed is awaited and reported; a closed port is not", async () => {
    const machines = new Machines();
    machines.split("c");
    const [a] = [machines.start("a"), machines.start("b")];
    await machines.advance(5_000);
    assertSays(a, /^waits for 10.0.0.3:1, which does not answer: start it/);
    assertEquals([a.cluster.health.ready, a.log.length], [false, 1]);
    machines.split();
    await machines.advance(5_000);
    machines.assertOneCluster("ab");
  });

  for (const delayMs of [1_900, 2_030, 4_600]) {
    it(`a closed port counts although it takes ${delayMs} ms to refuse`, async () => {
      const machines = new Machines();
      machines.network.refusalDelayMs = delayMs;
      for (const name of "ab") machines.start(name);
      await machines.advance(2 * delayMs + 4_000);
      machines.assertOneCluster("ab");
    });
  }

  for (const names of ["ab", "abcd"]) {
    it(`the only seed of ${names.length} members, restarted at once and empty, bootstraps no second cluster`, async () => {
      const machines = await Machines.with(names, { seeds: addrs("a") });
      await machines.time.during(machines.of("b").cluster.setting("kept").set(1));
      machines.kill("a");
      const a = machines.start("a");
      await machines.advance(10_000);
      machines.assertOneCluster(names);
      assertEquals(a.cluster.setting("kept").value, 1);
    });
  }

  it("a DNS name for several members is resolved again, and missing members are reported", async () => {
    let listed = "";
    const machines = new Machines({ ...byName(() => listed), minClusterSize: 3 });
    const a = machines.start("a");
    await machines.advance(3_000);
    assertSays(a, /^cannot resolve app:1: start that member, or correct the seeds$/);
    const b = machines.start("b", { raft: { ...byName(() => listed).raft, isPod: true } });
    await machines.advance(3_000);
    assertSays(b, /^cannot resolve app:1. In Kubernetes/);
    listed = "ab";
    await machines.advance(28_000);
    await machines.advance(3_000);
    assertSays(b, /^sees 2 of 3 members that a new cluster needs/);
    listed = "abc";
    machines.start("c");
    await machines.advance(4_000);
    machines.assertOneCluster("abc");
  });

  it("a seed whose lookup is merely slow is not called wrong", async () => {
    const machines = new Machines({
      seeds: ["app:1"],
      raft: { resolve: () => new Promise(() => {}) },
    });
    const a = machines.start("a");
    await machines.advance(3_000);
    assertSays(a, /^waits for the first answer of DNS/);
    await machines.advance(30_000);
    assertSays(a, /^cannot resolve app:1/);
  });

  it("a DNS name that resolves only to this member needs minClusterSize", async () => {
    const machines = new Machines(byName(() => "a"));
    const a = machines.start("a");
    await machines.advance(3_000);
    assertSays(a, /^app:1 may stand for several members/);
    machines.kill("a");
    machines.start("a", { minClusterSize: 1 });
    await machines.advance(6_000);
    machines.assertOneCluster("a");
  });

  it("only complete lists of a discovery prove that members are gone", async () => {
    let [listed, fails] = ["abc", false];
    const discovery: Discovery = {
      source: "pods",
      discover(options) {
        if (fails) options?.onFailure?.({ source: "zone two", error: "away" });
        return Promise.resolve(addrs(listed));
      },
    };
    const machines = await Machines.with("abc", { seeds: [], discovery, minClusterSize: 1 });
    const a = machines.of("a");
    machines.split("a");
    machines.kill("bc");
    [listed, fails] = ["a", true];
    await machines.advance(25_000);
    assertEquals([ledBy(a), a.log.filter((line) => line.includes("zone two")).length], [0, 1]);
    fails = false;
    await machines.advance(9_000);
    assertEquals(ledBy(a), 0);
    await machines.within(8_000, () => ledBy(a) === 12);
  });

  it("no cluster is bootstrapped before discovery responds", async () => {
    const discovery = { source: "pods", discover: () => Promise.reject(new Error("away")) };
    const machines = new Machines({ seeds: [], discovery, minClusterSize: 1 });
    const a = machines.start("a");
    await machines.advance(5_000);
    assertSays(a, /^waits for the first answer of pods/);
  });

  it("two clusters of one name are named, and never merged", async () => {
    const machines = new Machines({ seeds: [], clusterName: "shop" });
    machines.start("a");
    machines.start("b");
    await machines.advance(2_000);
    const c = machines.start("c", { seeds: addrs("ab") });
    await machines.advance(4_000);
    assertSays(c, /^found two clusters named shop: .* at 10.0.0.\d:1, .*Stop the members of one/);
  });

  it("another cluster name is refused with both names", async () => {
    const machines = await Machines.with("a", { clusterName: "shop" });
    const { started } = machines.start("b", { clusterName: "blog" });
    await assertRejects(
      () => machines.time.during(started),
      ClusterError,
      "'shop', and 'clusterName' is 'blog'",
    );
  });

  it("with one survivor of three the cluster goes on, with larger tokens", async () => {
    const machines = await Machines.with("abc");
    const { cluster } = machines.of("c");
    await machines.time.during(cluster.setting("kept").set(1));
    const { version } = cluster;
    machines.kill("ab");
    const [a] = [machines.start("a"), machines.start("b")];
    await machines.advance(10_000);
    machines.assertOneCluster("abc");
    assertEquals(a.cluster.setting("kept").value, 1);
    assertEquals(
      cluster.partitions.filter(({ id }) => cluster.leadership(id)?.token! > version).length,
      4,
    );
  });

  it("with disks a lost majority is waited for, until recover()", async () => {
    const machines = await Machines.with("abc", { disk: true });
    const a = machines.of("a");
    machines.kill("bc");
    await machines.advance(15_000);
    assertSays(
      a,
      /no majority: start b \(10.0.0.2:1\) or c \(10.0.0.3:1\); if they are permanently lost: recover\(\) .* state: a$/,
    );
    await machines.time.during(a.cluster.recover());
    await machines.within(4_000, () => ledBy(a) === 12);
  });

  it("a majority that returns with empty disks is told to use its directories, or recover()", async () => {
    const machines = await Machines.with("abc", { disk: true });
    machines.wipe("bc");
    await machines.advance(45_000);
    for (const member of machines.all) {
      assertSays(
        member,
        /original directory .* in place of b and c has an empty .* recover\(\) .* state: a$/,
      );
    }
    await machines.time.during(machines.of("a").cluster.recover());
    await machines.advance(10_000);
    machines.assertOneCluster("abc");
  });

  it("recover() is not advised while a paused voter could complete the majority", async () => {
    const machines = await Machines.with("abc", { disk: true });
    machines.of("c").sim.pause(60_000);
    machines.wipe("b");
    await machines.advance(45_000);
    assertSays(machines.of("a"), /responds in time: c \S+ may be overloaded/);
  });

  for (const places of ["wxyz", "bcda"]) {
    it(`all come back with their disks on the machines ${places}`, async () => {
      const machines = await Machines.with("abcd", { disk: true });
      machines.kill("abcd");
      [..."abcd"].forEach((name, i) =>
        machines.start(name, { on: places[i]!, seeds: addrs(places) })
      );
      await machines.advance(10_000);
      machines.assertOneCluster("abcd");
      machines.kill("a");
      await machines.advance(5_000);
      machines.assertOneCluster("bcd");
    });
  }

  it("the first member finds its cluster after an eviction and a restart without seeds", async () => {
    const machines = new Machines({ disk: true, evictAfterMs: 2_000, seeds: addrs("a") });
    for (const name of "abc") machines.start(name);
    await machines.advance(4_000);
    machines.kill("a");
    await machines.within(9_000, () => machines.of("b").events.includes("leave a"));
    machines.start("a", { seeds: [] });
    await machines.advance(4_000);
    machines.assertOneCluster("abc");
  });

  it("a bootstrap recovers from a crash between any two writes", async () => {
    for (let turns = 0; turns < 8; turns++) {
      const machines = new Machines({ disk: true, seeds: [] });
      let left = turns;
      const defer = (act: () => void) => void (left-- > 0 && machines.time.defer(act));
      machines.start("a", { raft: { defer } });
      await machines.advance(1_500);
      machines.kill("a");
      machines.start("a");
      await machines.advance(6_000);
      machines.assertOneCluster("a");
    }
  });
});
