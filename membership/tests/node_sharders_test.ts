// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { jump, maglev, multiprobe, murmur3, rendezvous, ring } from "../../shard/mod.ts";
import { fingerprintOf } from "../view/sharder_check.ts";
import { addressOf, worlds } from "./_harness_world.ts";

const THROWING = { name: "broken", place: () => JSON.parse("") };

describe("a sharder's fingerprint", () => {
  it("stays the same across releases, and depends only on the placement", () => {
    assertEquals(fingerprintOf(ring({ tokens: 512 })), 2686395404);
    assertEquals(
      fingerprintOf({ name: "own", place: (nodes) => ring().place(nodes) }),
      fingerprintOf(ring()),
    );
  });

  it("differs by algorithm, hash and token count", () => {
    const rings = [{ tokens: 512 }, { tokens: 511 }, { tokens: 512, hash: murmur3 }].map(ring);
    const all = [...rings, jump(), maglev(), multiprobe(), rendezvous(), THROWING];
    assertEquals(new Set(all.map(fingerprintOf)).size, all.length);
  });
});

for (const [protocol, world] of worlds) {
  const site = () => {
    const { create, during, clock, end } = world();
    const warnings = [];
    const warn = (message, { node }) =>
      /sharder/.test(message) && warnings.push(`${node}: ${message}`);
    const logger = { debug() {}, info() {}, warn, error: warn };
    async function start(name, options = {}, isViewer = false) {
      const node = create(name, { logger, ...options });
      await during(node.start([addressOf("a")]));
      if (!isViewer) await during(node.changeState("participant"));
      await clock.advance(3_000);
      return node;
    }
    return { start, warnings, during, end };
  };

  describe(`different sharders with ${protocol}`, () => {
    it("show in the log, the dashboard and a metric until the rollout ends", async () => {
      const { start, warnings, during, end } = site();
      const [a, b] = [await start("a"), await start("b", { sharder: ring({ hash: murmur3 }) })];
      const viewer = await start("c", { sharder: jump() }, true);
      assertEquals([a, b, viewer].map(({ health }) => health.sharderMismatches), [
        ["b"],
        ["a"],
        ["a", "b"],
      ]);
      assertEquals([a.health.viewHash, a.peers[1].tags], [b.health.viewHash, undefined]);
      assertEquals(warnings.length, 3);
      assertMatch(warnings.sort()[0], /^a: the sharder of b differs/);
      assertMatch(await a.registry.metrics(), /^cluster_node_sharder_mismatches\S* 1$/m);
      const { health } = await (await a.page().request("/status")).json();
      assertMatch(`${health.status} ${health.reasons}`, /^degraded .*the sharder of b/);
      await during(b.stop());
      await start("b", { generation: 2 });
      assertEquals([a.sharder.peers.length, a.health.sharderMismatches], [2, []]);
      await end();
    });

    it("are not reported for a peer without a fingerprint, or with another role", async () => {
      const { start, warnings, end } = site();
      const as = (role) => ({ tags: { role }, shardByTags: { select: { role } } });
      await start("a", as("ingester"));
      await start("b", { ...as("ingester"), sharder: THROWING });
      const last = await start("c", { ...as("ruler"), sharder: jump() });
      assertEquals([last.health.states.participant, warnings], [3, []]);
      await end();
    });
  });
}
