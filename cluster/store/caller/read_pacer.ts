import type { Engine } from "../../coordination/engine.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";

/** Other members' writes wait for this one's acknowledgements, so a loop of reads holds the event loop only briefly. */
const SLICE_MS = 0.25;
/**
 * Reads at this rate come from a loop or from cheap handlers, which cost less in batches. Costlier
 * handlers cost more if they wait, so they have the slice of all user code.
 */
const MIN_BATCHED_READS_PER_MS = 10;
/** The few requests of a quiet turn never wait. */
const MIN_BATCHED_READS = 8;
/** Virtual time stands still during reads, so that a loop that polls a key would never end. */
const MAX_READS_PER_INSTANT = 256;
const INSTANT_PAUSE_MS = 1;

type Context = Pick<Engine, "clock" | "defer" | "pacer">;

/** Keeps awaited local reads, which are only microtasks, from starving the event loop. */
export class ReadPacer {
  readonly #context: Context;
  /** Resolves in the next turn. */
  #nextTurn: Promise<void> | undefined;
  /** Of this turn. */
  #firstReadMs = 0;
  #reads = 0;
  /** Once a read waits, the later ones of its turn do. */
  #isTurnOver = false;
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
      return this.#pause ??= pause(context.clock, INSTANT_PAUSE_MS);
    }
    if (this.#nextTurn === undefined) {
      this.#firstReadMs = nowMs;
      this.#reads = 0;
      this.#isTurnOver = false;
      this.#nextTurn = new Promise((resolve) =>
        context.defer(() => resolve(this.#nextTurn = undefined))
      );
    }
    const elapsedMs = nowMs - this.#firstReadMs;
    const isFrequent =
      ++this.#reads >= Math.max(MIN_BATCHED_READS, MIN_BATCHED_READS_PER_MS * elapsedMs);
    const hasTime = context.pacer.hasTimeAt(nowMs);
    this.#isTurnOver ||= elapsedMs >= SLICE_MS && (isFrequent || !hasTime);
    return this.#isTurnOver ? this.#nextTurn : undefined;
  }
}
