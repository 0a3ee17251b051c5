/** A gossip `Node` and a `RaftNode`, on any release. Its argument is {@link NodeSettings} as JSON. */
import { Node, swim } from "@ck/cluster";
import { scuttlebutt } from "@ck/cluster/gossip/scuttlebutt";
import { listen } from "@ck/cluster/transport";
import { http2 } from "@ck/cluster/transport/http2";
import process from "node:process";
import { serveCalls } from "../../support/remote.ts";
import { openNode, put, Values } from "../stored/raft_values.ts";

export interface NodeSettings {
  readonly index: number;
  readonly dir: string;
  /** The ports of all nodes. */
  readonly ports: Readonly<Record<"raft" | "swim" | "scuttlebutt", readonly number[]>>;
}

const { index, dir, ports }: NodeSettings = JSON.parse(process.argv[2]!);
const addressOf = (port: number): string => `127.0.0.1:${port}`;

async function serve(port: number): Promise<ReturnType<typeof http2>> {
  const transport = http2();
  await listen({ hostname: "127.0.0.1", port, fetch: transport.fetch });
  return transport;
}

const strategies = [[swim("fast"), ports.swim], [scuttlebutt(), ports.scuttlebutt]] as const;
const nodes = await Promise.all(strategies.map(async ([gossip, all]) =>
  new Node({
    name: `n${index}`,
    advertiseAddr: addressOf(all[index]!),
    clusterName: "upgrade",
    gossip,
    transport: await serve(all[index]!),
  })
));
const bootstrap = ports.raft.map((port, i) => ({ id: `n${i}`, address: addressOf(port) }));
const stateMachine = new Values();
const transport = await serve(ports.raft[index]!);
const raft = await openNode(dir, { ...bootstrap[index]!, bootstrap, stateMachine, transport });

serveCalls({
  async join(seeds: readonly number[]) {
    for (const [i, node] of nodes.entries()) {
      await node.start(seeds.map((seed) => addressOf(strategies[i]![1][seed]!)));
      await node.changeState("participant");
    }
  },
  participants: () =>
    nodes.map(({ peers }) => peers.filter(({ state }) => state === "participant").length),
  put: (key: string) => put(raft, key, ""),
  keys: () => [...stateMachine.map.keys()],
  async close() {
    await raft.snapshot();
    await Promise.all([raft.close(), ...nodes.map((node) => node.stop())]);
  },
});
