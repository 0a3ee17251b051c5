// @ts-nocheck: test code
import { assert, assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { addrOf, assertSays, Machines } from "./_harness.ts";

for (const [own, other] of [["raft", "gossip"], ["gossip", "raft"]]) {
  const gossips = own === "gossip";
  const NAMES_BOTH = new RegExp(`runs ${other}\\(\\), and this member runs ${own}\\(\\)`);
  const startStray = (machines) =>
    machines.start("z", { gossips: !gossips, seeds: [], discovery: undefined });

  describe(`a ${own}() member with a seed that runs ${other}()`, () => {
    for (const [seeds, isStrayLate] of [["az", false], ["z", false], ["z", true]]) {
      it(`fails if it is new, with the seeds ${seeds}${isStrayLate ? " starting late" : ""}`, async () => {
        const machines = new Machines({ gossips, seeds: [...seeds].map(addrOf) });
        let error;
        const steps = [
          () => startStray(machines),
          () => machines.start("a").started.catch((thrown) => error = thrown),
        ];
        for (const step of isStrayLate ? steps.reverse() : steps) {
          step();
          await machines.advance(3_000);
        }
        await machines.within(20_000, () => error !== undefined);
        assertEquals(error.reason, "otherSettings");
        assertMatch(error.message, NAMES_BOTH);
        assertEquals(machines.of("z").cluster.health.status, "healthy");
      });
    }

    it("is unhealthy while it is alone beside that seed", async () => {
      const listed = [addrOf("a")];
      const discovery = { source: "a list", discover: () => Promise.resolve([...listed]) };
      const machines = await Machines.with("a", { gossips, discovery, minClusterSize: 1 });
      const a = machines.of("a");
      startStray(machines);
      listed.push(addrOf("z"));
      for (let i = 0; i < 10; i++) {
        await machines.advance(11_000);
        assertEquals(a.cluster.health.status, "degraded");
      }
      assertSays(a, NAMES_BOTH);
      machines.kill("z");
      await machines.within(20_000, () => a.cluster.health.status === "healthy");
    });

    it("joins its peers, and warns once", async () => {
      const machines = await Machines.with("ab", { gossips });
      startStray(machines);
      await machines.advance(3_000);
      const c = machines.start("c", { seeds: [..."za"].map(addrOf) });
      await machines.advance(20_000);
      machines.assertOneCluster("abc");
      assertEquals(c.cluster.health.status, "healthy");
      assertEquals(c.log.filter((line) => NAMES_BOTH.test(line)).length, 1);
    });

    if (gossips) return;
    it("waits for the peers of its directory", async () => {
      const machines = await Machines.with("abc", { disk: true });
      machines.kill("abc");
      machines.start("z", { gossips: true, seeds: [], disk: false });
      const a = machines.start("a", { seeds: [..."abz"].map(addrOf) });
      await machines.advance(20_000);
      machines.start("b");
      await machines.time.during(a.started);
      assert(a.strategy.hasQuorum);
    });
  });
}
