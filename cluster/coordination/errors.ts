/** Machine-readable cause of a failure. Later releases may add reasons. */
export type ClusterFailure =
  | "noMajority"
  | "noAgreement"
  | "overloaded"
  | "tooLarge"
  | "nameTaken"
  | "otherSettings"
  | "otherSecret"
  | "otherDatabase"
  | "notReplica"
  | "alive"
  | "gone"
  | "failed"
  | "superseded"
  | "upgradePending"
  // deno-lint-ignore ban-types -- keeps the known ones in completion
  | (string & {});

/** A call did not succeed. After `close()` calls throw `StoppedError`, as those of `Node` do. */
export class ClusterError extends Error {
  /** For `switch` across realms. */
  override readonly name = "ClusterError";
  /** `not-done`: nothing happened, try again. `unknown`: it may have happened, or may yet. */
  readonly outcome: "not-done" | "unknown";
  /** Machine-readable cause. Later releases may add reasons. */
  readonly reason: ClusterFailure;
  /** What the work of `exclusive()` returned, if its lock was lost meanwhile. */
  declare readonly result?: unknown;

  /** Creates the error. */
  constructor(
    reason: ClusterFailure,
    message: string,
    options: ErrorOptions & { readonly outcome?: "not-done" | "unknown" } = {},
  ) {
    super(message, options);
    this.reason = reason;
    this.outcome = options.outcome ?? "not-done";
  }
}

const OUTAGES: ReadonlySet<string> = /* @__PURE__ */ new Set([
  "databaseUnavailable",
  "diskFailed",
  "noLeader",
  "noMajority",
  "overloaded",
  "restoring",
  "timeout",
  "tooFewReplicas",
  "unreachable",
]);

/** Whether a call that failed so can succeed later, with no change to the caller's configuration. */
export function isOutage(error: unknown): boolean {
  return error instanceof ClusterError && OUTAGES.has(error.reason);
}
