import type { Watcher } from "../observation.ts";
import { ViolationError } from "../violation.ts";

/** Bytes of one node in a push/pull: its record and its state, with a name of a few letters. */
const RECORD_BYTES = 300;

/** A node's state and message sizes grow with the number of node names, not of updates. */
export function bounded(): Watcher {
  const names = new Map<string, Set<string>>();
  const fail = (detail: string): never => {
    throw new ViolationError("bounded", detail);
  };
  return {
    started({ name, clusterName }) {
      names.set(clusterName, (names.get(clusterName) ?? new Set()).add(name));
    },
    stepped(proc) {
      const count = names.get(proc.clusterName)!.size;
      const { alive, suspect, dead, left, queuedBroadcasts } = proc.stats;
      const records = alive + suspect + dead + left;
      if (records > count) fail(`${proc.name} holds ${records} records of ${count} names`);
      // Allows for a membership update, a refutation and a state change.
      if (queuedBroadcasts > 2 * count + 1) {
        fail(`${proc.name} holds ${queuedBroadcasts} broadcasts about ${count} names`);
      }
    },
    written({ from, bytes }) {
      const max = RECORD_BYTES * (names.get(from.clusterName)!.size + 1);
      if (bytes.length > max) fail(`${from.name} sends ${bytes.length} bytes of state`);
    },
  };
}
