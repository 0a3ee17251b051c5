// @ts-nocheck: test code
// Each kind of member behind one interface. `add` appends to a replicated total; `read` returns it, or a Node's view.
export const MEMBERS = {
  async Node({ name, addr, peers }) {
    const { Node } = await import("../../membership/mod.ts");
    const { swim } = await import("../../gossip/swim/mod.ts");
    const gossip = swim({ preset: "lan" });
    const member = new Node({ name, advertiseAddr: addr, clusterName: "mixed", gossip });
    let hasStarted = false;
    return {
      member,
      async start() {
        await member.start(Object.values(peers));
        await member.changeState("participant");
        hasStarted = true;
      },
      // Peers see the new state before `changeState` resolves, and `stop` would reject that call.
      read: () => hasStarted && member.peers.filter(({ state }) => state === "participant").length,
      close: () => member.stop(),
    };
  },

  async RaftNode({ name, addr, peers }) {
    const { MemoryLogStore, MemorySnapshotStore, RaftNode } = await import("../../raft/mod.ts");
    let total = 0;
    const member = await RaftNode.open({
      id: name,
      address: addr,
      clusterName: "mixed",
      log: new MemoryLogStore(),
      snapshots: new MemorySnapshotStore(),
      stateMachine: {
        apply: (entries) => entries.map(({ command }) => total += command.length),
        snapshot: () => [],
        restore() {},
      },
      forwardProposals: true,
      heartbeatIntervalMs: 250,
      electionTimeoutMs: 2_500,
      timeoutMs: 60_000,
      bootstrap: Object.entries(peers).map(([id, address]) => ({ id, address })),
    });
    return {
      member,
      add: (bytes) => member.propose(new Uint8Array(bytes)),
      read: () => member.readIndex().then(() => total),
      close: () => member.close(),
    };
  },

  async Cluster({ name, addr, peers, options, leaseMs }, app) {
    const { Cluster, raft } = await import("../../cluster/mod.ts");
    const coordination = raft({ leaseMs });
    const member = new Cluster({ ...options, coordination, name, advertiseAddr: addr });
    app.route("/cluster", member.api());
    app.get("/leader/:key", (c) => {
      const { key } = c.req.param();
      return member.isLeader(key) ? c.json(name) : member.forward(key, c.req.raw);
    });
    return {
      member,
      start: () => member.start(Object.values(peers)),
      add: (bytes) => member.store("blobs").set(name, new Uint8Array(bytes)),
      read: async () =>
        (await Array.fromAsync(member.store("blobs").list()))
          .reduce((total, [, { length }]) => total + length, 0),
      close: () => member.close(),
    };
  },
};
