import type { RunStatus } from "../../../../dashboard/core/job_status.ts";
import type { RunGrant } from "./grant.ts";

/** How many attempts a job's record keeps. */
export const MAX_RUNS = 10;

/** What a job's record holds for operators. */
export interface History {
  /** Where and when the grant with this token was issued. */
  issued?: { readonly token: number; readonly member?: string | undefined; readonly atMs: number };
  /** The last run that an operator started. `by` identifies the request, so that a retry starts no other. */
  manual?: { readonly by: string; readonly dueMs: number };
  /** The latest first. */
  runs?: readonly RunStatus[];
}

/** The attempt of a grant that has not ended. */
export function runOf({ issued, manual }: History, { dueMs, attempt, token }: RunGrant): RunStatus {
  const own = issued?.token === token ? issued : undefined;
  return {
    outcome: "running",
    dueMs,
    startedMs: own?.atMs ?? dueMs,
    attempt,
    ...(own?.member !== undefined && { member: own.member }),
    ...(manual?.dueMs === dueMs && { isManual: true }),
  };
}
