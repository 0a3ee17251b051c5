import type { Watcher } from "../observation.ts";
import { ViolationError } from "../violation.ts";

/** After each change, the last notification to an observer contains the current view. */
export function observerLatest(): Watcher {
  return {
    viewed(proc, { peers }) {
      if (proc.observed === peers && proc.peers === peers) return;
      throw new ViolationError(
        "observer-latest",
        `an observer of ${proc.name} last received ${
          proc.observed?.length ?? 0
        } peers, but the view has ${peers.length}`,
      );
    },
  };
}
