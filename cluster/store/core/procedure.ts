/**
 * Operations whose meaning a higher module defines. They share the deduplication, limits and
 * replication of all other operations.
 *
 * @module
 */
import type { Now, Outcome } from "./leader/evaluate.ts";
import type { Operation } from "./operation.ts";

/** The `argument` of a `call` that a full member refuses. The procedure must bound what other calls add. */
export const NEEDS_BUDGET = 1;
/** The `argument` of a `call` that its sender may have to continue, so no later call is pipelined behind it. */
export const HAS_PAGES = 2;

/** Tells which changes the queries of a key depend on, so that they wait for no others. */
export interface Dependencies {
  /** No later change of the leader's log affects the result. */
  lastChangeOf(key: string): number;
  /** Whether writes of these keys would affect the result. */
  isAffectedBy(key: string, written: ReadonlySet<string>): boolean;
}

/** Evaluates `call` and `query` on one leader, against the end of its log. */
export interface Procedure {
  /** The procedure may update its own indexes: the outcome is appended, or {@link abort} follows. */
  call(operation: Operation, now: Now, isFull: boolean): Outcome;
  /**
   * The last call has thrown, or its outcome is too large to replicate. None of its writes is appended, and the
   * executor has removed the procedure, whose indexes are now wrong. Its host loads another, as
   * a new leader does.
   *
   * @param thrown A bug, which the host reports. Stopping the member would pass it on to the next leader.
   * @returns The result that is logged instead. It must lead the sender to an end, not to the same call.
   */
  abort(operation: Operation, thrown: { readonly error: unknown } | undefined): string;
  /** Reports a call that a limit has refused. */
  refused?(operation: Operation): void;
  /**
   * Whether a call would take more memory. It then waits while a full member expects room, and
   * otherwise fails if it has {@link NEEDS_BUDGET}.
   */
  grows(operation: Operation): boolean;
  /** The length of the longest value in a call, if the limit on the values of stores applies to it. */
  valueLengthOf?(operation: Operation): number;
  /** Whether deleted data is still being removed, so that a call that grows waits instead of failing. */
  expectsRoom?(operation: Operation): boolean;
  /** A key of the consumer that a call is charged to. Only a full member needs it. */
  budgetKeyOf(operation: Operation): string;
  /** The response to a call or to its retry. It may add what the log need not hold twice. */
  respond(operation: Operation, result: string): string;
  query(operation: Operation, now: Now): string | null;
  /** Without them, a query waits for the commit of all earlier calls. */
  readonly dependencies?: Dependencies;
  /** Whether deleted data is still being removed, and its entries may be all that is left. */
  isEmptying?(): boolean;
}
