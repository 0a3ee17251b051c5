import type { Cluster } from "../../cluster.ts";
import type { ProtocolWatcher } from "../../protocol.ts";
import { coreOf } from "./core_of.ts";
import type { Wiretap } from "./wiretap.ts";

/** Number of rounds without a delta after which gossip counts as idle. */
const IDLE_ROUNDS = 10;

/**
 * Eventually all nodes agree on every node's generation and version (`maps-agree`), and packets
 * carry no more entries (`falls-silent`).
 */
export function agreement(
  cluster: Cluster,
  tap: Wiretap,
  gossipIntervalMs: number,
): ProtocolWatcher {
  return {
    unsettled() {
      const running = [...cluster.alive()].filter(({ phase }) => phase === "running");
      for (const owner of running) {
        const { generation, version } = coreOf(owner).localNode;
        for (const proc of running) {
          if (proc === owner || proc.clusterName !== owner.clusterName) continue;
          const held = coreOf(proc).node(owner.name);
          if (held?.generation === generation && held.version === version) continue;
          return {
            invariant: "maps-agree",
            detail: `${proc.name} holds ${owner.name} at ${held?.generation}/${held?.version}, ` +
              `but the owner is at ${generation}/${version}`,
          };
        }
      }
      const idleMs = (cluster.now - tap.lastBlockAt) / 1000;
      if (idleMs >= IDLE_ROUNDS * gossipIntervalMs) return undefined;
      return {
        invariant: "falls-silent",
        detail: `packets carry entries, the last one ${Math.floor(idleMs)} ms ago`,
      };
    },
  };
}
