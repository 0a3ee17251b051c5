import { type Channels, Connection } from "../../../cluster/services/bullmq/api/connection.ts";
import type { Attempt } from "../../../cluster/services/bullmq/core/attempts.ts";
import type { Claim, Claimed } from "../../../cluster/services/bullmq/core/claims.ts";
import { FAILURE } from "../../../cluster/services/bullmq/core/failures.ts";
import { decodeBody, type JobState } from "../../../cluster/services/bullmq/core/records.ts";
import type { Retention } from "../../../cluster/services/bullmq/core/options.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { ClusterWorld } from "../world.ts";
import { dataOf, jobOf } from "./holders.ts";

/** Longer than any run, so that nothing but a fault of the backend repeats a job. */
const LOCK_MS = 3_600_000;
const POLL_MS = 500;

/** The options of a job that its worker reads. */
export interface JobOptions {
  readonly attempts?: number;
  readonly backoff?: number;
  readonly removeOnComplete?: boolean;
}

/** How an attempt ends, after it has logged a row or reported its progress. */
export type Outcome =
  & { readonly log?: string; readonly progress?: string }
  & ({ readonly result: string } | { readonly error: string });

export type Handler = (id: string) => Outcome | Promise<Outcome>;

/** Options of {@link JobQueue.work}. */
export interface WorkOptions {
  readonly concurrency: number;
  /** The worker's `removeOnComplete`. */
  readonly completed?: Retention;
}

/**
 * A queue of BullMQ, used by a process that outlives all faults. It sends the commands of `Queue` and
 * `Worker`, and checks that each job keeps its data and succeeds once.
 */
export class JobQueue {
  readonly name: string;
  /** The data of each job that may have been added. */
  readonly data: Map<string, string> = new Map();
  /** The acknowledged jobs that have not succeeded. */
  readonly pending: Set<string> = new Set();
  /** The result of each job that has succeeded. */
  readonly results: Map<string, string> = new Map();
  readonly producer: Connection;
  /** Nothing is guaranteed after the loss of its partition. */
  isLost: boolean = false;
  /** Added to the clock of its workers, as if they started later. */
  laterMs: number = 0;
  lastAttemptMs: number = 0;
  readonly #world: ClusterWorld;
  readonly #channels: Channels;

  constructor(world: ClusterWorld, channels: Channels, name: string) {
    this.#world = world;
    this.#channels = channels;
    this.name = `bull:${name}`;
    this.producer = new Connection(channels, true, () => {});
  }

  get nowMs(): number {
    return Math.floor(this.#channels.link().wallMs()) + this.laterMs;
  }

  /** @returns Whether there was room. */
  async add(text: string, opts: JobOptions): Promise<boolean> {
    const id = `job${this.data.size}`;
    this.data.set(id, text);
    const job = jobOf(id, text, this.nowMs, opts);
    const [result] = await this.producer.call(this.name, "addJobs", [job]);
    this.#expect(result === id || result === FAILURE.full, id, `was refused with ${result}`);
    if (result === id && !this.results.has(id)) this.pending.add(id);
    return result === id;
  }

  async count(...states: JobState[]): Promise<number> {
    const counts = await this.producer.call(this.name, "counts", states, null);
    return counts.reduce((sum, count) => sum + count);
  }

  /** As `Queue.retryJobs()` or `promoteJobs()`. */
  async enqueueAll(state: "failed" | "delayed"): Promise<void> {
    const maxScore = state === "failed" ? this.nowMs : Number.MAX_SAFE_INTEGER;
    while (await this.producer.call(this.name, "enqueueAll", state, maxScore));
  }

  /** As `Queue.obliterate()`. */
  async obliterate(): Promise<void> {
    await this.producer.call(this.name, "setPaused", true);
    while (await this.producer.call(this.name, "obliterate", true) === "more");
    this.pending.clear();
  }

  /** Checks that each job that has not succeeded is stored with its data. No worker may run. */
  async checkData(): Promise<void> {
    await Promise.all([...this.pending].map(async (id) => {
      const job = await this.producer.call(this.name, "job", id, true);
      this.#world.count("operations");
      if (!this.isLost) this.#world.count("checked");
      this.#expect(job !== null && dataOf(job.body!) === this.data.get(id), id, "lost its data");
    }));
  }

  /** Acts as a `QueueEvents` that keeps up, from the first event on. @returns The ids of `count` completed jobs. */
  async completions(count: number, timeoutMs: number): Promise<string[]> {
    const connection = new Connection(this.#channels, true, () => {});
    const { time } = this.#world, untilMs = time.nowMs + timeoutMs;
    const ids: string[] = [];
    for (let after = "0-0"; ids.length < count && time.nowMs < untilMs;) {
      const events = await connection.wait(this.name, after, POLL_MS);
      if (!Array.isArray(events)) continue;
      for (const [, [, event, , id]] of events) if (event === "completed") ids.push(id!);
      after = events.at(-1)![0];
    }
    return ids;
  }

  /** Starts a worker. @returns A function that closes it, after its running jobs. */
  work(handler: Handler, { concurrency, completed = {} }: WorkOptions): () => Promise<void> {
    const { clock, uniqueName } = this.#channels.link();
    let isOpen = true;
    const claimOf = () =>
      isOpen && !this.isLost
        ? {
          token: uniqueName(),
          nowMs: this.nowMs,
          lockMs: LOCK_MS,
          retention: { completed, failed: {} },
        }
        : null;
    const loop = async () => {
      const connection = new Connection(this.#channels, true, () => {});
      for (let claim = claimOf(); claim !== null; claim = claimOf()) {
        let claimed: Claimed | null = await connection.call(this.name, "claim", claim);
        while (claimed?.id !== undefined) {
          const { token } = claim!;
          const end = await this.#run(connection, claimed, token, handler, completed);
          claimed = await end(claim = claimOf());
        }
        if (claimed?.limitedMs) await pause(clock, Math.min(claimed.limitedMs, 2 * POLL_MS));
        else if (claimed !== null) await connection.wait(this.name, 0, POLL_MS);
      }
    };
    const ended = Promise.all(Array.from({ length: concurrency }, loop))
      .catch((error) => this.#expect(false, "a worker", `failed: ${error?.stack ?? error}`));
    return async () => {
      isOpen = false;
      await ended;
    };
  }

  /** Runs the handler. @returns A function that ends the attempt, and claims the next job. */
  async #run(
    connection: Connection,
    claimed: Claimed,
    token: string,
    handler: Handler,
    completed: Retention,
  ): Promise<(next: Claim | null) => Promise<Claimed | null>> {
    const { name } = this, id = claimed.id!;
    const job = claimed.job ?? await connection.call(name, "job", id, true);
    const isIntact = job !== null &&
      (id.startsWith("repeat:") || dataOf(job.body!) === this.data.get(id));
    this.#expect(isIntact, id, "lost its data");
    this.#expect(!this.results.has(id), id, "ran again after it had succeeded");
    if (job === null) return () => Promise.resolve(null);
    const accepted = <T>(what: string, result: T | number): T | null => {
      const isRefused = typeof result === "number" && result < 0;
      this.#expect(!isRefused, id, `had its ${what} refused with ${result}, and would run again`);
      return typeof result === "number" ? null : result;
    };
    const outcome = await handler(id);
    if (outcome.log !== undefined) {
      accepted("log", await connection.call(name, "addLog", id, outcome.log, 0));
    }
    if (outcome.progress !== undefined) {
      const progress = JSON.stringify(outcome.progress);
      accepted("progress", await connection.call(name, "setProgress", id, progress));
    }
    this.lastAttemptMs = this.#world.time.nowMs;
    const { attempts = 1, backoff = 0, removeOnComplete } = decodeBody(job.body!)
      .opts as JobOptions;
    const attempt: Attempt = { id, token, nowMs: this.nowMs };
    const finish = { maxAttempts: attempts, maxPoints: 0 };
    if ("result" in outcome) {
      return async (next) => {
        this.results.set(id, outcome.result);
        const result = await connection.call(name, "finish", attempt, {
          ...finish,
          state: "completed",
          text: JSON.stringify(outcome.result),
          retention: removeOnComplete ? { count: 0 } : completed,
        }, next);
        this.pending.delete(id);
        return accepted("result", result);
      };
    }
    // BullMQ adds each attempt's stack, which repeats the message, to those that it has read.
    const { stacktrace = "[]", attemptsMade = 0 } = job.fields;
    const stacks = [...JSON.parse(stacktrace), `Error: ${outcome.error}\n    at handler`].slice(-3);
    const failed = { ...attempt, failedReason: outcome.error, stacktrace: JSON.stringify(stacks) };
    const last = { ...finish, state: "failed", text: outcome.error, retention: {} } as const;
    return async (next) =>
      accepted(
        "failure",
        attemptsMade + 1 >= attempts
          ? await connection.call(name, "finish", failed, last, next)
          : backoff > 0
          ? await connection.call(name, "postpone", failed, backoff, true, next)
          : await connection.call(name, "retryNow", failed, false),
      );
  }

  #expect(holds: boolean, what: string, otherwise: string): void {
    if (!holds && !this.isLost) this.#world.fail(`${what} of ${this.name} ${otherwise}`);
  }
}

/** The most that one command writes for a job whose attempts have errors of this size. */
export function jobBytesOf(dataBytes: number, errorBytes: number): number {
  // The reason, three stacks and an event; and the same for the job that the command claims.
  return dataBytes + 2 * 5 * errorBytes + 4_096;
}
