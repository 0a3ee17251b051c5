import type { Clock } from "../kit/clock.ts";
import { ClusterError } from "../coordination/errors.ts";
import type { Operation, Result } from "./core/operation.ts";

/** What a {@link StoreRequest} needs of its member. */
export interface RequestOptions {
  readonly clock: Clock;
  readonly wallMs: () => number;
  readonly leaseMs: number;
  /** Asks whoever leads a partition now, once. */
  readonly ask: (partition: number, operation: Operation) => Result | Promise<Result>;
}

/** A result after which nothing is asked again. */
export type Answered = Extract<Result, { readonly type: "value" | "done" | "written" }>;

/** So long it is tried before a call fails. */
const PATIENCE_MS = 30_000;
/** Leaders remember a write for five minutes: one that is older than this is not sent again. */
const MOST_AGE_MS = 60_000;
const MOST_PAUSE_MS = 250;

/** One call to a store. */
export class StoreRequest {
  readonly #options: RequestOptions;
  readonly number: number;
  readonly partition: number;
  readonly #signal: AbortSignal | undefined;
  readonly #sinceMs: number;
  readonly #sinceWallMs: number;
  #operation: Operation | undefined;
  #resolve: ((answer: Answered) => void) | undefined;
  #reject: ((error: unknown) => void) | undefined;
  #failure: { readonly error: unknown } | undefined;
  #tries = 0;
  /** Writes that were sent, and not turned away for certain. */
  #heard = 0;
  #refusal: Result["type"] = "elsewhere";
  #againMs = Infinity;

  constructor(options: RequestOptions, number: number, partition: number, signal?: AbortSignal) {
    this.#options = options;
    this.number = number;
    this.partition = partition;
    this.#signal = signal;
    this.#sinceMs = options.clock.now();
    this.#sinceWallMs = options.wallMs();
    signal?.addEventListener("abort", this);
  }

  /** @throws {ClusterError} When nobody carried it out in time. What the signal aborts with. */
  ask(operation: Operation): Promise<Answered> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) return reject(this.#failure.error);
      this.#operation = operation;
      this.#resolve = resolve;
      this.#reject = reject;
      this.again();
    });
  }

  /** Waits for its turn. @throws As {@link StoreRequest.ask} does. */
  queue(before: Promise<unknown>): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      void before.then(resolve);
    });
  }

  /** Asks once more, now. */
  again(): void {
    const operation = this.#operation;
    if (operation === undefined) return;
    if (this.#heard > 0 && this.#ageMs > MOST_AGE_MS) return this.fail(this.#error());
    const attempt = ++this.#tries;
    this.#againMs = Infinity;
    if (operation.type === "write") this.#heard++;
    const result = this.#options.ask(this.partition, operation);
    if (!(result instanceof Promise)) return this.#answered(operation, attempt, result);
    result.then((one) => this.#answered(operation, attempt, one), (error) => {
      const heard = error?.refused !== true;
      this.#answered(operation, attempt, { type: "elsewhere", ...(heard && { heard }) });
    });
  }

  /** Gives up, or asks again, if it is time. */
  look(nowMs: number): void {
    // A leader whose disk fails hands on within a lease, if anybody can take over.
    const patienceMs = this.#refusal === "diskFailed" ? this.#options.leaseMs : PATIENCE_MS;
    if (nowMs - this.#sinceMs >= patienceMs) this.fail(this.#error());
    else if (nowMs >= this.#againMs) this.again();
  }

  fail(error: unknown): void {
    this.#failure ??= { error };
    this.#operation = undefined;
    this.#reject?.(error);
  }

  /** The signal has aborted. */
  handleEvent(): void {
    this.fail(this.#signal!.reason);
  }

  end(): void {
    this.#signal?.removeEventListener("abort", this);
  }

  /** The monotonic clock stands still while a machine sleeps. */
  get #ageMs(): number {
    const { clock, wallMs } = this.#options;
    return Math.max(clock.now() - this.#sinceMs, wallMs() - this.#sinceWallMs);
  }

  #answered(operation: Operation, attempt: number, result: Result): void {
    const mayHappen = result.type === "elsewhere" && result.heard === true;
    const isDone = result.type === "written" || result.type === "done";
    if (operation.type === "write" && !mayHappen && !isDone) this.#heard--;
    if (operation !== this.#operation || (attempt !== this.#tries && !isDone)) return;
    if (isDone || result.type === "value") {
      this.#operation = undefined;
      return this.#resolve!(result);
    }
    this.#refusal = result.type;
    if (result.type === "overloaded") return this.fail(this.#error());
    const nowMs = this.#options.clock.now();
    this.#againMs = nowMs + Math.min(MOST_PAUSE_MS, (nowMs - this.#sinceMs) / 4);
  }

  #error(): ClusterError {
    const { partition } = this;
    const reason = this.#refusal === "elsewhere" ? "noMajority" : this.#refusal;
    const message = reason === "overloaded"
      ? `Cannot write as partition ${partition} has too much to confirm: write more slowly`
      : reason === "diskFailed"
      ? `Cannot write as the disk of the leader of partition ${partition} takes no writes: make room on it`
      : `Nobody confirmed a request to partition ${partition} for ${PATIENCE_MS / 1_000} s`;
    return new ClusterError(reason, message, { outcome: this.#heard > 0 ? "unknown" : "not-done" });
  }
}
