// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { swim } from "../../gossip/swim/mod.ts";
import type { Transport } from "../../transport/transport.ts";
import { keptLog } from "../tests/_harness.ts";
import { addressOf, names, world, worlds } from "../tests/_harness_world.ts";
import { settle } from "../../tests/support/virtual_clock.ts";

describe("Reachability", () => {
  /** Creates a node with outbound connectivity only: its inbound traffic goes to another server. */
  function unreachable(transport: Transport): Transport {
    return {
      serve: () => {},
      send: (...sent) => transport.send(...sent),
      dial: (...dialled) => transport.dial(...dialled),
      get stats() {
        return transport.stats;
      },
      close: () => transport.close(),
      [Symbol.asyncDispose]: () => transport.close(),
    };
  }

  for (const [protocol, make] of worlds) {
    it(`${protocol}: an unreachable node that joined warns once it is alone again`, async () => {
      const { create, clock, network, during, end } = make();
      const [a, log] = [create("a"), keptLog()];
      await during(a.start([]));
      const b = create("b", {
        logger: log,
        transport: unreachable(network.transport(addressOf("b"))),
      });
      await during(b.start([addressOf("a")]));
      assertEquals(names(b.peers), "ab");
      assert(await clock.until(() => names(b.peers) === "b", 30_000));
      await settle();
      const reported = log.lines.filter((line) => line.includes("ever reached"));
      assertEquals(reported, ["warn no other node ever reached this one at 10.0.0.2:80"]);
      assertStringIncludes(b.health.lastError!.message, "UnreachableError");
      await end();
    });

    it(`${protocol}: does not warn if peers reached it before they left`, async () => {
      const { cluster, clock, during, end } = make();
      const log = keptLog();
      const [a, b] = await cluster(2, { logger: log });
      await during(b!.stop());
      assert(await clock.until(() => names(a!.peers) === "a", 30_000));
      await settle();
      assertEquals(log.lines.filter((line) => line.includes("ever reached")), []);
      await end();
    });
  }

  it("an unreachable node warns within seconds, even while peers list it", async () => {
    const { create, cluster, clock, network, during, end } = world(1, swim());
    await cluster(8);
    const log = keptLog();
    const transport = unreachable(network.transport(addressOf("x")));
    const x = create("x", { logger: log, transport });
    await during(x.start([addressOf("a")]));
    await clock.advance(10_000);
    assertEquals(x.peers.length, 9);
    const reported = log.lines.filter((line) => line.includes("ever reached"));
    assertEquals(reported, ["warn no other node ever reached this one at 10.0.0.24:80"]);
    await clock.advance(300_000);
    assertEquals(log.lines.filter((line) => line.includes("ever reached")).length, 1);
    await end();
  });
});
