import type { Engine } from "../../coordination/engine.ts";
import { pause } from "../../kit/scheduling/clock_waits.ts";

/** Other members' writes wait for this one's acknowledgements, so a loop of reads holds the event loop only briefly. */
const SLICE_MS = 1;
/**
 * Fewer reads in a turn belong to handlers, and have the slice of all user code. Making a request
 * wait for the next turn costs more than its reads.
 */
const MIN_LOOP_READS = 256;
/** Virtual time stands still during reads, so that a loop that polls a key would never end. */
const MAX_READS_PER_INSTANT = 256;

type Context = Pick<Engine, "clock" | "defer" | "pacer">;

/** Keeps awaited local reads, which are only microtasks, from starving the event loop. */
export class ReadPacer {
  readonly #context: Context;
  /** Resolves in the next turn. */
  #nextTurn: Promise<void> | undefined;
  /** Of this turn. */
  #firstReadMs = 0;
  #reads = 0;
  #instantMs = NaN;
  #readsAtInstant = 0;
  #pause: Promise<void> | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Counts a read. Returns a promise if its result must wait for that. */
  admit(nowMs: number): Promise<void> | undefined {
    const context = this.#context;
    if (nowMs !== this.#instantMs) {
      this.#instantMs = nowMs;
      this.#readsAtInstant = 0;
      this.#pause = undefined;
    } else if (++this.#readsAtInstant >= MAX_READS_PER_INSTANT) {
      return this.#pause ??= pause(context.clock, SLICE_MS);
    }
    if (this.#nextTurn === undefined) {
      this.#firstReadMs = nowMs;
      this.#reads = 0;
      this.#nextTurn = new Promise((resolve) =>
        context.defer(() => resolve(this.#nextTurn = undefined))
      );
    }
    const hasTime = context.pacer.hasTimeAt(nowMs) && ++this.#reads < MIN_LOOP_READS;
    return hasTime || nowMs - this.#firstReadMs < SLICE_MS ? undefined : this.#nextTurn;
  }
}
