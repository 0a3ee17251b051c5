// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { addrOf, assertSays, Machines, namesOf } from "./_harness.ts";

const KEYS = Array.from({ length: 60 }, (_, i) => `key ${i}`);

/** Increments keys, which must all reach a value in time. */
async function increment(machines, { cluster }, { to, keys = KEYS, withinMs = 10_000 }) {
  let values;
  Promise.all(
    keys.map((key) => cluster.store("kept").increment(key).then(({ value }) => value, String)),
  ).then((all) => values = all);
  await machines.within(withinMs, () => values !== undefined);
  assertEquals(values, keys.map(() => to));
}

/** A cluster with data, whose discovery lists the members in `platform.names`. */
async function discovered(names, options) {
  const platform = {
    names,
    source: "the platform",
    discover: () => Promise.resolve([...platform.names].map(addrOf)),
  };
  const machines = await Machines.with(names, {
    seeds: [],
    discovery: platform,
    minClusterSize: 1,
    ...options,
  });
  await increment(machines, machines.of("a"), { to: 1 });
  return { machines, platform };
}

describe("after a re-bootstrap", () => {
  it("the second of two members continues, and claims no loss", async () => {
    const { machines, platform } = await discovered("ab");
    machines.kill("a");
    platform.names = "b";
    await increment(machines, machines.of("b"), { to: 2 });
    assertEquals(
      machines.of("b").log.filter((line) => /is lost|be gone|minReplicas/.test(line)),
      [],
    );
  });

  it("no write waits for a learner that refuses connections", async () => {
    const machines = await Machines.with("abcd", { seeds: [addrOf("a")], replicas: 4 });
    await increment(machines, machines.of("a"), { to: 1 });
    machines.kill("bcd");
    await increment(machines, machines.of("a"), { to: 2, withinMs: 15_000 });
  });

  for (const wasListed of [false, true]) {
    it(`a silent learner is ${wasListed ? "gone once discovery drops it" : "waited for if discovery never listed it"}`, async () => {
      const { machines, platform } = await discovered("abc");
      const a = machines.of("a");
      if (wasListed) platform.names = "abcd";
      machines.start("d", { replicas: 4 });
      await machines.advance(6_000);
      machines.split("bcd");
      machines.kill("bc");
      platform.names = "a";
      await machines.advance(25_000);
      if (!wasListed) {
        assertSays(a, /recovery of partitions waits for "d"/);
        machines.split();
      }
      await increment(machines, a, { to: 2 });
    });
  }

  it("pods of a lost node are waited for until they are deleted, as the log advises", async () => {
    const { machines, platform } = await discovered("abc", { raft: { isPod: true } });
    const a = machines.of("a");
    machines.split("bc");
    machines.kill("bc");
    platform.names = "abcde";
    for (const name of "de") machines.start(name);
    await machines.advance(35_000);
    for (const one of machines.all) assertSays(one, /Terminating: kubectl delete pod NAME --force/);
    platform.names = "ade";
    await machines.within(20_000, () => a.strategy.hasQuorum);
    await increment(machines, a, { to: 2 });
    assertEquals(namesOf(a.cluster.members), "ade");
  });
});

describe("after recover()", () => {
  /** Loses members with disks, and recovers on `a`. */
  async function recovered(names, lost, keys, options) {
    const machines = await Machines.with(names, { disk: true, ...options });
    const a = machines.of("a");
    await increment(machines, a, { to: 1, keys });
    const { partitions } = a.cluster;
    const stranded = keys.filter((key) =>
      partitions[a.cluster.partition(key)].replicas.every(({ name }) => lost.includes(name))
    );
    machines.kill(lost);
    await machines.advance(5_000);
    let hasReturned = false;
    a.cluster.recover().then(() => hasReturned = true);
    await machines.within(5_000, () => hasReturned);
    return { machines, a, stranded };
  }

  it("the survivor takes writes, also in partitions that had none", async () => {
    const { machines, a } = await recovered("abc", "bc", KEYS.slice(0, 3));
    await increment(machines, a, { to: 2, keys: KEYS.slice(0, 3), withinMs: 1_000 });
    await increment(machines, a, { to: 1, keys: KEYS.slice(3), withinMs: 1_000 });
    assertEquals(a.cluster.health.status, "degraded");
    for (const name of "bc") await machines.time.during(a.cluster.remove(name));
    assertEquals(a.cluster.health.status, "healthy");
  });

  for (const cure of ["return", "are removed"]) {
    it(`partitions on absent disks wait alone, until their members ${cure}`, async () => {
      const options = { replicas: 2, evictAfterMs: 10_000 };
      const { machines, a, stranded } = await recovered("abcde", "cde", KEYS, options);
      assert(stranded.length > 0);
      await increment(machines, a, {
        to: 2,
        keys: KEYS.filter((key) => !stranded.includes(key)),
        withinMs: 5_000,
      });
      await machines.advance(15_000);
      assertEquals(namesOf(a.cluster.members), "abcde");
      assertSays(a, /only on the disks of .*: start one with its directory/);
      for (const name of "cde") {
        if (cure === "return") machines.start(name);
        else await machines.time.during(a.cluster.remove(name, { force: true }).catch(() => {}));
        await machines.advance(2_000);
      }
      await increment(machines, a, { to: cure === "return" ? 2 : 1, keys: stranded });
    });
  }
});
