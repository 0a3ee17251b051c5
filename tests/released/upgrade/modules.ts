import { assertEquals } from "@std/assert";
import { freePorts } from "../../_free_ports.ts";
import { eventually, type Program } from "../../support/program.ts";
import type { Build } from "../builds.ts";
import { temporaryDirectory } from "../fixtures.ts";
import type { Upgrade } from "./cluster.ts";
import type { NodeSettings } from "./module_node.ts";
import { UpgradeProcesses } from "./processes.ts";

/**
 * Upgrades processes that use Raft, SWIM and Scuttlebutt without a `Cluster`. In every mix of
 * versions, each must see all peers, commit a command and apply those of the others.
 */
export async function upgradeModules({ released, current }: Upgrade): Promise<string> {
  using dir = temporaryDirectory();
  await using processes = new UpgradeProcesses();
  const size = current.length;
  const ports = {
    raft: await freePorts(size),
    swim: await freePorts(size),
    scuttlebutt: await freePorts(size),
  };
  const start = (build: Build, index: number): Program =>
    processes.start(
      build,
      "module_node.ts",
      { index, ports, dir: dir.path } satisfies NodeSettings,
    );
  const nodes = current.map((_, i) => start(released, i));
  const keys: string[] = [];

  async function converge(): Promise<void> {
    for (const node of nodes) {
      const key = `k${keys.length}`;
      await eventually("a command commits", () => node.call("put", key).then(() => keys.push(key)));
    }
    await eventually("all nodes agree", async () => {
      for (const node of nodes) {
        assertEquals(await node.call<number[]>("participants"), [size, size]);
        assertEquals(await node.call<string[]>("keys"), keys);
      }
      return true;
    });
  }

  for (const [i, node] of nodes.entries()) await node.call("join", i === 0 ? [] : [0]);
  await converge();
  for (const [i, build] of current.entries()) {
    await nodes[i]!.call("close");
    await nodes[i]!.end();
    nodes[i] = start(build, i);
    await nodes[i].call("join", [(i + 1) % size]);
    await converge();
  }
  return `${keys.length} commands`;
}
