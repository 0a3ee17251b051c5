import { suspicionTimeoutMs } from "../../../gossip/swim/formulas.ts";
import type { ProcessInfo, Watcher } from "../../observation.ts";
import { ViolationError } from "../../violation.ts";
import type { Tapped } from "./tapped.ts";

/** Broadcast queue length at which a suspicion may expire before it is sent. */
const LONG_QUEUE = 50;
/** Extra delay allowed before a node is declared dead. */
const GRACE_MS = 10_000;

/**
 * A node is declared dead only at an incarnation at which it was suspected, because a refutation
 * ends a suspicion (SWIM §4.2). A process that paused meanwhile may not have sent its suspicion. A node
 * whose address has passed to another name needs none.
 */
export function suspectedFirst({ facts, tap, settings }: Tapped): Watcher {
  const suspected = new Map<string, number>();
  const suspect = (name: string, incarnation: number): void => {
    if (incarnation > (suspected.get(name) ?? 0)) suspected.set(name, incarnation);
  };
  const awake = (proc: ProcessInfo): boolean => {
    const maxDurationMs = suspicionTimeoutMs(proc.peers.length + 1, settings) *
        settings.suspicionMaxTimeoutMult * 2 + GRACE_MS;
    return facts.processFaultAt(proc.slot) < facts.now - maxDurationMs * 1000;
  };
  const isDisplaced = (name: string): boolean =>
    facts.processesNamed(name).some(({ id, address, clusterName }) =>
      facts.processes.some((later) =>
        later.id > id && later.address === address && later.name !== name &&
        later.clusterName === clusterName
      )
    );
  return {
    sent(packet) {
      const { from } = packet;
      for (const message of tap.packet(packet)) {
        if (message.type === "suspect") suspect(message.node, message.incarnation);
        else if (message.type === "dead" && message.from !== message.node) {
          const { node, incarnation } = message;
          const max = suspected.get(node) ?? 0;
          if (incarnation <= max) continue;
          if (
            message.from === from.name && awake(from) && from.stats.queuedBroadcasts < LONG_QUEUE &&
            !isDisplaced(node)
          ) {
            throw new ViolationError(
              "suspected-first",
              `${from.name} declares ${node} dead at incarnation ${incarnation}, but it was suspected only up to ${max}`,
            );
          }
          suspect(node, incarnation);
        }
      }
    },
    written(written) {
      const message = tap.message(written);
      if (message.type !== "pushPull") return;
      for (const { name, state, incarnation } of message.nodes) {
        if (state !== 0) suspect(name, incarnation);
      }
    },
  };
}
