// @ts-nocheck: test code
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { describe, it } from "node:test";
import { gunzipSync } from "node:zlib";
import { assert, assertEquals } from "@std/assert";
import { FileLogStore, FileSnapshotStore, RaftNode, type StateMachine } from "../raft/mod.ts";
import { memoryNetwork } from "../transport/mod.ts";
import { needs } from "./_needs.ts";

const stored = new URL("./testdata/raft-0.1.0/stored.json.gz", import.meta.url);
const VALUES = 400;

/** Puts what the released version has stored into a new directory. */
async function unpacked(): Promise<string> {
  const directory = await mkdtemp(`${tmpdir()}/raft-stored-`);
  const files = JSON.parse(gunzipSync(await readFile(stored)).toString()) as Record<string, string>;
  for (const [name, base64] of Object.entries(files)) {
    await mkdir(dirname(`${directory}/${name}`), { recursive: true });
    await writeFile(`${directory}/${name}`, base64, "base64");
  }
  return directory;
}

/** Commands are `key=value`. */
class Values implements StateMachine<void> {
  map = new Map<string, string>();
  apply = (commands: readonly { command: Uint8Array }[]) =>
    commands.map(({ command }) => {
      const [key, value] = new TextDecoder().decode(command).split("=");
      this.map.set(key!, value!);
    });
  snapshot = () => [new TextEncoder().encode(JSON.stringify([...this.map]))];
  restore = async (chunks: AsyncIterable<Uint8Array>) => {
    const decoder = new TextDecoder();
    let text = "";
    for await (const chunk of chunks) text += decoder.decode(chunk, { stream: true });
    this.map = new Map(JSON.parse(text));
  };
}

describe("Raft data of version 0.1.0", needs("read", "write", "run", "sys", "env"), () => {
  it("opens on every member, with all values, and takes new ones", async () => {
    const directory = await unpacked();
    const network = memoryNetwork();
    const nodes: RaftNode<void>[] = [];
    const members = new Map(["a", "b", "c"].map((id) => [id, new Values()]));
    try {
      for (const [id, stateMachine] of members) {
        const address = `10.0.0.${nodes.length + 1}:80`;
        const node = await RaftNode.open({
          id,
          clusterName: "stored",
          address,
          transport: network.transport(address),
          log: new FileLogStore({
            directory: `${directory}/${id}`,
            cluster: "stored",
            nodeId: id,
            segmentBytes: 65_536,
          }),
          snapshots: new FileSnapshotStore({ directory: `${directory}/${id}/snap` }),
          stateMachine,
          forwardProposals: true,
        });
        nodes.push(node);
        // Its own: it has heard of nobody yet.
        assert(node.status.lastIndex > VALUES, `${id} ends at ${node.status.lastIndex}`);
      }
      const [first] = nodes;
      await first!.propose(new TextEncoder().encode("new=1"), { timeoutMs: 20_000 });
      const expected = new Map(
        Array.from({ length: VALUES }, (_, i) => [`k${i}`, `v${i * 7}é`]),
      ).set("new", "1");
      for (const node of nodes) {
        await node.readIndex();
        assertEquals(members.get(node.id)!.map, expected, node.id);
      }
    } finally {
      for (const node of nodes) await node.close();
      await rm(directory, { recursive: true });
    }
  });
});
