/**
 * The meaning of each operation. The leader evaluates it against the end of its log, and the log
 * carries the outcome.
 *
 * @module
 */
import { tuple } from "../../../../kit/pure/tuple.ts";
import { utf8Length } from "../../../../kit/pure/utf8_length.ts";
import { END_CURSOR } from "../../table/table.ts";
import { KEEP_VALUE, type Write, writeOf } from "../change.ts";
import { claimOf, isRevoked, revokeAll } from "./claims.ts";
import { CLAIMS, TOMBSTONES } from "../keys.ts";
import type { LogTail } from "./log_tail.ts";
import { ABSENT, type Operation, readResultOf, type Value } from "../operation.ts";
import { Prefix } from "../prefixes/prefix.ts";
import { evaluateCount } from "./window_count.ts";

/** The size of the entries that one request of `list` or `clear` visits. */
export const PAGE_BYTES = 128 * 1024;

/** The clocks of a member. */
export interface Now {
  readonly monotonicMs: number;
  /** Stamps expiry times. */
  readonly wallMs: number;
  /** Entries expire up to this wall time; `-Infinity` until the clock has been checked. */
  readonly expiryMs: number;
}

/** The content of a change. */
export interface Outcome {
  readonly writes: readonly Write[];
  /** JSON, or as in `Change`. */
  readonly result: string | null | undefined;
  /** If there are no writes, a first attempt is answered like a read, without a change. */
  readonly mayGoUnlogged?: boolean;
}

/**
 * A key at the end of the log. An expired entry is deleted through the log before it counts as
 * absent, so that a successor with a slower clock cannot bring it back.
 */
export function current(tail: LogTail, key: string, now: Now): Value {
  const value = tail.get(key);
  if (value.expiresAtMs > now.expiryMs) return value;
  tail.append([[key, null]], now.monotonicMs);
  return ABSENT;
}

/** The committed keys of one page of `scan` or `clear`. */
export function pageOf(
  tail: LogTail,
  { key: prefix, argument }: Operation,
): { keys: readonly string[]; cursor: number } {
  const { entries } = tail.replica;
  const table = entries.tableOf(prefix);
  if (table === undefined) return { keys: [], cursor: END_CURSOR };
  return entries.prefixIndexes.page(table, new Prefix(prefix), argument, PAGE_BYTES);
}

/** Evaluates a write whose conditions hold. */
export function evaluate(tail: LogTail, operation: Operation, now: Now): Outcome {
  const { type, key, argument } = operation;
  if (type === "acknowledge") return { writes: [], result: null };
  if (type === "read") return { writes: [], result: readResultOf(current(tail, key, now)) };
  if (type === "clear") return evaluateClear(tail, operation, now);
  const claim = claimOf(tail, key);
  if (type === "fill" && isRevoked(claim, argument)) return { writes: [], result: "false" };
  const outcome = evaluateOnKey(tail, operation, now);
  if (claim === undefined || type === "touch") return outcome;
  return { writes: [...outcome.writes, [CLAIMS + key, null]], result: outcome.result };
}

/** The first page also takes the claims and the uncommitted keys, which no page would visit. */
function evaluateClear(tail: LogTail, operation: Operation, now: Now): Outcome {
  const { keys, cursor } = pageOf(tail, operation);
  const isFirstPage = operation.argument === 0;
  const isDirty = tail.replica.hasDirtyKeys(operation.key);
  const all = isFirstPage && isDirty
    ? [...new Set([...keys, ...tail.pendingKeys(operation.key)])]
    : keys;
  const writes = all.filter((key) => current(tail, key, now).text !== null).map((
    key,
  ): Write => [key, null]);
  return {
    writes: isFirstPage && tail.mayHaveClaims
      ? [...writes, ...revokeAll(tail, operation.key)]
      : writes,
    result: `[${writes.length},${cursor}]`,
    // An uncommitted deletion may still be lost.
    mayGoUnlogged: keys.length === 0 && !isDirty,
  };
}

function evaluateOnKey(tail: LogTail, operation: Operation, now: Now): Outcome {
  const { type, key, text, argument } = operation;
  const expiresAtMs = expiryOf(operation, now);
  if (type === "set") return { writes: tuple(writeOf(key, text, expiresAtMs)), result: null };
  const old = current(tail, key, now);
  const exists = old.text !== null;
  const keptExpiryMs = exists ? old.expiresAtMs : expiresAtMs;
  switch (type) {
    case "swap":
      return { writes: [writeOf(key, text, keptExpiryMs)], result: undefined };
    case "swapWithTtl":
      return { writes: [writeOf(key, text, expiresAtMs)], result: undefined };
    case "add":
    case "fill":
      return { writes: exists ? [] : [writeOf(key, text, expiresAtMs)], result: String(!exists) };
    case "replace":
      return { writes: exists ? [writeOf(key, text, expiresAtMs)] : [], result: String(exists) };
    case "take":
      return { writes: exists ? [[key, null]] : [], result: old.text };
    case "touch":
      return {
        writes: exists ? [writeOf(key, KEEP_VALUE, expiresAtMs)] : [],
        result: String(exists),
      };
    case "increment": {
      const sum = Number(old.text ?? 0) + argument;
      const result = incrementResultOf(sum, keptExpiryMs);
      return { writes: result === null ? [] : [writeOf(key, String(sum), keptExpiryMs)], result };
    }
    case "count":
      return evaluateCount(operation, old, now.wallMs);
    default:
      throw new TypeError(`Cannot evaluate '${type}' as it is not a write`);
  }
}

/** The wall time at which an entry expires that an operation creates. */
export function expiryOf({ ttlMs }: Operation, now: Now): number {
  return ttlMs === 0 ? Infinity : now.wallMs + ttlMs;
}

/** The result of an `increment`; `null` if the sum is no number or too large. */
export function incrementResultOf(sum: number, expiresAtMs: number): string | null {
  if (!(Math.abs(sum) <= Number.MAX_SAFE_INTEGER)) return null;
  return expiresAtMs === Infinity ? `[${sum}]` : `[${sum},${expiresAtMs}]`;
}

/** Whether writes add to the size of the data. */
export function grows(tail: LogTail, writes: readonly Write[]): boolean {
  const sizeOf = (key: string, text: string | null) =>
    text === null ? 0 : utf8Length(key) + utf8Length(text);
  let growth = 0;
  for (const [key, text] of writes) {
    if (text !== null && key.startsWith(TOMBSTONES)) {
      // The room that a tombstone frees may be used once before it is really free.
      const group = key.slice(TOMBSTONES.length);
      return tail.get(key).text !== null && writes.some(([key]) => key.startsWith(group));
    }
    // The end of a claim makes no room for the value.
    if (text === KEEP_VALUE || (text === null && key.startsWith(CLAIMS))) continue;
    growth += sizeOf(key, text) - sizeOf(key, tail.get(key).text);
  }
  return growth > 0;
}
