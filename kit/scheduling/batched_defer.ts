import { detached } from "../context.ts";
import { runStep } from "../faults.ts";

/** Enough for a write to be appended, batched and sent. A longer chain lets timers and I/O run. */
const MAX_ROUNDS = 4;

/**
 * Runs deferred actions together in a later turn of the event loop, outside any request's context.
 * What they defer runs in the same turn, so that a batch is sent without waiting for another.
 */
export function batchedDefer(
  defer: (act: () => void) => void,
  onError: (error: unknown) => void,
): (act: () => void) => void {
  let acts: (() => void)[] = [];
  let isScheduled = false;
  const runRounds = () => {
    for (let round = 0; round < MAX_ROUNDS && acts.length > 0; round++) {
      const due = acts;
      acts = [];
      for (const act of due) runStep(act, onError);
    }
    isScheduled = acts.length > 0;
    if (isScheduled) defer(run);
  };
  const run = () => detached(runRounds);
  return (act) => {
    acts.push(act);
    if (!isScheduled) defer(run);
    isScheduled = true;
  };
}
