// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { exclusive, objects } from "../services/objects/mod.ts";
import { describeTwoMembers } from "../member/monitoring/cluster_warnings.ts";
import { Log } from "../coordination/core/_harness.ts";
import { addrOf, assertSays, ledBy, Machines } from "./_harness.ts";

const LEASE_MS = 2_500;
const KEYS = Array.from({ length: 40 }, (_, i) => `k${i}`);

const followers = (machines) => machines.all.filter(({ strategy }) => !strategy.controller.self);
const nameOf = ({ cluster }) => cluster.self.name;
const isHealthy = (machines) =>
  machines.all.every(({ cluster: { health } }) => health.status === "healthy" && health.ready);

function cut({ network }, ...links) {
  const pairs = links.map((link) => link.map((one) => addrOf(nameOf(one))).sort().join());
  network.reaches = (from, to) => !pairs.includes([from, to].sort().join());
  network.changed();
}

async function finish(machines, ms, promise) {
  let isSettled = false;
  promise.catch(() => {}).then(() => isSettled = true);
  await machines.within(ms, () => isSettled, 100);
  return await promise;
}

const write = (machines, { cluster }, ms) =>
  finish(machines, ms, Promise.all(KEYS.map((key) => cluster.store("s").set(key, key))));

describe("a broken link", () => {
  it("quarantines one end within four leases, until it has healed", async () => {
    const machines = await Machines.with("abc");
    const ends = followers(machines);
    await write(machines, ends[0], 1_000);
    cut(machines, ends);
    await machines.advance(4 * LEASE_MS);
    const [ready, unready] = [true, false].map((ready) =>
      ends.find(({ cluster }) => cluster.health.ready === ready)
    );
    assertEquals(ledBy(unready), 0);
    await write(machines, ready, 200);
    const pair = new RegExp(`${nameOf(unready)} is quarantined, as its link to ${nameOf(ready)}`);
    assertSays(unready, pair);
    for (const { cluster } of machines.all) assertMatch(cluster.health.reasons.join(), pair);
    machines.split();
    await machines.within(8 * LEASE_MS, () => isHealthy(machines) && ledBy(unready) === 4, 250);
    await write(machines, unready, 200);
  });

  it("quarantines only the member that several cannot reach", async () => {
    const machines = await Machines.with("abcde");
    const [bad, ...others] = followers(machines);
    cut(machines, [bad, others[0]], [bad, others[1]]);
    await machines.advance(8 * LEASE_MS);
    const unready = machines.all.filter(({ cluster }) => !cluster.health.ready);
    assertEquals(unready.map(nameOf), [nameOf(bad)]);
  });

  it("is only named if no member can be spared", async () => {
    const machines = await Machines.with("abc", { minReplicas: 3 });
    const [a, b] = followers(machines);
    cut(machines, [a, b]);
    await machines.advance(4 * LEASE_MS);
    assertEquals([a.cluster.health.status, ledBy(a), ledBy(b)], ["degraded", 4, 4]);
    assertMatch(a.cluster.health.reasons.join(), RegExp(`${nameOf(a)} cannot reach ${nameOf(b)}`));
  });

  it("is not suspected when the controller crashes", async () => {
    const machines = await Machines.with("abcd");
    const survivors = followers(machines);
    machines.kill(survivors[0].strategy.controller.name);
    for (let ms = 0; ms < 4 * LEASE_MS; ms += 100) {
      await machines.advance(100);
      const reasons = survivors.flatMap(({ cluster }) => cluster.health.reasons).join();
      assert(!/quarantined|cannot reach/.test(reasons), reasons);
    }
  });
});

describe("a member that keeps failing", () => {
  it("is readmitted with a backoff that doubles, from the third crash on", async () => {
    const machines = await Machines.with("abc");
    const name = nameOf(followers(machines)[0]);
    const backoffs = [];
    for (let crashes = 1; crashes <= 4; crashes++) {
      machines.kill(name);
      await finish(machines, 3 * LEASE_MS, machines.start(name).started);
      const { reasons } = machines.of(name).cluster.health;
      backoffs.push(/stayed up for (\d+) s/.exec(reasons.join())?.[1]);
      await machines.advance(2_000);
    }
    assertEquals(backoffs, [undefined, undefined, "10", "20"]);
    await machines.advance(16_000);
    assertEquals([ledBy(machines.of(name)), machines.of(name).cluster.health.ready], [0, false]);
    await machines.within(5_000, () => isHealthy(machines) && ledBy(machines.of(name)) === 4, 250);
  });

  it("is not held to graceful restarts", async () => {
    const machines = await Machines.with("abc");
    const name = nameOf(followers(machines)[0]);
    for (let restarts = 1; restarts <= 4; restarts++) {
      await finish(machines, 5_000, machines.of(name).cluster.close());
      machines.kill(name);
      await finish(machines, 5_000, machines.start(name).started);
      await machines.within(3_000, () => isHealthy(machines), 250);
    }
  });

  it("is named by all while its event loop keeps blocking", async () => {
    const machines = await Machines.with("abc");
    const [slow, other] = followers(machines);
    for (let stalls = 0; stalls < 3; stalls++) {
      assert(isHealthy(machines));
      slow.sim.pause(800);
      await machines.advance(4_000);
    }
    const reason = new RegExp(`the event loop of ${nameOf(slow)} keeps blocking`);
    assertSays(slow, reason);
    assertMatch(other.cluster.health.reasons.join(), reason);
    await machines.within(35_000, () => isHealthy(machines), 1_000);
  });

  for (const periodMs of [250, 300]) {
    it(`is named once it has blocked for 200 ms of every ${periodMs} for a while`, async () => {
      const machines = await Machines.with("abc");
      const [slow, other] = followers(machines);
      for (let ms = 0; ms < 25_000; ms += periodMs) {
        if (ms < 10_000) assert(isHealthy(machines));
        slow.sim.pause(200);
        await machines.advance(periodMs);
      }
      const reason = new RegExp(`the event loop of ${nameOf(slow)} keeps blocking`);
      assertMatch(other.cluster.health.reasons.join(), reason);
      await machines.within(15_000, () => isHealthy(machines), 1_000);
    });
  }
});

describe("two members", () => {
  it("serve reads when the follower is killed, and say why writes wait", async () => {
    const machines = await Machines.with("ab");
    const [victim] = followers(machines);
    const survivor = machines.all.find((one) => one !== victim);
    const { cluster } = survivor;
    const store = cluster.store("s");
    const counter = objects(cluster, "counter", () => ({ get: () => 1 })).get("k");
    await write(machines, survivor, 1_000);
    await machines.advance(1_000);
    machines.kill(nameOf(victim));
    const read = (options) => Promise.all(KEYS.map((key) => store.get(key, options)));
    assertEquals(await finish(machines, 200, read()), KEYS);
    assertEquals(await finish(machines, 2 * LEASE_MS, read({ from: "leader" })), KEYS);
    assertEquals(await finish(machines, 200, read()), KEYS);
    assertEquals([cluster.health.status, cluster.health.ready], ["critical", true]);
    const cause = `minReplicas is 2. Restart or remove "${nameOf(victim)}"`;
    assertSays(survivor, new RegExp(cause));
    const calls = [store.set("k0", 1), counter.get(), exclusive(cluster, "k0", () => {})];
    const failures = calls.map((call) => assertRejects(() => call, Error, cause));
    await finish(machines, 35_000, Promise.all(failures));
  });

  it("say why writes wait after close() with persistence", async () => {
    const machines = await Machines.with("ab", { disk: true });
    const [a, b] = machines.all;
    await write(machines, a, 2_000);
    await finish(machines, 5_000, b.cluster.close());
    assertMatch(b.log.join(), /fewer than minReplicas members remain.*leave\(\)/);
    assertSays(a, /writes to \d+ partitions wait: .*minReplicas is 2/);
  });

  it("warn once, unless a third joins within a minute", async () => {
    for (const [names, count] of [["ab", 1], ["abc", 0]]) {
      const machines = await Machines.with(names);
      await machines.advance(65_000);
      assertEquals(machines.of("a").log.filter((line) => /two members/.test(line)).length, count);
    }
  });

  it("need an outside coordinator and minReplicas: 1 to tolerate a failure", () => {
    const log = new Log().bootstrap();
    for (const id of ["a~1", "b~1"]) log.join(id, { minReplicas: 1 });
    assertMatch(
      describeTwoMembers(log.state, "raft"),
      /third member.*postgres\(\).*minReplicas: 1/,
    );
    assertEquals(describeTwoMembers(log.state, "etcd"), undefined);
    log.join("c~1", { weight: 0 });
    assertMatch(describeTwoMembers(log.state, "raft"), /writes wait for minReplicas/);
  });
});
