// @ts-nocheck: test code
import { assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { coordinator, elect } from "../cluster/services/jobs/mod.ts";
import { memConnPair, memFetch, memListener } from "../memconn/mod.ts";
import { metricsRoutes } from "../metrics/routes.ts";
import { channel } from "../cluster/services/messaging.ts";
import { Cluster, gossip, memory, memoryNetwork, Node } from "../mod.ts";
import { Group, line } from "../raft/node/_harness_nodes.ts";
import { faulty } from "../transport/mod.ts";
import { shareTransport } from "../transport/shared.ts";
import { advertiseAddress } from "../advertise/mod.ts";
import { systemResolver } from "../discovery/mod.ts";
import { eventLoopLag } from "../metrics/event_loop_lag.ts";
import { nodeMetrics } from "../metrics/node_metrics.ts";
import { Autopilot } from "../raft/autopilot.ts";
import { FileSnapshotStore, forgetLostLeaders } from "../raft/mod.ts";
import { raftMetrics } from "../raft/raft_metrics.ts";
import { world } from "../sim/world.ts";

describe("an unknown option of a factory", () => {
  it("is named with a suggestion, and without its value", () => {
    const { message } = assertThrows(() => memListener({ maxBaclog: "hidden" }), TypeError);
    assertMatch(message, /'maxBaclog'.*Did you mean 'maxBacklog'/);
    assertEquals(message.includes("hidden"), false);
  });

  it("is refused by each factory", async () => {
    const advertiseAddr = "127.0.0.1:1";
    const transport = memoryNetwork().transport(advertiseAddr);
    const node = new Node({ name: "a", clusterName: "x", advertiseAddr, transport });
    const factories = [
      advertiseAddress,
      eventLoopLag,
      forgetLostLeaders,
      memConnPair,
      memoryNetwork,
      nodeMetrics,
      raftMetrics,
      systemResolver,
      world,
      (options) => new Autopilot(options),
      (options) => new FileSnapshotStore(options),
      (options) => faulty(transport, options),
      (options) => memFetch(() => {}, options),
      (options) => metricsRoutes(node.registry, options),
      (options) => node.metricsRoutes(options),
      (options) => shareTransport(transport, options),
    ];
    for (const create of factories) {
      await assertRejects(async () => await create({ odd: 1 }), TypeError, "no option 'odd'");
    }
  });
});

describe("a service that has no options", () => {
  it("refuses one", async () => {
    await using cluster = await Cluster.join({ coordination: memory() });
    const options = { signal: AbortSignal.abort() };
    assertThrows(() => channel(cluster, "news", options), TypeError, "no option 'signal'");
    assertThrows(() => gossip({ dir: "data" }), TypeError, "no option 'dir'");
    assertThrows(() => gossip({ secret: "s" }), TypeError, "'secret' belongs to Cluster.join()");
    assertThrows(() => coordinator(cluster, options), TypeError, "no option 'signal'");
    assertThrows(() => elect(cluster, "x", () => {}, options), TypeError, "no option 'signal'");
  });
});

describe("an unknown option of a method", () => {
  it("is refused by each call of a RaftNode, and a correct one is not", async () => {
    const group = new Group();
    await group.bootstrap(["a"]);
    const node = await group.leader();
    const { signal } = new AbortController();
    const timed = { signal, timeoutMs: 1_000 };
    const proposal = { ...timed, enqueueTimeoutMs: 1_000, session: undefined };
    const calls = {
      propose: [[line("x")], proposal],
      barrier: [[], proposal],
      readIndex: [[], timed],
      verifyLeader: [[], timed],
      transferLeadership: [[undefined], timed],
      changeMembership: [[[]], { ...timed, expectedConfigIndex: 1, force: false }],
      snapshot: [[], { signal }],
    };
    for (const [name, [args, known]] of Object.entries(calls)) {
      const outcome = await group.time.value(node[name](...args, known).catch((error) => error));
      assertEquals(outcome instanceof TypeError, false);
      await assertRejects(() => node[name](...args, { timeout: 1 }), TypeError, "'timeout'");
    }
    await group.time.value(group.close());
  });

  it("is refused by the calls of a Node, which may still be a listener", async () => {
    const advertiseAddr = "127.0.0.1:1";
    const transport = memoryNetwork().transport(advertiseAddr);
    const node = new Node({ name: "a", clusterName: "x", advertiseAddr, transport });
    for (const [name, ...args] of [["start", []], ["changeState", "participant"], ["stop"]]) {
      await assertRejects(() => node[name](...args, { timeoutMs: 1 }), TypeError, "'timeoutMs'");
    }
    await node.stop(new Event("abort"));
  });
});
