// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster } from "../../../mod.ts";
import { objects } from "../objects.ts";
import { assertFails, range, TestCluster } from "./_harness.ts";

const declare = ({ cluster }) => objects(cluster, "new", () => ({ one: () => 1 }));
const reasonsOf = ({ cluster }) => cluster.health.reasons.join("\n");

describe("objects during a rollout", () => {
  it("wait for an owner that has just joined to declare their kind", async () => {
    const env = await new TestCluster(() => ({})).start();
    const call = declare(env.gateway).get("k").one();
    await env.advance(3_000);
    assertEquals(env.gateway.cluster.health.status, "healthy");
    declare(env.owner);
    assertEquals(await call, 1);
  });

  it("fail at once for a kind that the owner lacks, which health names", async () => {
    const env = await new TestCluster(() => ({})).start();
    await env.advance(10_000);
    const k = declare(env.gateway).get("k");
    const startMs = env.nowMs;
    await assertFails(k.one(), "unknownKind", "not-done");
    assert(env.nowMs - startMs < 50);
    await env.advance(3_000);
    for (const one of env.members) assertMatch(reasonsOf(one), /"new" is not declared on m1, m2/);
    for (const member of [env.owner, env.third]) declare(member);
    assertEquals(await k.one(), 1);
    await env.advance(3_000);
    assertEquals(env.members.map(reasonsOf), ["", "", ""]);
  });

  it("fail at once at a member without objects, until it has weight 0", async () => {
    const env = await new TestCluster(() => ({ one: () => 1 })).start(2);
    const cluster = await Cluster.join({ name: "worker", coordination: env.world, logger: false });
    await cluster.pauseRebalancing(0);
    await env.advance(14_000);
    assertMatch(reasonsOf({ cluster }), /"thing" is not declared on worker.*weight: 0/);
    const thing = env.gateway.get(range(50).map(String).find((key) => cluster.isLeader(key)));
    const startMs = env.nowMs;
    await assertFails(thing.one(), "unknownKind", "not-done");
    assert(env.nowMs - startMs < 50);
    await cluster.updateSelf({ weight: 0 });
    await env.advance(1_000);
    assertEquals([await thing.one(), reasonsOf(env.gateway)], [1, ""]);
  });

  it("fail as not-done for a missing method, unless a handler has called it", async () => {
    const env = await new TestCluster(() => ({ relay: () => env.gateway.get("other").added() }))
      .start();
    for (const [method, outcome] of [["added", "not-done"], ["relay", "unknown"]]) {
      const error = await assertRejects(() => env.k[method](), TypeError, "no such method");
      assertEquals([error.reason, error.outcome], ["unknownMethod", outcome]);
    }
    await env.advance(3_000);
    assertMatch(reasonsOf(env.third), /"thing" has no method "added" on m2/);
    await env.advance(31_000);
    assertEquals(reasonsOf(env.third), "");
  });
});
