/** The outcomes of the runs of a job, in the whole cluster, since it was first declared. Each planned run is counted once. Frozen. */
export interface JobStats {
  /** The job returned. */
  readonly done: number;
  /** The job threw, or exceeded `timeoutMs`. */
  readonly failed: number;
  /** Its member died or was partitioned before the end was stored, and there is no `retry`. The job may have done all, some or none of its work. */
  readonly lost: number;
  /**
   * It was due during an outage, and was not made up for. Estimated beyond 1,000 consecutive runs.
   */
  readonly missed: number;
  /** The previous run was still running. */
  readonly skipped: number;
  /** It is running, or waits for its turn or its next attempt: 0 or 1. */
  readonly running: number;
}

/** What the metrics show of a job. */
export interface JobProgress {
  readonly name: string;
  readonly stats: JobStats;
  /** When a run last returned, in wall time; 0 if none has. */
  readonly doneMs: number;
  /** For how long a run has been due without starting, as when the previous one hangs. */
  readonly overdueMs: number;
}
