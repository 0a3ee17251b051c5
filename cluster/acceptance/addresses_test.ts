// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals, assertMatch } from "@std/assert";
import { addrOf, assertSays, Machines } from "./_harness.ts";

const assertLacks = (text, pattern) => assert(!pattern.test(text), text);
const BRIDGE = "172.17.0.2:1";
const UNREACHED =
  /does not reach this member at its advertised address 172\.17\.0\.\d:1.*CK_ADVERTISE/;

describe("advertised addresses", () => {
  for (const seed of [1, 2, 3]) {
    it(`members that all advertise one address form no cluster, and say why (seed ${seed})`, async () => {
      const machines = new Machines({ advertises: BRIDGE, isUnnamed: true }, seed);
      for (const name of "abc") machines.start(name);
      await machines.advance(40_000);
      for (const one of machines.all) {
        assertEquals(one.cluster.members, []);
        assertSays(one, /another process answers there: set CK_ADVERTISE/);
        assertSays(one, /advertises 172\.17\.0\.2:1 too/);
        assertLacks(one.log.join("\n"), /does not answer|recover/);
      }
    });
  }

  it("members whose addresses lead nowhere form no cluster, and say why", async () => {
    const machines = new Machines();
    [..."abc"].forEach((name, i) => machines.start(name, { advertises: `172.17.0.${i + 2}:1` }));
    await machines.advance(40_000);
    for (const one of machines.all) {
      assertEquals(one.cluster.members, []);
      assertSays(one, UNREACHED);
      assertSays(one, /the process at 10\.0\.0\.\d:1, which is not at its advertised address/);
    }
  });

  for (const gossips of [false, true]) {
    it(`a lone member of ${gossips ? "gossip" : "raft"}() is degraded while a newcomer cannot reach it`, async () => {
      const machines = new Machines({ seeds: [addrOf("a")], gossips });
      const a = machines.start("a", { advertises: BRIDGE, seeds: [] });
      await machines.advance(10_000);
      assertEquals(a.cluster.health.status, "healthy");
      machines.start("b", { advertises: addrOf("b") });
      await machines.within(20_000, () => a.cluster.health.reasons.some((r) => UNREACHED.test(r)));
      assertEquals(a.cluster.health.status, "degraded");
      assertSays(a, UNREACHED);
      assertLacks(machines.of("b").log.join("\n"), /does not reach this member/);
      machines.kill("b");
      await machines.within(30_000, () => /no peer fails to reach/.test(a.log.join("\n")));
      assertLacks(a.cluster.health.reasons.join("\n"), UNREACHED);
    });
  }

  it("only a newcomer with a wrong address is told so", async () => {
    const machines = new Machines();
    for (const name of "abc") machines.start(name, { advertises: addrOf(name) });
    await machines.advance(5_000);
    const d = machines.start("d", { advertises: BRIDGE });
    await machines.advance(30_000);
    assertSays(d, UNREACHED);
    assertSays(d, /receives no updates.*can connect to 172\.17\.0\.2:1 \(a firewall.*MTU/);
    for (const name of "abc") assertLacks(machines.of(name).log.join("\n"), /CK_ADVERTISE/);
  });

  it("peers that do not serve the check are no evidence", async () => {
    const machines = await Machines.with("abc");
    const d = machines.start("d", { advertises: addrOf("d") });
    await machines.advance(120_000);
    machines.assertOneCluster("abcd");
    assertEquals([d.log, d.cluster.health.status], [[], "healthy"]);
  });

  it("a restarted member takes its predecessor's address without a warning about it", async () => {
    const machines = new Machines();
    const start = (name) => machines.start(name, { advertises: addrOf(name) });
    for (const name of "abc") start(name);
    await machines.advance(5_000);
    machines.kill("c");
    start("c");
    await machines.advance(30_000);
    machines.assertOneCluster("abc");
    for (const { log } of machines.all) assertLacks(log.join("\n"), /advertise/i);
  });
});

describe("the log of a start", () => {
  for (const gossips of [false, true]) {
    it(`of ${gossips ? "gossip" : "raft"}() advises recover() only after a while, and ends its wait`, async () => {
      const machines = new Machines({ seeds: [addrOf("b")], gossips });
      const a = machines.start("a");
      await machines.advance(15_000);
      assertSays(a, /waits for 10\.0\.0\.2:1/);
      assertLacks([...a.log, ...a.cluster.health.reasons].join("\n"), /recover|Kubernetes/);
      await machines.advance(30_000);
      assertSays(a, /recover\(\)/);
      machines.start("b");
      await machines.advance(15_000);
      assertEquals(a.cluster.members.length, 2);
      assertEquals(
        a.log.findLast((line) => /wait/.test(line)),
        "the wait for other members is over",
      );
      assertEquals(a.log.filter((line) => /is over/.test(line)).length, 1);
    });
  }
});

describe("an unnamed member", () => {
  async function started(options = {}) {
    const machines = new Machines({ isUnnamed: true, disk: true, ...options });
    for (const name of "abc") machines.start(name);
    await machines.advance(5_000);
    await machines.time.during(machines.of("a").cluster.store("orders").set("1", "paid"));
    return machines;
  }

  async function assertServes(machines, count) {
    await machines.within(
      40_000,
      () =>
        machines.all.every(({ cluster: { health, members } }) =>
          health.ready && members.filter(({ live }) => live).length === count
        ),
    );
    for (const { cluster } of machines.all) {
      assertEquals(cluster.members.filter(({ self }) => self), [cluster.self]);
      assertEquals(await machines.time.during(cluster.store("orders").get("1")), "paid");
    }
  }

  for (const thread of [false, true]) {
    it(`keeps its directory's name when all swap addresses (thread: ${thread})`, async () => {
      const machines = await started({ thread });
      machines.kill("abc");
      for (const [name, on] of ["ab", "bc", "ca"]) machines.start(name, { on });
      await assertServes(machines, 3);
      assertEquals(machines.all.map(({ cluster: { self } }) => [self.name, self.addr]), [
        [addrOf("a"), addrOf("b")],
        [addrOf("b"), addrOf("c")],
        [addrOf("c"), addrOf("a")],
      ]);
    });
  }

  for (const [when, absentMs] of [["down", 0], ["evicted", 30_000]]) {
    for (const disk of [true, false]) {
      it(`is not locked out while ${when} by a newcomer at its address (disk: ${disk})`, async () => {
        const machines = await started({ evictAfterMs: 15_000 });
        machines.kill("c");
        await machines.advance(absentMs);
        assertEquals(machines.of("a").cluster.members.length, absentMs > 0 ? 2 : 3);
        const newcomer = machines.start("n", { on: "c", disk });
        await machines.time.during(newcomer.started);
        assertMatch(
          newcomer.cluster.self.name,
          disk ? /^10\.0\.0\.3:1-[0-9a-f]{6}$/ : /3:1-memory$/,
        );
        const owner = machines.start("c", { on: "d" });
        await assertServes(machines, 4);
        assertEquals(owner.cluster.self.name, addrOf("c"));
      });
    }
  }

  it("gives way to a voter before any controller has answered", async () => {
    const machines = await started();
    machines.kill("bc");
    const newcomer = machines.start("n", { on: "c" });
    await machines.advance(3_000);
    assertMatch(newcomer.cluster.self.name, /^10\.0\.0\.3:1-[0-9a-f]{6}$/);
  });

  it("returns as a new member without its volume, and keeps that name", async () => {
    const machines = await started();
    machines.wipe("c");
    await machines.time.during(machines.of("c").started);
    const { name } = machines.of("c").cluster.self;
    assert(name.startsWith(`${addrOf("c")}-`), name);
    await assertServes(machines, 3);
    assertMatch(
      machines.of("a").cluster.health.reasons.join("\n"),
      /a new member runs at the address of "10\.0\.0\.3:1", without its directory.*remove it/,
    );
    machines.kill("c");
    machines.start("c");
    await assertServes(machines, 3);
    assertEquals(machines.of("c").cluster.self.name, name);
  });

  it("without a directory replaces its former self among members that have one", async () => {
    const machines = await started({ evictAfterMs: 15_000 });
    const restart = async (absentMs) => {
      machines.kill("d");
      await machines.advance(absentMs);
      const { cluster, started } = machines.start("d", { disk: false });
      await machines.time.during(started);
      assertEquals(cluster.members.length, 4);
      return cluster.self.name;
    };
    const first = machines.start("d", { disk: false });
    await machines.time.during(first.started.then(() => first.cluster.close()));
    assertEquals([await restart(0), await restart(0)], [addrOf("d"), addrOf("d")]);
    const suffixed = `${addrOf("d")}-memory`;
    assertEquals([await restart(30_000), await restart(0)], [suffixed, suffixed]);
  });

  it("is named by its address where no member has a directory", async () => {
    const machines = await started({ disk: false });
    machines.wipe("c");
    await assertServes(machines, 3);
    assertEquals(machines.of("c").cluster.self.name, addrOf("c"));
  });
});
