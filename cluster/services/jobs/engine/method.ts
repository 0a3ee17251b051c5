import type { JobStatus } from "../../../../dashboard/core/job_status.ts";
import type { AnyGrant } from "../core/grant.ts";
import type { ClientTicket } from "../core/locks.ts";
import { jsonMethod, type Method } from "../../../../transport/rpc/method.ts";
import type { ComponentKey } from "../../../coordination/components.ts";

/** Every member serves it, and loads the rest of this module with the first request. */
export const JOBS: Method<unknown, unknown> = jsonMethod("jobs", "control");

/** The member's `JobService`. */
export const JOB_SERVICE: ComponentKey<{ readonly inventory: JobsInventory }> = { name: "jobs" };

/** One member's part in jobs, locks and singletons, for operators. */
export interface JobsInventory {
  /** Those that it schedules. */
  readonly jobs: readonly JobStatus[];
  readonly held: readonly { readonly grant: AnyGrant; readonly ageMs: number }[];
  /** A lock for each waiting call, and all declarations. */
  readonly wanted: readonly Pick<AnyGrant, "kind" | "name">[];
  /** Those that it leads, since no member can ask a client. */
  readonly clientTickets: readonly ClientTicket[];
}
