import type { Claimed, Report } from "../../jobs/queue/core/commands.ts";
import type { Turn } from "../../jobs/queue/core/isolation.ts";
import { parseTaskName } from "../../jobs/queue/core/records.ts";
import { encodeResult } from "../../jobs/queue/data.ts";
import { encodeFailure } from "../../jobs/queue/failures.ts";
import { LazyAbort } from "../../kit/lazy_abort.ts";
import type { Logger } from "../../kit/logger.ts";
import { decodeMutable } from "../../store/values.ts";
import type { Task } from "./types.ts";

/** One run of a task on this member. */
export class Attempt {
  readonly partition: number;
  readonly name: string;
  readonly number: number;
  readonly token: number;
  readonly #keepsResult: boolean;
  startedMs: number = 0;
  /** Set for a suspect. */
  turn: Turn | undefined;
  cancelTimeout: (() => void) | undefined;
  readonly #abort: LazyAbort;

  constructor(partition: number, claimed: Claimed[0][number], logger: Logger) {
    this.partition = partition;
    this.name = claimed[0];
    this.number = claimed[1];
    this.token = claimed[2];
    this.#keepsResult = claimed.length > 3;
    this.#abort = new LazyAbort((error) =>
      logger.error("an abort listener of a task failed", { error })
    );
  }

  get abortReason(): Error | undefined {
    return this.#abort.reason;
  }

  /** What the handler receives. @throws When the data cannot be decoded. */
  task(data: string): Task<unknown> {
    const { id, key } = parseTaskName(this.name);
    const abort = this.#abort;
    return Object.freeze({
      id,
      key,
      data: decodeMutable(data),
      attempt: this.number,
      token: this.token,
      get signal() {
        return abort.signal;
      },
    });
  }

  /** The report of a success. Never throws. */
  done(returned: unknown): Report {
    const { name, token } = this;
    return this.#keepsResult
      ? [name, token, "done", encodeResult(returned)]
      : [name, token, "done"];
  }

  /** The report of a failure. Never throws. */
  failed(thrown: unknown): Report {
    return [this.name, this.token, "failed", ...encodeFailure(thrown)];
  }

  /** Asks the handler to stop. */
  abort(reason: Error): void {
    this.#abort.abort(reason);
  }
}
