import type { Cluster } from "../../../cluster.ts";
import type { Held } from "../../../coordination/leaderships.ts";
import type { CallOptions } from "../../../../kit/calls.ts";
import { assertInteger, misuse } from "../../../../kit/pure/options.ts";
import { declare, requestLeaderOf } from "./access.ts";
import { cronProblem, normalizeCron, zoneProblem } from "../core/cron_syntax.ts";
import type { Plan } from "../core/declarations.ts";
import type { JobStats } from "../core/stats.ts";
import type { RunGrant } from "../core/grant.ts";
import { scheduleOf } from "../engine/cron.ts";
import type { Work } from "../engine/runner.ts";
import { assertBoolean, assertFunction, optionsOf } from "../../../../kit/pure/arguments.ts";

/** One run of a job. `signal` aborts when its member loses its lease, at `timeoutMs`, and after the run. Frozen. */
export interface JobRun extends Held {
  /** The planned instant. It names the run: all attempts have the same. */
  readonly due: Date;
  /** From 1; more only with `retry`. */
  readonly attempt: number;
}

/** Options of {@link once}. */
export interface OnceOptions {
  /** The IANA zone of the expression, such as `Europe/Berlin`. Ambiguous abbreviations such as `BST` are rejected. @default {"UTC"} */
  readonly timeZone?: string;
  /**
   * Runs that are delayed for at most two leases all take place. After a longer outage the latest is made up for; with `skip` only if it is
   * at most two leases late.
   *
   * @default {"latest"}
   */
  readonly missed?: "latest" | "skip";
  /** Whether a run whose member died or was partitioned is restarted. One that throws is not. @default {false} */
  readonly retry?: boolean;
  /**
   * The time limit of a run in milliseconds, 1 to 2 ** 31. Then its `signal` aborts with a `TimeoutError`, it counts as failed, and the next
   * run may start, even if this one ignores the signal.
   *
   * @default {undefined} no limit
   */
  readonly timeoutMs?: number;
}

/**
 * A job that this member has declared. Once it is disposed of, this member starts no more runs; one in progress continues.
 * Declared again, it waits for its next time.
 */
export interface Job extends Disposable {
  /** The outcomes of its runs, on all members. @throws {ClusterError} `noMajority` after 30 s without a leader. */
  stats(options?: CallOptions): Promise<JobStats>;
}

const ACTION = "schedule a job";
const DEFAULTS: Omit<Plan, "cron"> & Pick<Work, "timeoutMs"> = Object.freeze({
  timeZone: "UTC",
  missed: "latest",
  retry: false,
  timeoutMs: undefined,
});

/**
 * Runs a job on a cron schedule, once in the cluster each time, on one of the members that declare it. The start of a run is stored before the job
 * begins, so no crash and no clock makes it run twice. A run that is due during the previous one is skipped. What the job throws is logged.
 * May be called before the member starts; `close()` waits for a run in progress.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { once } from "@ck/cluster/jobs";
 * import { assertEquals } from "@std/assert";
 *
 * const coordination = memory();
 * await using cluster = await Cluster.join({ coordination });
 * const runs: Date[] = [];
 * using job = once(cluster, "report", "* * * * *", ({ due }) => runs.push(due));
 * await coordination.advance(125_000);
 *
 * assertEquals(runs.length, 2);
 * assertEquals((await job.stats()).done, 2);
 * ```
 *
 * @param name The same on all members. 1 to 512 characters.
 * @param cron Minute, hour, day, month and weekday; with six fields the first is the second.
 * @throws {TypeError} When an argument or an option is wrong or ambiguous.
 * @throws {RangeError} When the expression names a day that does not exist, or `timeoutMs` is out of range.
 * @throws {Error} When this member has a job of that name.
 * @throws {ClusterError} `noAgreement` with `gossip()`.
 */
export function once(
  cluster: Cluster,
  name: string,
  cron: string,
  job: (run: JobRun) => unknown,
  options: OnceOptions = {},
): Job {
  const { timeoutMs, ...settings } = optionsOf(ACTION, options, DEFAULTS);
  if (timeoutMs !== undefined) assertInteger(ACTION, "timeoutMs", timeoutMs, 2 ** 31);
  const plan = planOf(cron, settings);
  assertFunction(ACTION, "job", job);
  const run: Work["run"] = (held, grant) => {
    const { dueMs, attempt } = grant as RunGrant;
    return job(Object.freeze({ ...held, due: new Date(dueMs), attempt }));
  };
  const declared = declare(cluster, ACTION, { kind: "job", name, plan }, { run, timeoutMs });
  const stats = async (options: CallOptions = {}) =>
    Object.freeze(
      await requestLeaderOf<JobStats>(cluster, "count runs", { type: "stats", name }, options),
    );
  return Object.freeze({ ...declared, stats });
}

function planOf(cron: string, settings: Omit<Plan, "cron">): Plan {
  if (typeof cron !== "string") {
    throw new TypeError(misuse(ACTION, "'cron' must be a string", cron));
  }
  const cronRule = cronProblem(normalizeCron(cron));
  if (cronRule !== undefined) throw new TypeError(misuse(ACTION, cronRule, cron));
  const zoneRule = zoneProblem(String(settings.timeZone));
  if (zoneRule !== undefined) throw new TypeError(misuse(ACTION, zoneRule, settings.timeZone));
  const plan = { cron: normalizeCron(cron), ...settings };
  if (plan.missed !== "latest" && plan.missed !== "skip") {
    throw new TypeError(misuse(ACTION, `'missed' must be "latest" or "skip"`, plan.missed));
  }
  assertBoolean(ACTION, "retry", plan.retry);
  if (scheduleOf(plan)(0) === Infinity) {
    throw new RangeError(misuse(ACTION, "'cron' must name a day that exists", cron));
  }
  return plan;
}
