// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { announceExit } from "../coordination/exits.ts";
import { clusterOf, range } from "../store/_harness.ts";
import { runtimeOf } from "../store/wal/_harness.ts";

describe("an announced exit", () => {
  for (const isController of [false, true]) {
    it(`of ${isController ? "the controller" : "a member"} costs no lease, and lowers no minimum`, async () => {
      const { world, members } = await clusterOf("abc");
      const victim = members.find((one) =>
        runtimeOf(one).strategy.controller.self === isController
      );
      const other = members.find((one) => one !== victim);
      const write = () => Promise.all(range(30).map((i) => other.store("s").set(`${i}`, i)));
      await write();
      const [exiting, staying] = [runtimeOf(victim), runtimeOf(other)];
      const { signal } = range(6).map((id) => exiting.leaderships.of(id)).find(Boolean);
      const sinceMs = staying.clock.now();
      announceExit(exiting);
      assert(signal.aborted);
      world.pause(victim.self.name, 60_000);
      await write();
      assert(staying.clock.now() - sinceMs < 300, `${staying.clock.now() - sinceMs} virtual ms`);
      assertEquals(staying.state.members.length, 3);
      assert(staying.state.partitions.every(({ minInSync }) => minInSync === 2));
    });
  }

  it("leaves a process that survives with a new session, also if no peer was told", async () => {
    const { world, members: [a] } = await clusterOf("a");
    await a.store("s").set("k", 1);
    const { strategy, strategy: { session } } = runtimeOf(a);
    announceExit(runtimeOf(a));
    await world.advance(1_000);
    assertEquals(strategy.holdsLease, false);
    assertEquals(await a.store("s").get("k"), 1);
    assert(strategy.session > session);
  });
});
