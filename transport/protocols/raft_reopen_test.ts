// @ts-nocheck: test code
import { describe, it } from "node:test";
import { Journal, line } from "../../raft/node/_harness_nodes.ts";
import { RaftNode } from "../../raft/node/raft_node.ts";
import { MemorySnapshotStore } from "../../raft/snapshot/memory_snapshot_store.ts";
import { MemoryLogStore } from "../../raft/wal/memory_log_store.ts";
import { needs } from "../../tests/_needs.ts";
import { until } from "../tests/_harness_conformance.ts";
import { http2 } from "../http2.ts";
import { listen } from "../server/listen.ts";
import { memoryNetwork } from "../memory/memory.ts";
import { shareTransport } from "../shared.ts";
import type { Transport } from "../transport.ts";
import { Protocols } from "./protocols.ts";

/** Returns a factory that opens, and later reopens, the Raft transport. */
type Halves = (transport: Transport) => () => Transport;

const ways: Readonly<Record<string, Halves>> = {
  "by name": (transport) => {
    const protocols = new Protocols(transport);
    return () => protocols.transport("raft");
  },
  "beside gossip": (transport) => {
    const shared = shareTransport(transport);
    let first: Transport | undefined = shared.raft;
    return () => {
      const raftTransport = first ?? shared.reopenRaft();
      first = undefined;
      return raftTransport;
    };
  },
};

/** A single leader adds and evicts another member three times, on the same transport. */
async function check(
  own: readonly [Transport, string],
  other: readonly [Transport, string],
  way: Halves,
) {
  const [transportOfA, transportOfB] = [way(own[0]), way(other[0])];
  const open = (id: string, address: string, transport: Transport, stateMachine: Journal) =>
    RaftNode.open<number>({
      id,
      address,
      transport,
      stateMachine,
      clusterName: "test",
      log: new MemoryLogStore(),
      snapshots: new MemorySnapshotStore(),
      heartbeatIntervalMs: 30,
      electionTimeoutMs: 300,
      timeoutMs: 30_000,
      enqueueTimeoutMs: 30_000,
      ...(id === "a" && { bootstrap: [{ id, address }] }),
    });
  const a = await open("a", own[1], transportOfA(), new Journal());
  a.campaign();
  for (const id of ["b", "b~2", "b~3"]) {
    const journal = new Journal();
    const b = await open(id, other[1], transportOfB(), journal);
    await a.addLearner(id, other[1]);
    await a.propose(line(id));
    await until(() => journal.lines.at(-1) === id);
    await a.remove(id);
    await b.close();
  }
  await a.close();
}

for (const [name, way] of Object.entries(ways)) {
  describe(`an evicted member whose Raft is served ${name}`, () => {
    it("rejoins at the same address over memory", async () => {
      const network = memoryNetwork();
      const [a, b] = [network.transport("a:1"), network.transport("b:1")];
      await check([a, "a:1"], [b, "b:1"], way);
      await a.close();
      await b.close();
    });

    it("rejoins on the same port over HTTP/2", needs("net", "sys", "env", "read"), async () => {
      const transports = [http2(), http2()] as const;
      const listeners = await Promise.all(transports.map(({ fetch }) => listen({ fetch })));
      const [addrA, addrB] = listeners.map(({ addr }) => addr) as [string, string];
      await check([transports[0], addrA], [transports[1], addrB], way);
      for (const transport of transports) await transport.close();
      for (const listener of listeners) await listener.close();
    });
  });
}
