import type { Engine } from "../../../coordination/engine.ts";

const MAX_BATCH = 64;

/**
 * Generates the ids of a member's tasks, as `member-batch.number`. Those of one turn of the event
 * loop are a batch, and `placementOf` gives it one partition: they share an append, a claim and a report.
 */
export class TaskIds {
  readonly #context: Engine;
  readonly #prefix: string;
  #batch = 1;
  #size = 0;

  constructor(context: Engine) {
    this.#context = context;
    this.#prefix = Math.floor(context.random() * 2 ** 52).toString(36).padStart(11, "0");
  }

  next(): string {
    if (this.#size === MAX_BATCH) this.#endBatch();
    if (++this.#size === 1) this.#context.defer(this.#endBatch);
    return `${this.#prefix}-${this.#batch}.${this.#size}`;
  }

  readonly #endBatch = (): void => {
    if (this.#size > 0) this.#batch++;
    this.#size = 0;
  };
}
