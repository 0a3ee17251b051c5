// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { ClusterError } from "../coordination/errors.ts";
import { addrOf, assertSays, Machines, namesOf } from "./_harness.ts";

const EVICT = { evictAfterMs: 10_000 };
const AFTER_EVICTION_MS = 40_000;

function assertHealth(machines, status, failureTolerance) {
  for (const { cluster: { self, health } } of machines.all) {
    const seen = [health.status, health.ready, health.failureTolerance];
    assertEquals(seen, [status, true, failureTolerance], `${self.name}: ${health.reasons}`);
  }
}

async function evicted(names, victims, options = {}) {
  const machines = await Machines.with(names, { ...EVICT, ...options });
  machines.kill(victims);
  await machines.advance(AFTER_EVICTION_MS);
  assertEquals(machines.all[0].cluster.members.length, machines.all.length);
  return machines;
}

async function leave(machines, name) {
  await machines.time.during(machines.of(name).cluster.leave());
  machines.kill(name);
  await machines.advance(AFTER_EVICTION_MS);
}

for (const options of [{}, { thread: true }, { disk: true }, { gossips: true }]) {
  describe(`after an eviction, health ${JSON.stringify(options)}`, () => {
    const [ofThree, ofTwo] = options.gossips ? [2, 1] : [1, 0];

    it("stays degraded until a replacement joins, and a later leave does not count", async () => {
      const machines = await evicted("abc", "c", options);
      assertHealth(machines, "degraded", ofTwo);
      for (const one of machines.all) {
        assertSays(one, /^"c" was evicted and not replaced/);
        assert(!one.events.includes("healthChange healthy"), `${one.events}`);
      }
      machines.start("d");
      await machines.advance(20_000);
      assertHealth(machines, "healthy", ofThree);
      await leave(machines, "d");
      assertHealth(machines, "healthy", ofTwo);
    });

    it("is healthy once remove() has accepted the evicted name", async () => {
      const machines = await evicted("abc", "a", options);
      await machines.time.during(machines.of("c").cluster.remove("a"));
      assertEquals(machines.of("c").cluster.health.status, "healthy");
      await machines.advance(5_000);
      assertHealth(machines, "healthy", ofTwo);
    });

    it("is healthy when the member returns", async () => {
      const machines = await evicted("abc", "b", options);
      machines.start("b");
      await machines.advance(20_000);
      assertHealth(machines, "healthy", ofThree);
    });

    it("is healthy while `replicas` members remain", async () => {
      assertHealth(await evicted("abcd", "d", options), "healthy", ofThree);
    });
  });
}

describe("the record of an eviction", () => {
  it("outlives a restart of all members", async () => {
    const machines = await evicted("abc", "c", { disk: true });
    machines.kill("ab");
    for (const name of "ab") machines.start(name);
    await machines.advance(AFTER_EVICTION_MS);
    assertHealth(machines, "degraded", 0);
  });

  it("is known to a member that joins later, and needs each name to be removed", async () => {
    const machines = await evicted("abcde", "de", { replicas: 5 });
    machines.start("f");
    await machines.advance(20_000);
    const { cluster } = machines.of("f");
    assertSays(machines.of("f"), /^"d", "e" were evicted/);
    await machines.time.during(cluster.remove("d"));
    assertSays(machines.of("f"), /^"e" was evicted/);
    await machines.time.during(cluster.remove("e"));
    assertEquals(cluster.health.status, "healthy");
    const error = await assertRejects(() => cluster.remove("x"), ClusterError);
    assertEquals(error.reason, "gone");
  });

  it("ends after concurrent removals", async () => {
    const machines = await evicted("abcde", "de", { replicas: 5 });
    const { cluster } = machines.of("b");
    await machines.time.during(Promise.all([cluster.remove("d"), cluster.remove("e")]));
    await machines.advance(1_000);
    assertHealth(machines, "healthy", 1);
  });

  it("does not count a replacement that joined before the eviction", async () => {
    const machines = await Machines.with("abc", { ...EVICT, replicas: 5 });
    machines.kill("c");
    machines.start("d");
    await machines.advance(AFTER_EVICTION_MS);
    assertEquals(namesOf(machines.of("a").cluster.members), "abd");
    assertHealth(machines, "healthy", 1);
  });

  it("is not satisfied by a member without a weight", async () => {
    const machines = await evicted("abc", "c");
    machines.start("d", { weight: 0 });
    await machines.advance(20_000);
    assertHealth(machines, "degraded", 0);
  });
});

describe("the failure tolerance", () => {
  for (
    const [names, options, tolerance] of [
      ["a", {}, 0],
      ["abcde", {}, 2],
      ["abcde", { replicas: 2 }, 1],
      ["abc", { replicas: 1 }, 0],
      ["abc", { minReplicas: 3 }, 0],
      ["abc", { minReplicas: 1 }, 1],
    ]
  ) {
    it(`of ${names.length} members with ${JSON.stringify(options)} is ${tolerance}`, async () => {
      assertHealth(await Machines.with(names, options), "healthy", tolerance);
    });
  }

  it("does not count a voter whose link to another is broken", async () => {
    const machines = await Machines.with("abc");
    const { cluster } = machines.of("a"), link = [..."bc"].map(addrOf);
    machines.network.reaches = (from, to) =>
      from === to || ![from, to].every((one) => link.includes(one));
    machines.network.changed();
    await machines.time.during(
      Promise.all([..."klmnopqrstuvwxyz"].map((key) => cluster.store("s").set(key, 1))),
    );
    await machines.advance(15_000);
    assertEquals([cluster.health.status, cluster.health.failureTolerance], ["degraded", 0]);
  });

  it("rises only once the new voters can elect a controller without the first", async () => {
    const machines = new Machines({ disk: true });
    machines.network.latencyMs = () => 10;
    for (const name of "abc") machines.start(name);
    await machines.within(
      5_000,
      () => machines.all.some(({ cluster }) => cluster.health.failureTolerance > 0),
      1,
    );
    machines.kill("a");
    await machines.advance(10_000);
    machines.assertOneCluster("bc");
  });
});

describe("a member that returns after an outage of the majority", () => {
  for (const disk of [false, true]) {
    for (const survivor of "abc") {
      it(`was offline since its start, for ${survivor} with disk: ${disk}`, async () => {
        const machines = await Machines.with("abc", { disk });
        const offline = [];
        const { cluster } = machines.of(survivor);
        cluster.addEventListener("up", ({ detail }) => detail.member.self || offline.push(detail));
        const others = "abc".replace(survivor, "");
        machines.kill(others);
        await machines.advance(12_000);
        for (const name of others) machines.start(name);
        await machines.advance(20_000);
        assertEquals(offline.length, 2);
        for (const { offlineMs } of offline) {
          assert(offlineMs >= 11_000 && offlineMs < 22_000, `${offlineMs} ms`);
        }
      });
    }
  }
});

describe("remove() of the only copy", () => {
  it("needs force, and the member sets its data aside when it returns", async () => {
    const machines = await Machines.with("abc", { disk: true, replicas: 1 });
    const { cluster } = machines.of("a");
    const key = [..."klmnopqrstuvwxyz"].find((key) => cluster.leader(key).name === "c");
    await machines.time.during(cluster.store("orders").set(key, "tea"));
    await machines.advance(2_000);
    machines.kill("c");
    await machines.advance(10_000);
    for (const options of [undefined, { force: "false" }]) {
      const error = await assertRejects(() => cluster.remove("c", options), ClusterError);
      assertEquals([error.reason, namesOf(cluster.members)], ["lastHolder", "abc"]);
    }
    await machines.time.during(cluster.remove("c", { force: true }));
    await machines.advance(10_000);
    const { log } = machines.start("c");
    await machines.advance(30_000);
    machines.assertOneCluster("abc");
    assert(log.some((line) => /aside/.test(line)), log.join("\n"));
  });
});
