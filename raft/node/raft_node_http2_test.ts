// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Node, swim } from "../../mod.ts";
import { needs } from "../../tests/_needs.ts";
import { http2 } from "../../transport/http2.ts";
import { listen } from "../../transport/server/listen.ts";
import { shareTransport } from "../../transport/shared.ts";
import { Journal, line } from "./_harness_nodes.ts";
import { RaftNode } from "./raft_node.ts";
import { MemorySnapshotStore } from "../snapshot/memory_snapshot_store.ts";
import { MemoryLogStore } from "../wal/memory_log_store.ts";

interface Member {
  readonly journal: Journal;
  readonly node: RaftNode<number>;
  readonly gossip: Node;
}

/** Waits until a status change satisfies `wanted`. */
async function seen(nodes: readonly RaftNode<number>[], wanted: () => boolean): Promise<void> {
  const stop = new AbortController();
  const watched = nodes.map(async (node) => {
    for await (const _ of node.watch({ signal: stop.signal })) if (wanted()) break;
    stop.abort();
  });
  await Promise.all(watched);
  assert(wanted());
}

async function group(
  ids: readonly string[],
  cleanup: AsyncDisposableStack,
): Promise<readonly Member[]> {
  const transports = ids.map(() => http2());
  const listeners = await Promise.all(transports.map(({ fetch }) => listen({ fetch })));
  for (const listener of listeners) cleanup.use(listener);
  const bootstrap = ids.map((id, i) => ({ id, address: listeners[i]!.addr }));
  const members: Member[] = [];
  for (const [i, id] of ids.entries()) {
    const shared = shareTransport(transports[i]!);
    const address = listeners[i]!.addr;
    const gossip = new Node({
      name: id,
      advertiseAddr: address,
      clusterName: "test",
      gossip: swim("fast"),
      transport: shared.gossip,
    });
    cleanup.defer(() => gossip.stop());
    await gossip.start(listeners.slice(0, i).map(({ addr }) => addr));
    const journal = new Journal();
    const node = await RaftNode.open<number>({
      id,
      clusterName: "test",
      address,
      transport: shared.raft,
      log: new MemoryLogStore(),
      snapshots: new MemorySnapshotStore(),
      stateMachine: journal,
      bootstrap,
      heartbeatIntervalMs: 30,
      electionTimeoutMs: 300,
      forwardProposals: true,
      timeoutMs: 30_000,
      enqueueTimeoutMs: 30_000,
    });
    members.push({ journal, node: cleanup.use(node), gossip });
  }
  return members;
}

describe("RaftNode over HTTP/2", needs("net", "sys", "env", "read"), () => {
  it("replicates on a port shared with gossip, and survives the leader's loss", async () => {
    await using cleanup = new AsyncDisposableStack();
    const members = await group(["a", "b", "c"], cleanup);
    const nodes = members.map(({ node }) => node);
    await Promise.all(nodes.map((node) => node.propose(line(`from ${node.id}`))));
    await Promise.all(nodes.map((node) => node.readIndex()));
    for (const { journal, gossip } of members) {
      assertEquals([...journal.lines].sort(), ["from a", "from b", "from c"]);
      assert(gossip.peers.length >= 1);
    }
    const lines = members[0]!.journal.lines;
    assertEquals(members[1]!.journal.lines, lines);

    const leading = () => members.find(({ node }) => node.status.role === "leader");
    await seen(nodes, () => leading() !== undefined);
    const old = leading()!;
    await old.node.close();
    const rest = members.filter((member) => member !== old);
    await Promise.all(rest.map(({ node }) => node.propose(line("after"))));
    await Promise.all(rest.map(({ node }) => node.readIndex()));
    for (const { journal } of rest) assertEquals(journal.lines, [...lines, "after", "after"]);
  });
});
