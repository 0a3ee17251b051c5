/**
 * A job as operators see it: the scheduler produces this, and the dashboard shows it. Instants are milliseconds since 1970.
 *
 * @module
 */

/** One attempt at a run of a job. */
export interface RunStatus {
  readonly outcome: "done" | "failed" | "lost" | "running";
  readonly dueMs: number;
  readonly startedMs: number;
  /** Unknown for a run that was lost with its member. */
  readonly durationMs?: number | undefined;
  readonly attempt: number;
  readonly member?: string | undefined;
  /** Whether an operator started it. */
  readonly isManual?: true | undefined;
  /** What it threw, shortened. Only with details. */
  readonly error?: string | undefined;
}

/** One job. */
export interface JobStatus {
  readonly name: string;
  readonly cron: string;
  readonly timeZone: string;
  /** `undefined`: no member declares the job. */
  readonly nextMs?: number | undefined;
  readonly counts: Readonly<Record<"done" | "failed" | "lost" | "missed" | "skipped", number>>;
  /** The latest first. */
  readonly runs: readonly RunStatus[];
}
