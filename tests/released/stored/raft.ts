/** The logs and snapshots of three Raft nodes, as a crash leaves them. */
import type { RaftNode } from "@ck/cluster/raft";
import { memoryNetwork } from "@ck/cluster/transport";
import { assertEquals } from "@std/assert";
import { eventually } from "../../support/program.ts";
import { openNode, put, Values } from "./raft_values.ts";

const ENTRIES = Array.from({ length: 600 }, (_, i) => [`k${i}`, `v${i * 7}é`] as const);
const SNAPSHOT_AT = 400;

async function start(dir: string): Promise<{ nodes: RaftNode<void>[]; states: Values[] }> {
  const network = memoryNetwork();
  const bootstrap = ["a", "b", "c"].map((id, i) => ({ id, address: `10.0.0.${i + 1}:80` }));
  const states = bootstrap.map(() => new Values());
  const nodes = await Promise.all(bootstrap.map((self, i) => {
    const transport = network.transport(self.address);
    return openNode(dir, { ...self, transport, bootstrap, stateMachine: states[i]! });
  }));
  await eventually("a node leads", () => nodes.some(({ status }) => status.role === "leader"));
  return { nodes, states };
}

export async function write(dir: string): Promise<void> {
  const { nodes, states } = await start(dir);
  for (const [i, [key, value]] of ENTRIES.entries()) {
    if (i === SNAPSHOT_AT) await Promise.all(nodes.slice(0, 2).map((node) => node.snapshot()));
    await put(nodes[0]!, key, value);
  }
  await eventually(
    "all have applied",
    () => states.every(({ map }) => map.size === ENTRIES.length),
  );
}

export async function read(dir: string): Promise<void> {
  const { nodes, states } = await start(dir);
  await put(nodes[0]!, "new", "1");
  await eventually("all have applied", () => states.every(({ map }) => map.has("new")));
  for (const { map } of states) assertEquals(map, new Map<string, string>(ENTRIES).set("new", "1"));
}
