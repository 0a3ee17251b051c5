/**
 * Per-call options of a node.
 *
 * @module
 */
import type { CommandSession } from "../driver/command.ts";
import type { Index } from "../core/entry.ts";

/** Options of every asynchronous call. */
export interface CallOptions {
  /** Aborts the wait. The operation may still take effect. */
  readonly signal?: AbortSignal;
  /** The timeout in milliseconds, 0 or more. Defaults to the node's `timeoutMs`. */
  readonly timeoutMs?: number;
}

/** Options of `RaftNode.propose`. */
export interface ProposeOptions extends CallOptions {
  /**
   * Maximum milliseconds before the append, 0 or more. Defaults to the node's `enqueueTimeoutMs`.
   */
  readonly enqueueTimeoutMs?: number;
  /**
   * Identifies the command across retries, so the group applies it once however often and on
   * whichever member it is proposed. Required to retry safely after an `unknown` outcome.
   */
  readonly session?: CommandSession;
}

/** Options of `RaftNode.changeMembership`. */
export interface ChangeOptions extends CallOptions {
  /** Applies the change only if the active configuration is at this index. */
  readonly expectedConfigIndex?: Index;
  /**
   * Applies the change even if no majority of the new voters is reachable. Until one is, nothing
   * commits, including this change.
   *
   * @default {false}
   */
  readonly force?: boolean;
}

/** The names in {@link CallOptions}. */
export const CALL_OPTIONS: readonly string[] = ["signal", "timeoutMs"];
/** The names in {@link ProposeOptions}. */
export const PROPOSE_OPTIONS: readonly string[] = [
  "signal",
  "timeoutMs",
  "enqueueTimeoutMs",
  "session",
];
/** The names in {@link ChangeOptions}. */
export const CHANGE_OPTIONS: readonly string[] = [
  "signal",
  "timeoutMs",
  "expectedConfigIndex",
  "force",
];

/** Returns the call's timeout or the default. @throws {RangeError} When it is invalid. */
export function resolveTimeoutMs(
  name: "timeoutMs" | "enqueueTimeoutMs",
  options: ProposeOptions,
  byDefault: number,
): number {
  const ms: unknown = options[name] ?? byDefault;
  if (typeof ms === "number" && ms >= 0) return ms;
  throw new RangeError(
    `Cannot wait as '${name}' must be a number of at least 0: current value is ${ms}`,
  );
}
