import { FileLogStore, FileSnapshotStore, RaftNode, type StateMachine } from "@ck/cluster/raft";
import { Buffer } from "node:buffer";

/** A state machine whose commands are `key=value`. */
export class Values implements StateMachine<void> {
  map: Map<string, string> = new Map();

  apply(commands: readonly { readonly command: Uint8Array }[]): void[] {
    return commands.map(({ command }) => {
      const [key, value] = Buffer.from(command).toString().split("=");
      this.map.set(key!, value!);
    });
  }

  snapshot(): Uint8Array[] {
    return [new TextEncoder().encode(JSON.stringify([...this.map]))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const copies = await Array.fromAsync(chunks, (chunk) => Buffer.from(chunk));
    this.map = new Map(JSON.parse(Buffer.concat(copies).toString()));
  }
}

type OpenOptions = Parameters<typeof RaftNode.open<void>>[0];

/** Opens a node whose files are under `dir`. */
export function openNode(
  dir: string,
  options: Pick<OpenOptions, "id" | "address" | "transport" | "stateMachine" | "bootstrap">,
): Promise<RaftNode<void>> {
  const directory = `${dir}/${options.id}`;
  return RaftNode.open({
    ...options,
    clusterName: "stored",
    log: new FileLogStore({ directory, cluster: "stored", nodeId: options.id }),
    snapshots: new FileSnapshotStore({ directory: `${directory}/snap` }),
    forwardProposals: true,
  });
}

export async function put(node: RaftNode<void>, key: string, value: string): Promise<void> {
  await node.propose(new TextEncoder().encode(`${key}=${value}`), { timeoutMs: 30_000 });
}
