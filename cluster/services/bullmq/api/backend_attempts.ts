import type {
  KeepJobs,
  MinimalJob,
  MoveToDelayedOpts,
  MoveToWaitingChildrenOpts,
  RetryJobOpts,
} from "bullmq";
import type { ClusterError } from "../../../coordination/errors.ts";
import { pause } from "../../../../kit/scheduling/clock_waits.ts";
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
/** The response to the end of an attempt: an error's code, or the next claim. */
type Ended = number | Claimed | null;

interface Finished {
  readonly result: NextJob;
  readonly finishedOn: number;
}

/** The methods of a backend by which workers take jobs and end their attempts. */
export class BackendAttempts extends BackendReads {
  readonly #furtherStalled: string[] = [];
  /** Each ends the wait of a slot that the pacer holds. */
  readonly #heldSlots = new Set<(mayClaim: boolean) => void>();
  #fetches = 0;

  async moveToActive(token: string, name?: string): Promise<NextJob> {
    this.#fetches++;
    try {
      // As while it connects to Redis, a new worker leaves the jobs to those that were waiting.
      if (this.announcing !== undefined) await this.announcing;
      const claimed = await this.call("claim", this.#claim(token, name));
      this.hasMissedJob = claimed.hasMissed === true;
      if (claimed.id !== undefined) {
        const { defer, pacer, waiting } = this.connection.link();
        // A worker's loop fetches one job at a time, and starts none meanwhile.
        const isUrgent = this.#fetches === 1;
        // The job's add may have been in the same batch, and its caller must continue first.
        await waiting(new Promise((start) => defer(() => pacer.startJob(start, null, isUrgent))));
      }
      return await this.#nextJobOf(claimed, token);
    } catch (error) {
      if (error instanceof TypeError || (error as ClusterError).reason === "tooLarge") {
        await pause(this.connection.link().clock, FAILED_CLAIM_PAUSE_MS);
      }
      throw error;
    } finally {
      this.#fetches--;
    }
  }

  override disconnectBlocking(): Promise<void> {
    for (const end of this.#heldSlots) end(false);
    return super.disconnectBlocking();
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
      return this.#endAttempt(
        attempt,
        fetchNext,
        (next) =>
          this.connection.callUnpaced(
            this.qualifiedName,
            "postpone",
            attempt,
            Number(delay),
            !skipAttempt,
            next,
          ),
      );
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
    const outcome = {
      state,
      text,
      retention: retentionOf(removal, state === "completed" ? removeOnComplete : removeOnFail),
      maxAttempts: attempts === Infinity ? Number.MAX_SAFE_INTEGER : numberOf(attempts) ?? 0,
      maxPoints: Math.max(0, Math.ceil(numberOf(metrics?.maxDataPoints) ?? 0)),
    };
    const result = await this.#endAttempt(
      attempt,
      fetchNext,
      (next) => this.connection.callUnpaced(this.qualifiedName, "finish", attempt, outcome, next),
    );
    this.running.delete(attempt.id, token);
    if (typeof result === "number") {
      throw errorOf(result, { command: "moveToFinished", jobId, state: "active" });
    }
    this.hasMissedJob = result?.hasMissed === true;
    return { result: await this.#nextJobOf(result, token), finishedOn: attempt.nowMs };
  }

  /** Sends the end of an attempt at once. It also claims the next job, unless the pacer holds the slot. */
  #endAttempt(
    { token }: Attempt,
    fetchNext: boolean | undefined,
    send: (next: Claim | null) => Promise<Ended>,
  ): Promise<Ended> {
    const { pacer } = this.connection.link();
    if (!fetchNext || this.closing) return pacer.pace(send(null));
    const held = pacer.endJob();
    const ended = held ? this.#claimLater(send(null), held, token) : send(this.#claim(token));
    return new Promise((start, reject) =>
      ended.then((next) => pacer.startJob(start, next), reject)
    );
  }

  /** Given no job, BullMQ would fetch for all its free slots, and then start those jobs in one turn. */
  async #claimLater(ended: Promise<Ended>, held: Promise<void>, token: string): Promise<Ended> {
    const { promise: mayClaim, resolve } = Promise.withResolvers<boolean>();
    this.#heldSlots.add(resolve);
    void held.then(() => resolve(true));
    try {
      const result = await ended;
      if (typeof result === "number") return result;
      if (!await this.connection.link().waiting(mayClaim) || this.running.isStopping) return null;
      // The attempt has ended, and must not fail with this claim.
      return await this.connection.callUnpaced(this.qualifiedName, "claim", this.#claim(token))
        .catch(() => null);
    } finally {
      this.#heldSlots.delete(resolve);
    }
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
