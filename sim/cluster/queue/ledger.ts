/**
 * Records each task's history in a simulated queue, and checks the guarantees at each attempt.
 *
 * @module
 */
import type { Task } from "../../../cluster/services/messaging.ts";
import type { Process } from "../process.ts";
import type { ClusterWorld } from "../world.ts";

/** A resumed process needs this long to notice that its lease has expired. */
const RESUME_MS = 120;

/** The attempts of a task whose handler always fails. */
export const DOOMED_ATTEMPTS = 2;

/** One run of a handler. */
export interface Run extends Pick<Task<unknown>, "attempt" | "token" | "signal"> {
  readonly process: Process;
  readonly session: number;
  /** Whether it has timed out, or its worker or member was closed without waiting for it. */
  readonly isGivenUp: () => boolean;
  outcome: "running" | "done" | "failed" | "interrupted";
}

/** One call of `add`. */
export interface Entry {
  readonly id: string;
  readonly key: string | undefined;
  readonly partition: number;
  /** Whether the handler always fails. */
  readonly isDoomed: boolean;
  /** The tasks of its key that were acknowledged before this call, or called before it in one burst. */
  readonly predecessors: readonly Entry[];
  readonly runs: Run[];
  add: "unknown" | "acknowledged" | "refused";
  removal: "none" | "unknown" | "done";
  /** Whether `retry` may have moved the task behind later tasks of its key. */
  isRetried: boolean;
  /** A later task of its key that has started. */
  overtakenBy: Entry | undefined;
  /** Nothing is guaranteed for a task whose partition has lost all replicas. */
  isLost: boolean;
}

/** The history of all tasks in a run. */
export class Ledger {
  readonly entries: Map<string, Entry> = new Map();
  readonly #world: ClusterWorld;
  /** The latest run of each key, and of each task without one. */
  readonly #latest = new Map<string, Run>();

  constructor(world: ClusterWorld) {
    this.#world = world;
  }

  /** Records the start of a run. @returns A violation. */
  start(entry: Entry, run: Run): string | undefined {
    const { id, key, runs } = entry;
    const [own, previous] = [runs.at(-1), this.#latest.get(key ?? id)];
    runs.push(run);
    this.#latest.set(key ?? id, run);
    if (entry.add === "refused") return `${id} runs, although its add was refused`;
    if (entry.isLost) return undefined;
    if (entry.removal === "done" && own === undefined) return `${id} runs after it was removed`;
    if (previous !== undefined && this.#isActive(previous)) {
      return `${run.process.name} runs ${id} while ${previous.process.name} has its claim or key`;
    }
    if (run.token <= (previous?.token ?? 0)) return `the token of ${key ?? id} did not increase`;
    if (own?.outcome === "done" && holdsLease(own)) return `${id} runs again after it succeeded`;
    if (own?.outcome === "failed" && run.attempt <= own.attempt && !entry.isRetried) {
      if (!mayRepeatLastAttempt(entry, own, run)) {
        return `a failed attempt of ${id} was not counted`;
      }
    }
    if (entry.isRetried) return undefined;
    for (const earlier of entry.predecessors) earlier.overtakenBy ??= entry;
    return entry.overtakenBy && entry.add === "acknowledged"
      ? `${id} runs after ${entry.overtakenBy.id}, which was added later`
      : undefined;
  }

  /** Only a timeout or a shutdown gives up a claim while the handler runs and its lease holds. */
  #isActive(run: Run): boolean {
    const { process: { sim, pausedUntilMs }, signal, outcome } = run;
    if (outcome !== "running" || sim.dead) return false;
    if (this.#world.time.nowMs < pausedUntilMs + RESUME_MS && !holdsLease(run)) return false;
    return !signal.aborted || (holdsLease(run) && !run.isGivenUp());
  }
}

/** A failure whose report is lost with its session is a crash to the leader, which returns a last attempt once. */
function mayRepeatLastAttempt({ isDoomed, runs }: Entry, failed: Run, next: Run): boolean {
  return isDoomed && next.attempt === DOOMED_ATTEMPTS && !holdsLease(failed) &&
    runs.filter(({ attempt, outcome }) => attempt === next.attempt && outcome === "failed")
      .length === 1;
}

function holdsLease({ process: { sim, strategy, closing }, session }: Run): boolean {
  return !sim.dead && !closing && strategy!.holdsLease && strategy!.session === session;
}
