import { assert } from "../../../../kit/pure/assert.ts";
import type { JobStatus } from "../../../../dashboard/core/job_status.ts";
import { Timetable } from "../../../../kit/pure/timetable.ts";
import { type History, MAX_RUNS, runOf } from "./history.ts";
import { type Assignment, isSameSchedule, type Plan } from "./declarations.ts";
import { dueTimesBetween, type Schedule } from "./schedule.ts";
import type { JobProgress, JobStats } from "./stats.ts";
import { type Effect, type Replied, type RunGrant, type Saved, savedWithPrefix } from "./grant.ts";

/** The last declaration of a job was withdrawn. A member also does that when it shuts down, so it counts only if the member stays. */
interface Disposal {
  readonly session: number;
  readonly atMs: number;
  /** The job's token then. A later run, which an earlier release may have stored, invalidates the record. */
  readonly token: number;
  /** The member has stayed for {@link SHUTDOWN_WINDOW_MS}. */
  readonly isFinal?: true;
}

/** The stored state of a job. */
export interface JobRecord extends History {
  plan: Plan;
  /** Every run up to this instant was granted or counted. Never decreases. */
  handledMs: number;
  token: number;
  grant?: RunGrant | undefined;
  /** A run that must be granted again, or that waits for a place. */
  again?: Pick<RunGrant, "dueMs" | "attempt"> | undefined;
  disposal?: Disposal | undefined;
  /** When a run last returned. */
  doneMs?: number;
  readonly counts: Record<Exclude<keyof JobStats, "running">, number>;
}

export type RunsInput =
  | { readonly type: "begin" }
  | { readonly type: "assigned"; readonly jobs: ReadonlyMap<string, Assignment> }
  | { readonly type: "time" }
  | { readonly type: "place" }
  | { readonly type: "run"; readonly name: string; readonly by: string }
  | Replied<RunGrant>;

/** The `dueMs` of a run that an operator has started, or why there is none. */
export type ManualRun = number | "undeclared" | "running";

/** Options of {@link Runs}. */
export interface RunsOptions {
  readonly epoch: number;
  /** A run that is at most this late is delayed, not missed. */
  readonly graceMs: () => number;
  readonly scheduleOf: (plan: Plan) => Schedule;
  /** Whether a session has reported to this leader, is alive and is not shutting down. */
  readonly isStaying: (session: number) => boolean;
  /** Whether a due run may start. Otherwise it waits for a `place` input. */
  readonly hasPlace: () => boolean;
  readonly memberNameOf: (session: number) => string | undefined;
}

export const PREFIX = "job ";
/** A disposal that precedes the end of its member by less than this is part of a restart. */
const SHUTDOWN_WINDOW_MS = 60_000;
/** A longer run may hang, or wait for another job, so it frees its place. */
const MAX_PLACE_MS = 600_000;
const NO_RUNS = /* @__PURE__ */ Object.freeze({
  done: 0,
  failed: 0,
  lost: 0,
  missed: 0,
  skipped: 0,
});
const WARNINGS = /* @__PURE__ */ Object.freeze({
  lost: "a run of a job was lost with its member; 'retry: true' would restart it",
  missed: "runs of a job were missed, as no member could start them in time",
  skipped: "runs of a job were skipped, as the previous run was still running",
  ahead: "a job waits, as a clock that was ahead has used up its runs; rename it to reset it",
});

/** The jobs of one partition. `now` is wall time. */
export class Runs {
  readonly #options: RunsOptions;
  readonly #records: Map<string, JobRecord>;
  /** The next due time of each idle job. */
  readonly #nextMs = new Timetable();
  /** The due time of each run that waits for a place. */
  readonly #waitingMs = new Timetable();
  /** The time at which each run in progress frees its place. */
  readonly #placesMs = new Timetable();
  /** The time at which each disposal can become final. */
  readonly #finalMs = new Timetable();
  /** The jobs whose disposal becomes final if its session turns out to be staying, by that session. */
  readonly #unsettled = new Map<number, Set<string>>();
  #assigned: ReadonlyMap<string, Assignment> = new Map();
  /** All jobs share one sequence, on which `RetiredGrants` relies. */
  #lastToken = 0;
  #effects: Effect[] = [];

  constructor(saved: Saved, options: RunsOptions) {
    this.#options = options;
    this.#records = savedWithPrefix<JobRecord>(saved, PREFIX);
    for (const [name, { token, disposal, grant, issued }] of this.#records) {
      if (grant) this.#placesMs.set(name, (issued?.atMs ?? grant.dueMs) + MAX_PLACE_MS);
      this.#lastToken = Math.max(this.#lastToken, token);
      if (disposal?.isFinal || disposal === undefined) continue;
      this.#finalMs.set(name, disposal.atMs + SHUTDOWN_WINDOW_MS);
    }
  }

  get deadline(): number {
    return Math.min(this.#nextMs.deadline, this.#finalMs.deadline, this.#placesMs.deadline);
  }

  /** The runs that take a place. */
  get running(): number {
    return this.#placesMs.size;
  }

  /** The due time of the first run that waits for a place, or `Infinity`. */
  get waitingSinceMs(): number {
    return this.#waitingMs.deadline;
  }

  /** Whether a job has a stored record. */
  has(name: string): boolean {
    return this.#records.has(name);
  }

  stats(name: string): JobStats {
    const { counts = NO_RUNS, grant, again } = this.#records.get(name) ?? {};
    return { ...counts, running: (grant ?? again) === undefined ? 0 : 1 };
  }

  /** All jobs, for operators. */
  list(now: number): readonly JobStatus[] {
    return [...this.#records].map(([name, record]) => {
      const { plan, counts, grant, runs = [], handledMs } = record;
      const nextMs = !this.#assigned.has(name) ? Infinity : this.#nextMs.get(name) ??
        this.#scheduleOf(name)(Math.max(handledMs, now));
      const current = grant && runOf(record, grant);
      return {
        name,
        cron: plan.cron,
        timeZone: plan.timeZone,
        ...(nextMs < Infinity && { nextMs }),
        counts: { ...counts },
        runs: current
          ? [{ ...current, durationMs: Math.max(0, now - current.startedMs) }, ...runs]
          : runs,
      };
    });
  }

  /** The outcome of a `run` input. */
  manualRun(name: string, by: string): ManualRun {
    const manual = this.#records.get(name)?.manual;
    if (manual?.by === by) return manual.dueMs;
    return this.#assigned.has(name) ? "running" : "undeclared";
  }

  /** The jobs that a member declares. One that none does may have been removed from the program. */
  progress(now: number): readonly JobProgress[] {
    return [...this.#assigned.keys()].map((name) => {
      const { grant, again, handledMs, doneMs = 0 } = this.#records.get(name)!;
      const dueMs = again?.dueMs ?? this.#nextMs.get(name) ??
        this.#scheduleOf(name)(grant?.dueMs ?? handledMs);
      return { name, stats: this.stats(name), doneMs, overdueMs: Math.max(0, now - dueMs) };
    });
  }

  /** Whether a session has a run, or may be given one: of one job, or by default of any. */
  reliesOn(session: number, job?: string): boolean {
    return (job === undefined ? [...this.#records.keys()] : [job]).some((name) =>
      this.#records.get(name)?.grant?.session === session ||
      this.#assigned.get(name)?.session === session
    );
  }

  step(input: RunsInput, now: number): readonly Effect[] {
    this.#effects = [];
    switch (input.type) {
      case "begin":
        for (const { grant } of this.#records.values()) {
          if (grant !== undefined) this.#offer(grant);
        }
        this.#settleDisposals(now);
        break;
      case "assigned":
        for (const [name, { session }] of this.#assigned) {
          if (!input.jobs.has(name)) this.#dispose(name, session, now);
        }
        this.#assigned = input.jobs;
        for (const [name, { plan }] of input.jobs) this.#declare(name, plan, now);
        break;
      case "time":
        if (now < this.deadline) break;
        this.#placesMs.takeDue(now);
        for (const { name, dueMs } of this.#nextMs.takeDue(now)) this.#schedule(name, now, dueMs);
        this.#settleDisposals(now);
        break;
      case "place": {
        const name = this.#waitingMs.first!;
        this.#issue(name, this.#records.get(name)!.again!, now);
        break;
      }
      case "run":
        this.#runNow(input.name, input.by, now);
        break;
      case "replied":
        this.#replied(input, now);
    }
    return this.#effects;
  }

  #runNow(name: string, by: string, now: number): void {
    if (this.manualRun(name, by) !== "running") return;
    this.#schedule(name, now);
    const record = this.#records.get(name)!;
    if ((record.grant ?? record.again) !== undefined) return;
    // `due` names a run, so it differs from the last manual one, and from planned ones, which are whole seconds.
    let dueMs = Math.max(now, (record.manual?.dueMs ?? 0) + 1);
    if (dueMs % 1_000 === 0) dueMs++;
    record.manual = { by, dueMs };
    this.#nextMs.delete(name);
    this.#issue(name, { dueMs, attempt: 1 }, now);
  }

  #dispose(name: string, session: number, now: number): void {
    this.#nextMs.delete(name);
    this.#waitingMs.delete(name);
    if (!this.#options.isStaying(session)) return;
    const record = this.#records.get(name)!;
    record.disposal = { session, atMs: now, token: record.token };
    this.#finalMs.set(name, now + SHUTDOWN_WINDOW_MS);
    this.#save(name);
  }

  #settleDisposals(now: number): void {
    for (const { name } of this.#finalMs.takeDue(now)) {
      const { session } = this.#records.get(name)!.disposal!;
      this.#unsettled.set(session, (this.#unsettled.get(session) ?? new Set<string>()).add(name));
    }
    for (const [session, names] of this.#unsettled) {
      if (!this.#options.isStaying(session)) continue;
      this.#unsettled.delete(session);
      for (const name of names) {
        const record = this.#records.get(name)!;
        record.disposal = { ...record.disposal!, isFinal: true };
        this.#save(name);
      }
    }
  }

  /** A job that was switched off is owed no runs for that time. */
  #resume(name: string, { session, token, isFinal }: Disposal, now: number): void {
    const record = this.#records.get(name)!;
    record.disposal = undefined;
    this.#finalMs.delete(name);
    this.#unsettled.get(session)?.delete(name);
    if (this.#unsettled.get(session)?.size === 0) this.#unsettled.delete(session);
    if (token === record.token && (isFinal || this.#options.isStaying(session))) {
      record.handledMs = Math.max(record.handledMs, now);
      this.#nextMs.delete(name);
      if (record.again?.attempt === 1) {
        record.again = undefined;
        this.#count(name, "missed", 1);
      }
    }
    this.#save(name);
  }

  #declare(name: string, plan: Plan, now: number): void {
    const { graceMs, scheduleOf } = this.#options;
    const record = this.#records.get(name);
    if (record?.disposal !== undefined) this.#resume(name, record.disposal, now);
    if (record === undefined) {
      this.#records.set(name, {
        plan: { ...plan },
        handledMs: now,
        token: 0,
        counts: { ...NO_RUNS },
      });
      this.#save(name);
    } else if (JSON.stringify(record.plan) !== JSON.stringify(plan)) {
      // A new schedule has no missed runs.
      if (!isSameSchedule(plan, record.plan)) {
        const { latestMs } = dueTimesBetween(scheduleOf(plan), now - graceMs(), now);
        record.handledMs = Math.max(record.handledMs, latestMs - 1);
      }
      record.plan = { ...plan };
      this.#nextMs.delete(name);
      this.#save(name);
    } else if (record.handledMs > now + graceMs()) this.#warn(name, "ahead");
    this.#schedule(name, now);
  }

  /** Grants a run that is due, or records the next due time. */
  #schedule(name: string, now: number, knownMs: number | undefined = this.#nextMs.get(name)): void {
    const record = this.#records.get(name)!;
    this.#nextMs.delete(name);
    if (record.grant !== undefined || !this.#assigned.has(name)) return;
    if (record.again !== undefined) return this.#start(name, record.again, now);
    const { graceMs } = this.#options;
    const next = this.#scheduleOf(name);
    const nextMs = knownMs ?? next(record.handledMs);
    if (nextMs > now) return this.#nextMs.set(name, nextMs);
    if (now - nextMs <= graceMs()) {
      record.handledMs = nextMs;
      return this.#start(name, { dueMs: nextMs, attempt: 1 }, now);
    }
    const { count, latestMs } = dueTimesBetween(next, record.handledMs, now);
    const runs = record.plan.missed === "latest" || now - latestMs <= graceMs();
    record.handledMs = latestMs;
    this.#count(name, "missed", runs ? count - 1 : count);
    if (runs) this.#start(name, { dueMs: latestMs, attempt: 1 }, now);
    else this.#schedule(name, now);
  }

  /** A waiting run is stored, but not granted, so no crash loses it and no delay makes it a missed one. */
  #start(name: string, run: NonNullable<JobRecord["again"]>, now: number): void {
    if (this.#waitingMs.get(name) !== undefined) return;
    if (this.#options.hasPlace()) return this.#issue(name, run, now);
    this.#waitingMs.set(name, run.dueMs);
    const record = this.#records.get(name)!;
    if (record.again === run) return;
    record.again = run;
    this.#save(name);
  }

  #issue(name: string, run: NonNullable<JobRecord["again"]>, now: number): void {
    const record = this.#records.get(name)!;
    const { epoch } = this.#options;
    const { session } = this.#assigned.get(name)!;
    this.#lastToken = Math.max(this.#lastToken + 1, epoch);
    const token = record.token = this.#lastToken;
    assert(record.grant === undefined, "a job has one run at a time");
    assert(this.#nextMs.get(name) === undefined, "a running job is not scheduled");
    assert(!(token < epoch), "a run's token is at least its leader epoch");
    this.#waitingMs.delete(name);
    this.#placesMs.set(name, now + MAX_PLACE_MS);
    record.again = undefined;
    record.grant = { kind: "job", name, session, epoch, token, ...run };
    record.issued = { token, member: this.#options.memberNameOf(session), atMs: now };
    this.#save(name);
    this.#offer(record.grant);
  }

  #replied(reply: Replied<RunGrant>, now: number): void {
    const { grant, outcome, agoMs = 0, tookMs = 0, error } = reply;
    const { name, dueMs, attempt } = grant;
    const record = this.#records.get(name)!;
    if (outcome !== "declined" && outcome !== "lost") {
      this.#skip(grant, now - agoMs - tookMs, tookMs);
    }
    if (outcome === "busy") return this.#offer(grant);
    record.grant = undefined;
    this.#placesMs.delete(name);
    if (outcome === "done") record.doneMs = now - agoMs;
    if (outcome !== "declined") {
      const run = { ...runOf(record, grant), outcome, durationMs: reply.tookMs, error };
      record.runs = [run, ...record.runs ?? []].slice(0, MAX_RUNS);
    }
    if (outcome === "declined") record.again = { dueMs, attempt };
    else if (outcome === "lost" && record.plan.retry) {
      record.again = { dueMs, attempt: attempt + 1 };
    } else this.#count(name, outcome, 1);
    this.#save(name);
    this.#schedule(name, now);
  }

  /**
   * Counts the runs that fell due during a run. A delayed run is treated as if it had started on
   * time, so a fast job catches up and a slow one falls no further behind. After an outage, runs
   * that were due before the start count as missed instead.
   */
  #skip({ name, dueMs }: RunGrant, startedMs: number, tookMs: number): void {
    const record = this.#records.get(name)!;
    const next = this.#scheduleOf(name);
    const fromMs = startedMs - dueMs <= this.#options.graceMs() ? dueMs : startedMs;
    if (next(record.handledMs) <= fromMs) return;
    const { count, latestMs } = dueTimesBetween(next, record.handledMs, fromMs + tookMs);
    record.handledMs = latestMs;
    this.#count(name, "skipped", count);
  }

  /** A parsed schedule lives as long as its plan, so a record, which is permanent, shares its plan with nothing. */
  #scheduleOf(name: string): Schedule {
    const plan = this.#assigned.get(name)?.plan ?? { ...this.#records.get(name)!.plan };
    return this.#options.scheduleOf(plan);
  }

  #count(name: string, what: keyof JobRecord["counts"], count: number): void {
    if (count === 0) return;
    this.#records.get(name)!.counts[what] += count;
    this.#save(name);
    if (what !== "done" && what !== "failed") this.#warn(name, what);
  }

  #warn(name: string, what: keyof typeof WARNINGS): void {
    this.#effects.push({ type: "warn", name, message: WARNINGS[what] });
  }

  #save(name: string): void {
    const record = this.#records.get(name)!;
    const value = { ...record, counts: { ...record.counts } };
    this.#effects.push({ type: "save", key: PREFIX + name, value });
  }

  #offer(grant: RunGrant): void {
    this.#effects.push({ type: "offer", grant, after: PREFIX + grant.name });
  }
}
