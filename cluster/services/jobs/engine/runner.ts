import type { MemberContext } from "../../../coordination/member_context.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import type { Held } from "../../../coordination/leaderships.ts";
import { detached } from "../../../../kit/context.ts";
import { listed, shown, wordOf } from "../../../../kit/pure/words.ts";
import { pauseAtMost } from "../../../../kit/scheduling/clock_waits.ts";
import { scheduleOf } from "./cron.ts";
import type { Declaration } from "../core/declarations.ts";
import {
  compareGrants,
  type GrantOutcome,
  type Reply,
  type RunGrant,
  type SingletonGrant,
} from "../core/grant.ts";
import { type Grants, type HeldGrant, KIND_LABELS } from "./grants.ts";
import type { RetiredGrants } from "./retired_grants.ts";
import { SingletonStarts } from "./singleton_starts.ts";

/** The code of a job or singleton. */
export interface Work {
  /** Resolves to `declined` if it has not started. A singleton settles only after its abort. */
  readonly run: (held: Held, grant: SingletonGrant | RunGrant) => unknown;
  /** After this long the grant fails, whether or not `run` has settled. Default: no limit. */
  readonly timeoutMs?: number | undefined;
}

/** The latest grant of a name on this member, kept so that none starts twice. */
interface Execution {
  readonly grant: SingletonGrant | RunGrant;
  readonly hold: HeldGrant;
  readonly ended: Promise<void>;
  /** Ends the restart delay of a failed singleton. */
  readonly stop: AbortController;
}

/** Delay before a singleton that threw is restarted. */
const RESTART_DELAY_MS = 1_000;
/** A run without `timeoutMs` counts as hung after this long, if it has also displaced {@link HUNG_AFTER_RUNS}. */
const HUNG_AFTER_MS = 600_000;
const HUNG_AFTER_RUNS = 3;
const MAX_ERROR_LENGTH = 200;

/** Named like the reason of `AbortSignal.timeout()`. */
class RunTimeout extends Error {
  override readonly name = "TimeoutError";

  constructor(job: string, timeoutMs: number) {
    super(`Job "${job}" timed out after ${timeoutMs} ms: find what hangs, or raise 'timeoutMs'`);
  }
}

/** A key that is unique across jobs and singletons. */
export function keyOf({ kind, name }: Pick<Declaration, "kind" | "name">): string {
  return `${kind} ${name}`;
}

/** Runs the jobs and singletons that leaders offer to this member. */
export class Runner {
  readonly #context: MemberContext;
  readonly #grants: Grants;
  readonly #retired: RetiredGrants;
  readonly #starts: SingletonStarts;
  readonly #works = new Map<string, Work & { readonly declaration: Declaration }>();
  readonly #executions = new Map<string, Execution>();
  readonly #cancelTimeouts = new Set<() => void>();

  constructor(context: MemberContext, grants: Grants, retired: RetiredGrants) {
    this.#context = context;
    this.#grants = grants;
    this.#retired = retired;
    this.#starts = new SingletonStarts(context.clock);
  }

  /** Whether a job or singleton is running. */
  get isBusy(): boolean {
    return this.#executions.values().some(({ hold }) => !hold.hasEnded);
  }

  /** {@link isBusy}, without singletons. */
  get hasRunningJob(): boolean {
    return this.#executions.values().some(({ hold }) =>
      !hold.hasEnded && hold.grant.kind === "job"
    );
  }

  /** Whether a run would count as lost if this member ended now. */
  get hasUnreported(): boolean {
    return [...this.#executions.values()].some(({ grant, hold }) =>
      grant.kind === "job" && !hold.isReported && this.#grants.holdsLease(grant.session)
    );
  }

  /**
   * Accepts offers for a declaration. @returns Stops that: a singleton is aborted, a run
   * continues.
   */
  add(declaration: Declaration, work: Work): () => void {
    const key = keyOf(declaration);
    this.#works.set(key, { ...work, declaration });
    if (declaration.kind === "job") this.#retired.keepRun(declaration.name);
    return () => {
      this.#works.delete(key);
      const execution = this.#executions.get(key);
      if (execution?.grant.kind === "duty") stop(execution);
      this.#retireIfDisposed(key);
    };
  }

  /** Replies to an offer for this member's session. `null` means retry. */
  offered(partition: number, grant: SingletonGrant | RunGrant): Promise<Reply> | Reply | null {
    const key = keyOf(grant);
    let execution = this.#executions.get(key);
    if (execution === undefined && this.#retired.covers(partition, grant)) {
      return { outcome: "declined" };
    }
    const newer = execution?.grant.session === grant.session
      ? compareGrants(grant, execution.grant)
      : 1;
    if (newer < 0) return { outcome: "lost" };
    if (execution === undefined || newer !== 0) {
      if (execution?.hold.hasEnded === false || !this.#grants.holdsLease(grant.session)) {
        return null;
      }
      const hold = this.#grants.take(partition, grant);
      const stop = new AbortController();
      const ended = this.#run(grant, hold, stop.signal).then((outcome) => {
        this.#grants.release(hold, outcome);
        this.#retireIfDisposed(key);
      });
      this.#executions.set(key, execution = { grant, hold, ended, stop });
    }
    if (grant.kind === "duty" && grant.stop === true) stop(execution);
    if (this.#isHung(execution)) this.#reportHung();
    return execution.hold.reply();
  }

  /** Aborts the singletons of a partition, and resolves when they have ended. */
  stopSingletons(partition: number): Promise<unknown> {
    const singletons = [...this.#executions.values()]
      .filter(({ grant, hold }) => grant.kind === "duty" && hold.partition === partition);
    singletons.forEach(stop);
    return Promise.all(singletons.map(({ ended }) => ended));
  }

  /** Cancels the timers, which would keep the process alive. */
  close(): void {
    for (const cancel of this.#cancelTimeouts) cancel();
  }

  #retireIfDisposed(key: string): void {
    const execution = this.#executions.get(key);
    if (this.#works.has(key) || !execution?.hold.hasEnded) return;
    const forget = (): void => {
      if (this.#executions.get(key) === execution) this.#executions.delete(key);
    };
    this.#retired.add({ partition: execution.hold.partition, grant: execution.grant, forget });
  }

  #isHung({ grant, hold }: Execution): boolean {
    if (grant.kind !== "job" || hold.hasEnded || hold.ageMs < HUNG_AFTER_MS) return false;
    const { declaration, timeoutMs } = this.#works.get(keyOf(grant)) ?? {};
    if (declaration?.kind !== "job" || timeoutMs !== undefined) return false;
    const nowMs = Math.floor(this.#context.wallMs());
    const next = scheduleOf(declaration.plan);
    let dueMs = nowMs - Math.floor(hold.ageMs);
    for (let count = 0; count < HUNG_AFTER_RUNS && dueMs <= nowMs; count++) dueMs = next(dueMs);
    return dueMs <= nowMs;
  }

  #reportHung(): void {
    const jobs = [...this.#executions.values()].filter((one) => this.#isHung(one))
      .map(({ grant, hold }) => `${shown(grant.name)} (${Math.floor(hold.ageMs / 60_000)} min)`);
    this.#context.monitor.raise(
      "hung job",
      `runs of a job are skipped, as the previous one has not ended: ${
        listed(jobs, ", ")
      }. Find what hangs, or set 'timeoutMs'`,
    );
  }

  #call({ run, timeoutMs }: Work, held: Held, grant: SingletonGrant | RunGrant): unknown {
    const call = () => detached(async () => await run(held, grant));
    if (timeoutMs === undefined) return call();
    const { promise, resolve, reject } = Promise.withResolvers();
    const cancel = this.#context.clock.setTimer(
      timeoutMs,
      () => reject(new RunTimeout(grant.name, timeoutMs)),
    );
    this.#cancelTimeouts.add(cancel);
    call().then(resolve, reject);
    return promise.finally(() => {
      cancel();
      this.#cancelTimeouts.delete(cancel);
    });
  }

  async #run(
    grant: SingletonGrant | RunGrant,
    hold: HeldGrant,
    stopped: AbortSignal,
  ): Promise<GrantOutcome> {
    await undefined; // the grant is recorded before its code can dispose of it
    const { kind, name } = grant;
    const { signal } = hold.held;
    const turn = kind === "duty" ? this.#starts.wait(signal) : undefined;
    if (turn !== undefined) await turn;
    const work = this.#works.get(keyOf(grant));
    if (work === undefined || signal.aborted || !this.#grants.holdsLease(grant.session)) {
      return "declined";
    }
    try {
      if (await this.#call(work, hold.held, grant) === "declined") return "declined";
      return signal.aborted ? "lost" : "done";
    } catch (error) {
      if (!signal.aborted || (error !== signal.reason && !isAbortError(error))) {
        this.#context.logger.error(`a ${KIND_LABELS[kind]} failed`, { name, error });
      }
      if (signal.aborted) return "lost";
      hold.error = wordOf(error).slice(0, MAX_ERROR_LENGTH).toWellFormed();
      if (error instanceof RunTimeout) hold.abort(error);
      else {
        hold.abort(
          new ClusterError("gone", `The ${KIND_LABELS[kind]} has failed`, { cause: error }),
        );
      }
      if (kind === "duty") await pauseAtMost(this.#context.clock, RESTART_DELAY_MS, stopped);
      return "failed";
    }
  }
}

function isAbortError(error: unknown): boolean {
  try {
    return (error as Error).name === "AbortError";
  } catch {
    return false;
  }
}

function stop(execution: Execution): void {
  execution.hold.abort(new ClusterError("gone", "The singleton was revoked from this member"));
  execution.stop.abort();
}
