// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals } from "@std/assert";
import { watched } from "./_harness_keys.ts";
import { addressOf, names, world, worlds } from "./_harness_world.ts";
import type { Node } from "../node.ts";

for (const [protocol, create] of worlds) {
  describe(`${protocol}: Node peer lifecycle events`, () => {
    it("emits join and leave once each", async () => {
      const w = create();
      const a = w.create("a");
      const reported = watched(a);
      await a.start();
      const b = w.create("b");
      await w.during(b.start([addressOf("a")]));
      assert(await w.clock.until(() => a.peers.length === 2, 10_000));
      assertEquals(reported, ["join b"]);
      await w.during(b.stop());
      assert(await w.clock.until(() => a.peers.length === 1, 10_000));
      assertEquals(reported, ["join b", "leave b"]);
      assert(await w.clock.until(() => reported.length === 3, 200_000, 500));
      assertEquals(reported[2], "expired b");
      await w.end();
    });

    it("reports a restart faster than failure detection through events, peers and observers", async () => {
      const w = create();
      const transport = w.network.transport(addressOf("b"));
      const a = w.create("a");
      await a.start();
      await w.during(w.create("b", { transport }).start([addressOf("a")]));
      assert(await w.clock.until(() => a.peers.length === 2, 10_000));
      const reported = watched(a);
      const seen: (number | undefined)[] = [];
      a.observe((peers) => void seen.push(peers[1]?.generation));
      const generations = () => a.peers.map(({ generation }) => generation);
      assertEquals(generations(), [1, 1]);
      await transport.close(); // as if the process had been killed
      await w.during(w.create("b", { generation: 2 }).start([addressOf("a")]));
      assert(await w.clock.until(() => generations()[1] === 2, 10_000));
      assertEquals([names(a.peers), reported, seen], ["ab", ["expired b", "join b"], [2]]);
      await w.end();
    });
  });
}

describe("swim: Node peer lifecycle events", () => {
  it("emits down and up for a peer that becomes unreachable and recovers", async () => {
    const w = world();
    const [a] = await w.cluster(3) as [Node];
    const reported = watched(a);
    w.network.hold(addressOf("c"));
    assert(await w.clock.until(() => reported.length > 0, 60_000));
    w.network.release(addressOf("c"));
    assert(await w.clock.until(() => reported.length > 1, 70_000));
    assertEquals(reported, ["down c", "up c"]);
    await w.end();
  });
});
