import type { Environment } from "../../coordination/strategy.ts";
import { pause } from "../../kit/scheduling/clock_waits.ts";

/** Other members' writes wait for this one's acknowledgements, so reads hold the event loop only briefly. */
const SLICE_MS = 1;
/** Virtual time stands still during reads, so that a loop that polls a key would never end. */
const MAX_READS_PER_INSTANT = 256;

/** Keeps a loop of awaited local reads, which are only microtasks, from starving the event loop. */
export class ReadPacer {
  readonly #environment: Pick<Environment, "clock" | "defer">;
  /** When the last probe was deferred. */
  #sinceMs = -Infinity;
  /** Resolves in the next turn. */
  #probe: Promise<void> | undefined;
  #instantMs = NaN;
  #readsAtInstant = 0;
  #pause: Promise<void> | undefined;

  constructor(environment: Pick<Environment, "clock" | "defer">) {
    this.#environment = environment;
  }

  /** Counts a read. Returns a promise if its result must wait for that. */
  admit(nowMs: number): Promise<void> | undefined {
    if (nowMs !== this.#instantMs) {
      this.#instantMs = nowMs;
      this.#readsAtInstant = 0;
      this.#pause = undefined;
    } else if (++this.#readsAtInstant >= MAX_READS_PER_INSTANT) {
      return this.#pause ??= pause(this.#environment.clock, SLICE_MS);
    }
    if (nowMs - this.#sinceMs < SLICE_MS) return undefined;
    if (this.#probe !== undefined) return this.#probe;
    this.#sinceMs = nowMs;
    this.#probe = new Promise((resolve) =>
      this.#environment.defer(() => resolve(this.#probe = undefined))
    );
    return undefined;
  }
}
