// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { systemClock } from "../../../kit/clock.ts";
import { MemoryLogStore, MemorySnapshotStore, RaftNode } from "../../../raft/mod.ts";
import { memoryNetwork } from "../../../transport/mod.ts";
import { Log } from "../core/_harness.ts";
import type { Outcome } from "../core/commands.ts";
import { VoterReconciler } from "./voter_changes.ts";

const logger = { debug() {}, info() {}, warn() {}, error() {} };

describe("VoterReconciler", () => {
  it("re-adds a member that returned during its removal from the Raft group", async () => {
    const own = { id: "a~1.1", address: "10.0.0.1:1" };
    const log = new Log().bootstrap();
    log.join("a~1", { addr: own.address });
    log.join("b~1", { addr: "10.0.0.2:1" });
    await using node = await RaftNode.open<Outcome>({
      ...own,
      clusterName: log.state.cluster,
      transport: memoryNetwork().transport(own.address),
      log: new MemoryLogStore(),
      snapshots: new MemorySnapshotStore(),
      stateMachine: { apply: () => [], snapshot: () => [], restore: () => Promise.resolve() },
      bootstrap: [own],
      heartbeatIntervalMs: 5,
      electionTimeoutMs: 20,
      logger,
    });
    for await (const { role } of node.watch()) if (role === "leader") break;
    await node.barrier();
    new VoterReconciler({ node, state: () => log.state, clock: systemClock(), logger }).tick();
    await node.barrier();
    assertEquals(node.status.config.learners, ["b~1.1"]);
  });
});
