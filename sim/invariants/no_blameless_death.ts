import type { InvariantContext } from "../invariant.ts";
import type { ProcessInfo, Watcher } from "../observation.ts";
import { lost } from "../view_change.ts";
import { ViolationError } from "../violation.ts";

/** The longest injected pause. A stale update can wait this long at both sender and receiver. */
const MAX_PAUSE_MS = 30_000;

interface Sleep {
  readonly from: number;
  to: number;
}

/**
 * A running, reachable node with a unique name stays in every view, even if other nodes pause. A
 * removal is a violation only once every possible cause is older than the lifetime of an update.
 * Pauses that begin after that cannot preserve stale updates.
 */
export function noBlamelessDeath({ facts, bounds }: InvariantContext): Watcher {
  const sleeps: Sleep[] = [];
  const asleep = new Map<ProcessInfo, Sleep>();
  const wake = (proc: ProcessInfo): void => {
    const sleep = asleep.get(proc);
    if (sleep !== undefined) sleep.to = facts.now;
    asleep.delete(proc);
  };
  const anyPaused = (from: number, to: number): boolean =>
    sleeps.some((sleep) => sleep.from < to && sleep.to > from);
  const explained = (proc: ProcessInfo, nodes: number): boolean => {
    const since = Math.max(proc.startedAt, facts.excusedAt(proc.slot));
    // A stale update can exist only if the node was ever affected by a fault.
    const staleSuspicionMs = since > proc.startedAt ? bounds.staleSuspicionMs(nodes) : 0;
    const updateLifetimeUs = (bounds.faultWindowMs(nodes) + staleSuspicionMs) * 1000;
    if (since > facts.now - updateLifetimeUs) return true;
    return anyPaused(since, since + updateLifetimeUs) &&
      since > facts.now - updateLifetimeUs - 2 * MAX_PAUSE_MS * 1000;
  };
  return {
    slept(proc) {
      const sleep = { from: facts.now, to: Infinity };
      sleeps.push(sleep);
      asleep.set(proc, sleep);
    },
    woke: wake,
    ended: wake,
    viewed(viewer, change) {
      const { before } = change;
      for (const { name } of lost(change)) {
        const oldest = facts.now - (bounds.faultWindowMs(before.length) + 2 * MAX_PAUSE_MS) * 1000;
        const processes = facts.processesNamed(name).filter(({ clusterName, endedAt }) =>
          clusterName === viewer.clusterName && endedAt > oldest
        );
        const [proc] = processes;
        if (processes.length !== 1 || proc!.phase !== "running") continue;
        if (explained(proc!, before.length)) continue;
        throw new ViolationError(
          "no-blameless-death",
          `${viewer.name} removed ${name}, which has been healthy since ${
            Math.floor(Math.max(proc!.startedAt, facts.excusedAt(proc!.slot)) / 1000)
          } ms`,
        );
      }
    },
  };
}
