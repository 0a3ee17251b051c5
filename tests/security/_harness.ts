import {
  MemoryLogStore,
  MemorySnapshotStore,
  RaftNode,
  type RaftNodeOptions,
} from "../../raft/mod.ts";

/** Opens a voter whose id is its address. */
export function openRaft(
  address: string,
  voters: readonly string[],
  options: Partial<RaftNodeOptions>,
): Promise<RaftNode> {
  return RaftNode.open({
    id: address,
    address,
    clusterName: "c",
    log: new MemoryLogStore(),
    snapshots: new MemorySnapshotStore(),
    stateMachine: {
      apply: (entries) => entries.map(() => 0),
      snapshot: () => [],
      restore: () => Promise.resolve(),
    },
    bootstrap: voters.map((address) => ({ id: address, address })),
    forwardProposals: true,
    logger: false,
    ...options,
  });
}
