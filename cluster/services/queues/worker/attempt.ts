import { blankOf } from "../../../../kit/pure/blank.ts";
import type { Claimed, Report } from "../core/commands.ts";
import type { Permit } from "../core/isolation.ts";
import { encodeFailure } from "../caller/failures.ts";
import { LazyAbort } from "../../../../kit/lazy_abort.ts";
import type { Logger } from "../../../../kit/logger.ts";
import { DECLINED, type TaskRunner } from "./task_runner.ts";
import { isUnrecoverable, UnrecoverableError } from "./unrecoverable_error.ts";

/** One run of a task in this process, from its claim to its report. */
export class Attempt {
  static readonly blank: object = /* @__PURE__ */ blankOf(this, 0, []);
  readonly partition: number;
  readonly name: string;
  readonly number: number;
  readonly token: number;
  readonly #keepsResult: boolean;
  readonly #data: string;
  /** The monotonic time of its start. It is unset while the attempt waits for the pacer. */
  startedMs: number | undefined;
  /** The permit under which it runs, if the task is a suspect. */
  permit: Permit | undefined;
  cancelTimeout: (() => void) | undefined;
  readonly #abort: LazyAbort;

  constructor(partition: number, claimed: Claimed[0][number], data: string, logger: Logger) {
    this.#data = data;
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

  /** Runs the handler, and resolves to the report of its success. */
  async run(runner: TaskRunner, startByMs: number, onStart?: () => void): Promise<Report> {
    const { name, number, token } = this;
    const result = await runner(
      name,
      number,
      token,
      this.#data,
      this.#keepsResult,
      startByMs,
      this.#abort,
      onStart,
    );
    if (result === DECLINED) return [name, token, "released"];
    // A handler that stops early for its signal may return normally, although its work is not done.
    if (this.abortReason !== undefined) throw this.abortReason;
    return this.done(result);
  }

  /** Returns the report of a success, with the encoded result if the queue keeps results. */
  done(result: string | undefined): Report {
    const { name, token } = this;
    return this.#keepsResult ? [name, token, "done", result!] : [name, token, "done"];
  }

  /** Returns the report of a failure. It never throws, whatever the handler threw. */
  failed(thrown: unknown): Report {
    const failure = encodeFailure(thrown);
    if (!isUnrecoverable(thrown)) return [this.name, this.token, "failed", ...failure];
    // A final report needs details.
    const [error, details = encodeFailure(new UnrecoverableError(error))[1]!] = failure;
    return [this.name, this.token, "failed", error, details, true];
  }

  /** Asks the handler to stop. */
  abort(reason: Error): void {
    this.#abort.abort(reason);
  }
}
