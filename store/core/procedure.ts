/**
 * Operations whose meaning a higher module defines. They share the deduplication, limits and
 * replication of all other operations.
 *
 * @module
 */
import type { Now, Outcome } from "./evaluate.ts";
import type { Operation } from "./operation.ts";

/** The `argument` of a `call` that a full member refuses. The procedure must bound what other calls add. */
export const NEEDS_BUDGET = 1;

/** Evaluates `call` and `query` on one leader, against the end of its log. */
export interface Procedure {
  /** The outcome is always appended, so the procedure may update its own indexes. */
  call(operation: Operation, now: Now, isFull: boolean): Outcome;
  /** Reports a call that a limit has refused. */
  refused?(operation: Operation): void;
  /** Whether a call with {@link NEEDS_BUDGET} would take more memory. If not, a full member accepts it. */
  grows(operation: Operation): boolean;
  /** A key of the consumer that a call is charged to. Only a full member needs it. */
  budgetKeyOf(operation: Operation): string;
  /** The response to a call or to its retry. It may add what the log need not hold twice. */
  respond(operation: Operation, result: string): string;
  query(operation: Operation, now: Now): string | null;
}
