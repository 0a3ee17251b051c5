import type { Claimed } from "../../jobs/queue/core/commands.ts";
import { parseTaskName } from "../../jobs/queue/core/records.ts";
import { detached } from "../../kit/context.ts";
import { guardedAbortController } from "../../kit/guard.ts";
import type { Logger } from "../../kit/logger.ts";
import { decodeValue } from "../../store/values.ts";
import type { Task } from "./types.ts";

/** One run of a task on this member. */
export class Attempt {
  readonly partition: number;
  readonly session: number;
  readonly name: string;
  readonly number: number;
  readonly token: number;
  startedMs: number = 0;
  abortReason: Error | undefined;
  cancelTimeout: (() => void) | undefined;
  readonly #logger: Logger;
  #abort: AbortController | undefined;

  constructor(partition: number, session: number, claimed: Claimed[0][number], logger: Logger) {
    this.partition = partition;
    this.session = session;
    this.name = claimed[0];
    this.number = claimed[1];
    this.token = claimed[2];
    this.#logger = logger;
  }

  /** What the handler receives. @throws When the data cannot be decoded. */
  task(data: string): Task<unknown> {
    const { id, key } = parseTaskName(this.name);
    const getSignal = () => this.#signal;
    return Object.freeze({
      id,
      key,
      data: decodeValue(data),
      attempt: this.number,
      token: this.token,
      get signal() {
        return getSignal();
      },
    });
  }

  /** Asks the handler to stop. */
  abort(reason: Error): void {
    this.abortReason ??= reason;
    if (this.#abort !== undefined) detached(() => this.#abort!.abort(reason));
  }

  /** Created on first use, as it costs more than the rest of a short task. */
  get #signal(): AbortSignal {
    if (this.#abort === undefined) {
      this.#abort = guardedAbortController((error) =>
        this.#logger.error("an abort listener of a task failed", { error })
      );
      if (this.abortReason !== undefined) this.#abort.abort(this.abortReason);
    }
    return this.#abort.signal;
  }
}
