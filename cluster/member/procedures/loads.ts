import type { MemberContext } from "../../coordination/member_context.ts";
import { Queue } from "../../../kit/pure/queue.ts";
import type { ComponentKey } from "../../coordination/components.ts";
import { pauseAtMost } from "../../../kit/scheduling/clock_waits.ts";

const LOADS: ComponentKey<Loads> = { name: "loads" };

/** Entries that a member reads or indexes in one turn of the event loop, over all its partitions. */
const ENTRIES_PER_TURN = 4_096;
/** A load lets the others go first after this many entries. */
const ENTRIES_PER_SHARE = 1_024;
const FAILED_LOAD_PAUSE_MS = 5_000;

interface Load {
  readonly slices: Iterator<number>;
  readonly isWanted: () => boolean;
  /** The entries since it last went to the end of the queue. */
  spent: number;
  resolve(value: unknown): void;
  readonly reject: (error: unknown) => void;
}

/** The member's one instance, which procedures, alarms and objects share. */
export function loadsOf(context: Pick<MemberContext, "components" | "defer">): Loads {
  return context.components.get(LOADS, () => new Loads(context.defer));
}

/** Options of {@link startLoad}. */
export interface StartLoadOptions {
  /** The subject in the log and in health, such as `loading tasks`. */
  readonly what: string;
  readonly load: () => Promise<void>;
  readonly isWanted: () => boolean;
  /** Ends the pause before a retry. By then the load must be unwanted. */
  readonly signal: AbortSignal;
}

/** Repeats a load until it succeeds. Failing the member would not help, as its successor would read the same records. */
export function startLoad(
  context: Pick<MemberContext, "clock" | "tolerate" | "fail">,
  options: StartLoadOptions,
): void {
  const { what, load, isWanted, signal } = options;
  load().catch(async (error) => {
    if (!isWanted()) return;
    context.tolerate(what, error);
    await pauseAtMost(context.clock, FAILED_LOAD_PAUSE_MS, signal);
    if (isWanted()) startLoad(context, options);
  }).catch(context.fail);
}

/**
 * Runs the loads of a member's partitions within one budget for each turn. A failover starts many at
 * once. Together they could block the member past its lease, which would start them again elsewhere.
 * They are served round-robin, so that a small load does not wait for the end of a large one.
 */
export class Loads {
  readonly #defer: (act: () => void) => void;
  readonly #waiting = new Queue<Load>();
  #spent = 0;
  #isTurnDue = false;

  constructor(defer: (act: () => void) => void) {
    this.#defer = defer;
  }

  /**
   * Resolves to what the load returns, or to `undefined` once it is no longer wanted.
   *
   * @param slices Yields the number of entries in each slice.
   */
  run<T>(slices: Iterator<number, T>, isWanted: () => boolean): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ slices, isWanted, spent: 0, resolve, reject });
      this.#advance();
    });
  }

  #advance(): void {
    while (this.#waiting.size > 0 && this.#spent < ENTRIES_PER_TURN) {
      const load = this.#waiting.at(0)!;
      try {
        const slice = load.isWanted() ? load.slices.next() : undefined;
        if (slice === undefined || slice.done) this.#waiting.shift().resolve(slice?.value);
        else this.#charge(load, slice.value);
      } catch (error) {
        this.#waiting.shift().reject(error);
      }
    }
    if (this.#spent === 0 || this.#isTurnDue) return;
    this.#isTurnDue = true;
    this.#defer(() => {
      this.#isTurnDue = false;
      this.#spent = 0;
      this.#advance();
    });
  }

  #charge(first: Load, entries: number): void {
    this.#spent += entries;
    first.spent += entries;
    if (first.spent < ENTRIES_PER_SHARE) return;
    first.spent = 0;
    this.#waiting.push(this.#waiting.shift());
  }
}
