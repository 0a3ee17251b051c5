import type { Caller } from "../../../coordination/engine.ts";

const MAX_BATCH = 64;
const MAX_BATCH_MS = 250;

/**
 * Generates the ids of tasks, as `prefix-batch.number` with a random prefix for each member or
 * client. Ids that follow each other closely have the same batch, which `placementOf` puts into one
 * partition. Their tasks can then share appends, claim requests and reports.
 */
export class TaskIds {
  readonly #context: Caller;
  readonly #prefix: string;
  #batch = 0;
  #endMs = -Infinity;
  #size = 0;

  constructor(context: Caller) {
    this.#context = context;
    this.#prefix = Math.floor(context.random() * 2 ** 52).toString(36).padStart(11, "0");
  }

  next(): string {
    const nowMs = this.#context.clock.now();
    if (this.#size === MAX_BATCH || nowMs >= this.#endMs) {
      this.#batch++;
      this.#size = 0;
      this.#endMs = nowMs + MAX_BATCH_MS;
    }
    return `${this.#prefix}-${this.#batch}.${++this.#size}`;
  }
}
