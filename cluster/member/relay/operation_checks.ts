/**
 * Checks a client's operation. Leaders trust members, so nothing else stands between it and the log.
 *
 * @module
 */
import type { MemberContext } from "../../coordination/member_context.ts";
import { MAX_TTL_MS, type Operation } from "../../store/core/operation.ts";
import type { CallStats } from "../../store/stats.ts";
import { END_CURSOR } from "../../store/table/table.ts";
import { MAX_LARGE_LENGTH } from "../../store/large_values.ts";

/** It has room for a store's name and key, each escaped as in the id of a named request. */
export const MAX_ID_LENGTH: number = 32 * 1024;
/** The longest name of a store, a separator, and the longest key. */
const MAX_KEY_LENGTH = 200 + 1 + 4_096;
/** An update reserves its key for at most a lease. Other writes of the key wait that long. */
const MAX_RESERVATION_MS = 60_000;

/** What an operation counts as in the member's metrics. */
export interface Subject {
  readonly kind: "reads" | "writes" | "procedure" | "other";
  /** The name of the store, or of what a procedure acts on. */
  readonly name: string;
  readonly count: number;
  /** Finds the counters of a procedure's calls. */
  readonly statsOf?: (context: MemberContext, name: string) => CallStats;
}

/** Checks a `call` or `query` as {@link subjectOf} does. It also refuses those of other procedures. */
export type ProcedureCheck = (
  operation: Operation,
  partition: number,
  partitionOf: (key: string) => number,
) => Subject | undefined;

export const OTHER: Subject = { kind: "other", name: "", count: 0 };

/** Returns `undefined` for an operation that no client's handle sends to this partition. */
export function subjectOf(
  operation: Operation,
  partition: number,
  partitionOf: (key: string) => number,
  checks: readonly ProcedureCheck[],
): Subject | undefined {
  const { type, key, text, argument, ttlMs, request, stamp } = operation;
  const idLength = Math.max(request?.[0].length ?? 0, stamp?.client.length ?? 0);
  if (key.length > MAX_KEY_LENGTH || idLength > MAX_ID_LENGTH) return;
  if (!Number.isFinite(argument) || !(ttlMs >= 0 && ttlMs <= MAX_TTL_MS)) return;
  if (type === "acknowledge") return OTHER;
  if (type === "call" || type === "query") {
    return checks.map((check) => check(operation, partition, partitionOf)).find(Boolean);
  }
  const nameLength = key.indexOf("\0");
  if (nameLength < 1 || (text?.length ?? 0) > MAX_LARGE_LENGTH || text === "") return;
  if (type === "scan" || type === "clear" || type === "survey") {
    return Number.isInteger(argument) && argument >= 0 && argument < END_CURSOR ? OTHER : undefined;
  }
  if (type === "count" || partitionOf(key.slice(nameLength + 1)) !== partition) return;
  if (type === "claim" || type === "unclaim") {
    return /^"[\w ]+"$/.test(`${text}`) ? OTHER : undefined;
  }
  if (type === "reserve") return argument <= MAX_RESERVATION_MS ? OTHER : undefined;
  if (type === "unreserve" || type === "fill") return OTHER;
  const kind = type === "get" || type === "read" ? "reads" : "writes";
  return { kind, name: key.slice(0, nameLength), count: 1 };
}
