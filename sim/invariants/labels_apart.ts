import type { Watcher } from "../observation.ts";
import { gained } from "../view_change.ts";
import { ViolationError } from "../violation.ts";

/** No view contains a node from another cluster. */
export function labelsApart(): Watcher {
  const clusters = new Map<string, Set<string>>();
  return {
    started({ name, clusterName }) {
      const names = clusters.get(clusterName) ?? new Set();
      clusters.set(clusterName, names.add(name));
    },
    viewed(viewer, change) {
      const own = clusters.get(viewer.clusterName);
      // Existing peers have already been checked.
      for (const { name } of gained(change)) {
        if (own?.has(name)) continue;
        throw new ViolationError(
          "labels-apart",
          `${viewer.name} of ${viewer.clusterName} lists ${name} from another cluster`,
        );
      }
    },
  };
}
