import type {
  KeepJobs,
  MinimalJob,
  MoveToDelayedOpts,
  MoveToWaitingChildrenOpts,
  RetryJobOpts,
} from "bullmq";
import type { ClusterError } from "../../../coordination/errors.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { Attempt } from "../core/attempts.ts";
import type { Claim, Claimed } from "../core/claims.ts";
import { shortened, shortenedTraces } from "../core/memory.ts";
import { numberOf, retentionOf } from "../core/options.ts";
import { type FinishedState, NO_TOKEN } from "../core/records.ts";
import { BackendReads } from "./backend_reads.ts";
import { checked, errorOf } from "./errors.ts";
import { jobJsonOf } from "./jobs.ts";

const DEFAULT_LOCK_MS = 30_000;
/** A worker repeats a failed claim at once. */
const FAILED_CLAIM_PAUSE_MS = 1_000;
/** Three texts of this length fit a command, even if each character is escaped twice. */
const FITTING_LENGTH = 256 * 1024;
const TOO_LONG = "[shortened: the errors exceed 8 MiB]";

type Removal = boolean | number | KeepJobs;
type Failed = Readonly<Record<string, unknown>> | undefined;
/** The job, its id, how long the limiter lasts, and when the next delayed job is due; or nothing. */
type NextJob = unknown[];

interface Finished {
  readonly result: NextJob;
  readonly finishedOn: number;
}

/** The methods of a backend by which workers take jobs and end their attempts. */
export class BackendAttempts extends BackendReads {
  readonly #furtherStalled: string[] = [];

  async moveToActive(token: string, name?: string): Promise<NextJob> {
    try {
      // As while it connects to Redis, a new worker leaves the jobs to those that were waiting.
      if (this.announcing !== undefined) await this.announcing;
      const claimed = await this.call("claim", this.#claim(token, name));
      this.hasMissedJob = claimed.hasMissed === true;
      // The job's add may have been in the same batch, and its caller must continue first.
      const { defer, waiting } = this.connection.link();
      if (claimed.id !== undefined) await waiting(new Promise<void>((resolve) => defer(resolve)));
      return await this.#nextJobOf(claimed, token);
    } catch (error) {
      if (error instanceof TypeError || (error as ClusterError).reason === "tooLarge") {
        await pause(this.connection.link().clock, FAILED_CLAIM_PAUSE_MS);
      }
      throw error;
    }
  }

  moveToCompleted<T, R, N extends string>(
    job: MinimalJob<T, R, N>,
    returnValue: R,
    removeOnComplete: Removal,
    token: string,
    fetchNext: boolean,
  ): Promise<Finished> {
    const text = JSON.stringify(returnValue) ?? "null";
    return this.#finish(job, "completed", text, removeOnComplete, token, fetchNext, undefined);
  }

  moveToFailed<T, R, N extends string>(
    job: MinimalJob<T, R, N>,
    failedReason: string,
    removeOnFail: Removal,
    token: string,
    fetchNext: boolean,
    fieldsToUpdate?: Failed,
  ): Promise<Finished> {
    const finish = (failed: Failed, shorten: (reason: string) => string) => {
      const text = shorten(String(failedReason ?? null));
      return this.#finish(job, "failed", text, removeOnFail, token, fetchNext, failed);
    };
    return fitting(fieldsToUpdate, finish);
  }

  async moveToDelayed(
    jobId: string,
    timestamp: number,
    delay: number,
    token?: string,
    { skipAttempt, fieldsToUpdate, fetchNext }: MoveToDelayedOpts = {},
  ): Promise<NextJob> {
    const result = await fitting(fieldsToUpdate, (failed) => {
      const attempt = attemptOf(jobId, token, failed, timestamp);
      const next = fetchNext && !this.closing ? this.#claim(attempt.token) : null;
      return this.call("postpone", attempt, Number(delay), !skipAttempt, next);
    });
    this.running.delete(jobId, token);
    if (typeof result !== "number") {
      return await this.#nextJobOf(result?.id === undefined ? null : result, token);
    }
    throw errorOf(result, { command: "moveToDelayed", jobId, state: "active" });
  }

  async moveToWaitingChildren(
    jobId: string,
    token: string,
    { child }: MoveToWaitingChildrenOpts = {},
  ): Promise<boolean> {
    const address = child ? { queue: child.queue, id: String(child.id) } : null;
    const result = await this.call("awaitChildren", attemptOf(jobId, token), address);
    if (result === 1) this.running.delete(jobId, token);
    return checked(result, { command: "moveToWaitingChildren", jobId, state: "active" }) === 1;
  }

  async moveJobFromActiveToWait(jobId: string, token?: string): Promise<number> {
    const result = await this.call("giveBack", attemptOf(jobId, token));
    this.running.delete(jobId, token);
    return checked(result, { command: "moveJobFromActiveToWait", jobId, state: "active" });
  }

  async retryJob(jobId: string, lifo: boolean, token?: string, opts?: RetryJobOpts): Promise<void> {
    const result = await fitting(
      opts?.fieldsToUpdate,
      (failed) => this.call("retryNow", attemptOf(jobId, token, failed), Boolean(lifo)),
    );
    this.running.delete(jobId, token);
    checked(result, { command: "retryJob", jobId, state: "active" });
  }

  /** Returns the leader's first page at once, before its jobs run again. The next check reports the others. */
  async moveStalledJobsToWait(): Promise<string[]> {
    const page = await this.#recoverStalled();
    // After a failure, the next check finds the rest.
    if (page.length > 0) this.#recoverFurtherStalled().catch(() => {});
    return [...this.#furtherStalled.splice(0), ...page];
  }

  extendLock(jobId: string, token: string, duration: number): Promise<number> {
    const renewal = this.call("extendLock", String(jobId), String(token), Number(duration));
    return this.running.renewing([jobId], Number(duration), renewal);
  }

  extendLocks(jobIds: string[], tokens: string[], duration: number): Promise<string[]> {
    const locks = jobIds.map((id, i) => [String(id), String(tokens[i])] as const);
    const lockMs = Number(duration);
    const renewal = this.connection.callUnpaced(this.qualifiedName, "renewLocks", locks, lockMs);
    return this.running.renewing(jobIds, lockMs, renewal);
  }

  async setRateLimit(expireTimeMs: number): Promise<void> {
    await this.call("setLimiter", numberOf(expireTimeMs) ?? 0);
  }

  removeRateLimitKey(): Promise<number> {
    return this.call("setLimiter", null);
  }

  async #finish<T, R, N extends string>(
    { id: jobId, opts: { attempts } }: MinimalJob<T, R, N>,
    state: FinishedState,
    text: string,
    removal: Removal,
    token: string,
    fetchNext: boolean,
    failed: Failed,
  ): Promise<Finished> {
    const { removeOnComplete, removeOnFail, metrics } = this.opts;
    const attempt = attemptOf(jobId, token, failed);
    const result = await this.call("finish", attempt, {
      state,
      text,
      retention: retentionOf(removal, state === "completed" ? removeOnComplete : removeOnFail),
      maxAttempts: attempts === Infinity ? Number.MAX_SAFE_INTEGER : numberOf(attempts) ?? 0,
      maxPoints: Math.max(0, Math.ceil(numberOf(metrics?.maxDataPoints) ?? 0)),
    }, fetchNext && !this.closing ? this.#claim(attempt.token) : null);
    this.running.delete(attempt.id, token);
    if (typeof result === "number") {
      throw errorOf(result, { command: "moveToFinished", jobId, state: "active" });
    }
    this.hasMissedJob = result?.hasMissed === true;
    return { result: await this.#nextJobOf(result, token), finishedOn: attempt.nowMs };
  }

  #recoverStalled(): Promise<string[]> {
    const { maxStalledCount, stalledInterval } = this.opts;
    const maxStalls = numberOf(maxStalledCount) ?? Number.MAX_SAFE_INTEGER;
    return this.call("recoverStalled", maxStalls, numberOf(stalledInterval) ?? 0);
  }

  /** The leader responds with nothing once its check is over. */
  async #recoverFurtherStalled(): Promise<void> {
    for (let page; (page = await this.#recoverStalled()).length > 0;) {
      this.#furtherStalled.push(...page);
    }
  }

  get #lockMs(): number {
    return numberOf(this.opts.lockDuration) ?? DEFAULT_LOCK_MS;
  }

  #claim(token: string, name: string | undefined = this.opts.name): Claim {
    const { limiter, removeOnComplete, removeOnFail } = this.opts;
    this.knownDueMs = Number.MAX_VALUE;
    this.hasMissedJob = false;
    return {
      token: String(token),
      nowMs: Date.now(),
      lockMs: this.#lockMs,
      name: name ? String(name) : undefined,
      max: numberOf(limiter?.max),
      durationMs: numberOf(limiter?.duration),
      retention: {
        completed: removeOnComplete === undefined ? undefined : retentionOf(removeOnComplete, null),
        failed: removeOnFail === undefined ? undefined : retentionOf(removeOnFail, null),
      },
    };
  }

  async #nextJobOf(claimed: Claimed | null, token: string = NO_TOKEN): Promise<NextJob> {
    if (claimed === null) return [];
    const { id, limitedMs = 0, dueMs = 0 } = claimed;
    const job = id === undefined ? null : claimed.job ?? await this.call("job", id, true);
    if (job === null) return [null, 0, limitedMs, dueMs];
    this.running.add(id!, token, this.#lockMs);
    return [jobJsonOf(id!, job), id, 0, 0];
  }
}

/** Reports a failure, with shorter texts if they exceed a command. Refused, the job would stall and fail forever. */
async function fitting<T>(
  failed: Failed,
  report: (failed: Failed, shorten: (reason: string) => string) => Promise<T>,
): Promise<T> {
  try {
    return await report(failed, String);
  } catch (error) {
    if ((error as ClusterError).reason !== "tooLarge") throw error;
    const shorten = (reason: string) => shortened(reason, FITTING_LENGTH, TOO_LONG);
    const { failedReason, stacktrace } = failed ?? {};
    return await report({
      failedReason: failedReason === undefined ? undefined : shorten(String(failedReason)),
      stacktrace: stacktrace && shortenedTraces(String(stacktrace), FITTING_LENGTH, TOO_LONG),
    }, shorten);
  }
}

function attemptOf(
  id: string | undefined,
  token: string = NO_TOKEN,
  { failedReason, stacktrace }: Failed = {},
  nowMs: number = Date.now(),
): Attempt {
  return {
    id: String(id ?? ""),
    token: String(token),
    nowMs,
    failedReason: failedReason === undefined ? undefined : String(failedReason),
    stacktrace: stacktrace as string | undefined,
  };
}
