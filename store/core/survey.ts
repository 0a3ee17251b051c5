/**
 * A survey looks for a prefix in all partitions that one member leads. It only reads, so a delayed or
 * repeated one does no harm, and it never waits: what it cannot decide at once is left to the
 * partition's own `scan` or `clear`.
 *
 * @module
 */
import { END_CURSOR } from "../table/table.ts";
import { revokeAll } from "./claims.ts";
import { PAGE_BYTES } from "./evaluate.ts";
import type { LogTail } from "./log_tail.ts";
import { FOR_CLEAR, type Operation, type ScanPosition, type Survey } from "./operation.ts";
import { Prefix } from "./prefix.ts";

/** A page ends after the entry that fills it. A caller collects all members' surveys, so they leave out large entries. */
const MAX_BYTES = 2 * PAGE_BYTES;

/** The log of a partition's ready leader; `empty` if it has no data; `undefined` if this member cannot serve it. */
export type Surveyed = LogTail | "empty" | undefined;

/** The `text` of a survey: a character for each partition. */
export function encodePartitions(partitions: readonly number[]): string {
  return String.fromCharCode(...partitions);
}

/** Evaluates a survey. @param expiryMs Entries that expire by this wall time are left to a `scan`. */
export function survey(
  { key, text, argument }: Operation,
  find: (partition: number) => Surveyed,
  expiryMs: number,
): Survey {
  const prefix = new Prefix(key), partitions = text ?? "";
  const entries: [string, string][] = [];
  const remaining: ScanPosition[] = [];
  let visitedBytes = 0;

  /** Returns the cursor from which the caller must go on. */
  const visit = (tail: LogTail): number => {
    if (argument === FOR_CLEAR && hasHiddenMatches(tail, key)) return 0;
    const committed = tail.replica.entries;
    const table = committed.tables.get(prefix.namespace);
    if (table === undefined) return END_CURSOR;
    if (visitedBytes >= PAGE_BYTES) return 0;
    const page = committed.prefixIndexes.page(table, prefix, 0, PAGE_BYTES - visitedBytes);
    visitedBytes += page.visitedBytes;
    if (page.keys.length === 0 && page.cursor === END_CURSOR) return END_CURSOR;
    if (argument === FOR_CLEAR || visitedBytes > MAX_BYTES) return 0;
    const values = page.keys.map((key) => committed.peek(key));
    if (values.some(({ expiresAtMs }) => expiresAtMs <= expiryMs)) return 0;
    values.forEach(({ text }, at) => entries.push([page.keys[at]!, text!]));
    return page.cursor;
  };

  for (let at = 0; at < partitions.length; at++) {
    const partition = partitions.charCodeAt(at);
    const found = find(partition);
    if (found === "empty") continue;
    const cursor = found === undefined ? 0 : visit(found);
    if (cursor < END_CURSOR) remaining.push({ partition, cursor });
  }
  return { type: "survey", entries, remaining };
}

/** Whether a `clear` would meet uncommitted keys or claims of `getOrSet`, which no page shows. */
function hasHiddenMatches(tail: LogTail, prefix: string): boolean {
  if (tail.replica.hasDirtyKeys(prefix)) return true;
  return tail.mayHaveClaims && revokeAll(tail, prefix).length > 0;
}
