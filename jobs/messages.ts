/**
 * What members ask each other about locks, duties and jobs.
 *
 * @module
 */
import type { MemberContext } from "../coordination/member_context.ts";
import { ClusterError } from "../coordination/errors.ts";
import type { Claim } from "./core/claims.ts";
import type { Declaration } from "./core/declarations.ts";
import type { AnyTurn } from "./core/grant.ts";

/** What a session has to tell the leader of a partition. */
export interface Wishes {
  readonly type: "wishes";
  readonly session: number;
  /** Grows with each message: one that is late must not replace newer declarations. */
  readonly number: number;
  /** All of this partition; left out while the leader knows them. */
  readonly declarations?: readonly Declaration[];
  readonly waits: readonly (readonly [id: number, name: string])[];
  readonly cancels: readonly number[];
}

export type LeaderRequest =
  | Wishes
  | { readonly type: "claim"; readonly name: string } & Claim
  | { readonly type: "reliesOn"; readonly session: number }
  | { readonly type: "stats"; readonly name: string };

export type LeaderQuestion = LeaderRequest & { readonly partition: number; readonly reign: number };

export type Question =
  | LeaderQuestion
  | { readonly type: "offer"; readonly partition: number; readonly turn: AnyTurn }
  | { readonly type: "clock" };

/** Asks the member that has a session, be it this one. `null`: no answer, or none yet; ask again. Never rejects. */
export type Ask = <T>(session: number, question: Question) => Promise<T | null>;

/** So long a leader is looked for before a call fails. */
export const PATIENCE_MS = 30_000;

/** The pause after so many tries in a row have failed. */
export function backoffMs(failures: number): number {
  return Math.min(250, 5 * 2 ** failures);
}

/** Waits so long, or until `signal` aborts. */
export function pause({ clock }: MemberContext, ms: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const end = () => {
      cancel();
      signal.removeEventListener("abort", end);
      resolve();
    };
    const cancel = clock.setTimer(ms, end);
    signal.addEventListener("abort", end);
  });
}

/** What a promise gives, or `null` if it takes longer. */
export function within<T>(
  { clock }: MemberContext,
  ms: number,
  promise: Promise<T>,
): Promise<T | null> {
  return new Promise((resolve, reject) => {
    promise.then(resolve, reject).finally(clock.setTimer(ms, () => resolve(null)));
  });
}

/** The error of a call that no leader confirmed. */
export function unanswered(action: string, name: string): ClusterError {
  return new ClusterError(
    "noMajority",
    `Cannot ${action} as no leader of "${name}" confirmed it in time: see cluster.health`,
  );
}

/** The error of a call for which there is no room. */
export function full(action: string, name: string): ClusterError {
  return new ClusterError(
    "full",
    `Cannot ${action} as a member that holds "${name}" is full: delete data, or add members`,
  );
}
