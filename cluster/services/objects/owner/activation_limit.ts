import { processLimitBytes, type ProcessMemory } from "../../../store/memory/default_budget.ts";
import { MIB, MIN_OBJECTS_BEFORE_REFUSAL } from "../limits.ts";

/** The library's part of an activation, and a little state of the application. */
const ACTIVATION_BYTES = 2_048;
const MEMORY_SHARE = 1 / 8;
/** This many activations are kept whatever else fills the memory. */
const MIN_LIMIT = 256;
/** Memory is full above this share of the heap limit, or of the container less the runtime itself. */
const FULL_SHARE_OF_HEAP = 0.75, FULL_SHARE_OF_CONTAINER = 0.85;
const RUNTIME_BYTES = 64 * MIB;
/** The limit recovers below this share of full memory. */
const RECOVERY_SHARE = 0.8;
const STEP_FACTOR = 0.75;
/** Evicted objects leave the heap only with a garbage collection. */
const STEP_INTERVAL_MS = 1_000;
const ACTIVATIONS_PER_SAMPLE = 64;

/**
 * The number of activations that a member keeps. It starts from the process's memory, and falls
 * while that is nearly full, since the size of the application's objects is unknown.
 */
export class ActivationLimit {
  readonly #memory: () => ProcessMemory;
  readonly #lowered: (limit: number) => void;
  #limit = Infinity;
  #steppedMs = -Infinity;
  #activations = 0;

  /** @param memory Not called while there are few activations, since it loads `node:v8`. */
  constructor(memory: () => ProcessMemory, lowered: (limit: number) => void) {
    this.#memory = memory;
    this.#lowered = lowered;
  }

  /** The number of activations above the limit. */
  excessOf(count: number): number {
    return count <= MIN_LIMIT ? 0 : Math.max(0, count - Math.min(this.#limit, this.#capacity));
  }

  /** Whether one more may start although none is idle. */
  admitsBusy(count: number): boolean {
    return count < MIN_OBJECTS_BEFORE_REFUSAL || this.excessOf(count + 1) === 0;
  }

  /** Call before each activation, so that a burst cannot fill the memory between two ticks. */
  activating(count: number, nowMs: number): void {
    if (++this.#activations % ACTIVATIONS_PER_SAMPLE === 0) this.sample(count, nowMs);
  }

  /** Adjusts the limit to the memory in use. */
  sample(count: number, nowMs: number): void {
    if (count < MIN_LIMIT && this.#limit === Infinity) return;
    if (nowMs - this.#steppedMs < STEP_INTERVAL_MS && count >= this.#limit) return;
    const usedShare = this.#usedShare;
    if (nowMs - this.#steppedMs < STEP_INTERVAL_MS) {
      if (usedShare > 1) this.#limit = Math.max(MIN_LIMIT, count);
    } else if (usedShare > 1) {
      const before = Math.min(count, this.#limit);
      this.#steppedMs = nowMs;
      this.#limit = Math.max(MIN_LIMIT, Math.floor(before * STEP_FACTOR));
      if (this.#limit < before) this.#lowered(this.#limit);
    } else if (usedShare < RECOVERY_SHARE && this.#limit < Infinity) {
      const raised = Math.ceil(this.#limit / STEP_FACTOR);
      this.#steppedMs = nowMs;
      this.#limit = raised < this.#capacity ? raised : Infinity;
    }
  }

  get #usedShare(): number {
    const { heapLimitBytes, containerLimitBytes, usage } = this.#memory();
    const { heapBytes, totalBytes } = usage();
    return Math.max(
      heapBytes / (FULL_SHARE_OF_HEAP * heapLimitBytes),
      (totalBytes + RUNTIME_BYTES) / (FULL_SHARE_OF_CONTAINER * containerLimitBytes),
    );
  }

  get #capacity(): number {
    const bytes = MEMORY_SHARE * processLimitBytes(this.#memory());
    return Math.max(MIN_LIMIT, Math.floor(bytes / ACTIVATION_BYTES));
  }
}
