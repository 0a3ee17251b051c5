import type { InvariantContext } from "../invariant.ts";
import type { Life, Watcher } from "../observation.ts";
import { lost } from "../view_change.ts";
import { ViolationError } from "../violation.ts";

/** The longest injected pause. A stale update can wait this long at both sender and receiver. */
const LONGEST_SLEEP_MS = 30_000;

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
  const asleep = new Map<Life, Sleep>();
  const wake = (life: Life): void => {
    const sleep = asleep.get(life);
    if (sleep !== undefined) sleep.to = facts.now;
    asleep.delete(life);
  };
  const somebodySlept = (from: number, to: number): boolean =>
    sleeps.some((sleep) => sleep.from < to && sleep.to > from);
  const explained = (life: Life, nodes: number): boolean => {
    const since = Math.max(life.startedAt, facts.excusedAt(life.slot));
    // A stale update can exist only if the node was ever affected by a fault.
    const wrongMs = since > life.startedAt ? bounds.wrongMs(nodes) : 0;
    const newsUs = (bounds.blameMs(nodes) + wrongMs) * 1000;
    if (since > facts.now - newsUs) return true;
    return somebodySlept(since, since + newsUs) &&
      since > facts.now - newsUs - 2 * LONGEST_SLEEP_MS * 1000;
  };
  return {
    slept(life) {
      const sleep = { from: facts.now, to: Infinity };
      sleeps.push(sleep);
      asleep.set(life, sleep);
    },
    woke: wake,
    ended: wake,
    viewed(viewer, change) {
      const { before } = change;
      for (const { name } of lost(change)) {
        const oldest = facts.now - (bounds.blameMs(before.length) + 2 * LONGEST_SLEEP_MS) * 1000;
        const lives = facts.livesOf(name).filter(({ clusterName, endedAt }) =>
          clusterName === viewer.clusterName && endedAt > oldest
        );
        const [life] = lives;
        if (lives.length !== 1 || life!.phase !== "running") continue;
        if (explained(life!, before.length)) continue;
        throw new ViolationError(
          "no-blameless-death",
          `${viewer.name} removed ${name}, which has been healthy since ${
            Math.floor(Math.max(life!.startedAt, facts.excusedAt(life!.slot)) / 1000)
          } ms`,
        );
      }
    },
  };
}
