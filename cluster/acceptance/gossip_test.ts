// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { freePorts } from "../../tests/_free_ports.ts";
import { needs } from "../../tests/_needs.ts";
import { Cluster } from "../cluster.ts";
import { GOSSIP, gossip } from "../coordination/embedded.ts";
import { ClusterError } from "../coordination/errors.ts";
import type { JoinOptions } from "../join.ts";
import { inMemory } from "../coordination/memory/memory.ts";

const silent = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
const led = (one: Cluster) => one.partitions.filter(({ leader }) => leader?.self).length;

async function three() {
  const coordination = inMemory("gossip", GOSSIP);
  const join = (name: string) => Cluster.join({ name, coordination, logger: silent });
  const members = await Promise.all(["a", "b", "c"].map(join)) as [Cluster, Cluster, Cluster];
  await coordination.advance(5_000);
  return { coordination, members };
}

describe("gossip()", () => {
  it("both sides of a network partition continue, and converge after it heals", async () => {
    const { coordination, members: [a, b, c] } = await three();
    coordination.split(["a"], ["b", "c"]);
    await coordination.advance(30_000);
    assertEquals([led(a), led(b) + led(c)], [64, 64]);
    coordination.split();
    await coordination.advance(30_000);
    assertEquals(led(a) + led(b) + led(c), 64);
    assertEquals(
      a.partitions.map(({ leader }) => leader!.name),
      b.partitions.map(({ leader }) => leader!.name),
    );
    assertEquals([a.health.status, c.health.status], ["healthy", "healthy"]);
  });

  it("operations that need consensus are rejected with a remedy", async () => {
    const { members: [a] } = await three();
    const key = "user:42";
    const calls: Readonly<Record<string, () => Promise<unknown>>> = {
      "drain another member": () => a.drain("b"),
      "remove a member": () => a.remove("b"),
      "choose a leader": () => a.transferLeadership(key, "b"),
      "pause rebalancing": () => a.pauseRebalancing(1_000),
    };
    for (const [action, call] of Object.entries(calls)) {
      const { reason, message } = await assertRejects(call, ClusterError);
      assertEquals(reason, "noAgreement");
      assertMatch(message, new RegExp(`^Cannot ${action} .* use raft\\(\\)$`));
    }
    assertThrows(() => a.setting("flags"), ClusterError, "use raft()");
    assertThrows(() => a.store("carts"), ClusterError, "use raft()");
    assertEquals(await a.rebalance(), { moves: [], durationMs: 0 });
    assertEquals([a.leadership(a.partitions.find((one) => one.leader!.self)!.id)!.token], [0]);
    await a.recover(); // there is nothing that a majority was needed for
  });
});

describe("gossip() over HTTP/2", needs("net", "read", "env", "sys"), () => {
  const join = (name: string, options: JoinOptions = {}) =>
    Cluster.join({
      name,
      coordination: gossip(),
      listen: "127.0.0.1:0",
      partitions: 8,
      secret: "sixteen letters!",
      logger: silent,
      closeOnSignals: false,
      ...options,
    });

  /** Resolves once a member sees so many. */
  const sees = async (one: Cluster, count: number) => {
    for await (const { members } of one.watch()) if (members.length === count) return;
  };

  it("members find each other by seeds, and the leader answers what came to another one", async () => {
    const a = await join("a");
    const b = await join("b", { seeds: [a.self.addr] });
    const c = await join("c", { seeds: [b.self.addr] });
    await Promise.all([a, b, c].map((one) => sees(one, 3)));
    const ids = (one: Cluster) => one.partitions.map(({ leader }) => leader!.name);
    assertEquals([ids(a), ids(b)], [ids(c), ids(c)]);
    const { id } = a.partitions.find(({ leader }) => leader!.name === "c")!;
    const request = (init) => new Request("http://localhost/cluster/health/detailed", init);
    const refused = await a.forward(id, request({}));
    assertEquals([refused.status, (await refused.json()).node_name], [401, undefined]);
    const response = await a.forward(
      id,
      request({ headers: { authorization: "Bearer sixteen letters!" } }),
    );
    assertEquals((await response.json()).node_name, "c");
    const metrics = await (await a.metricsRoutes().request("/metrics")).text();
    assertMatch(metrics, /clusterkit_nodes_total 3/);
    await c.close();
    await Promise.all([a, b].map((one) => sees(one, 2)));
    await Promise.all([a.close(), b.close()]);
  });

  it("waits for unreachable seeds, and starts without them on request", async () => {
    const [nobody] = await freePorts(1);
    const said = Promise.withResolvers<string>();
    const cluster = new Cluster({
      advertiseAddr: "127.0.0.1:1",
      coordination: gossip(),
      logger: { ...silent, warn: (line) => line.startsWith("waits for") && said.resolve(line) },
    });
    const started = cluster.start([`127.0.0.1:${nobody}`]);
    assertMatch(
      await said.promise,
      new RegExp(`^waits for 127.0.0.1:${nobody}, where no member responds: start one$`),
    );
    assertEquals([cluster.health.ready, cluster.health.reasons.length > 0], [false, true]);
    await cluster.recover();
    await started;
    assert(cluster.isLeader("user:42"));
    await cluster.close();
  });
});
