/**
 * A survey looks for a prefix in many partitions of one member. It only reads, so a delayed or
 * repeated one does no harm, and it never waits: what it cannot decide at once is left to the
 * partition's own `scan` or `clear`.
 *
 * @module
 */
import { END_CURSOR } from "../../table/table.ts";
import { PAGE_BYTES } from "../leader/evaluate.ts";
import { CLAIMS } from "../keys.ts";
import type { ScanPosition, Survey } from "../operation.ts";
import type { Prefix } from "./prefix.ts";
import type { PrefixTable } from "./prefix_table.ts";
import type { Replica } from "../replica/replica.ts";

/** A page ends after the entry that fills it. A caller collects all members' surveys, so they leave out large entries. */
const MAX_BYTES = 2 * PAGE_BYTES;

/** A replica with the current state of a prefix; `empty` if the partition has no data; `undefined` if there is none. */
export type Surveyed = Replica | "empty" | undefined;

/** The `text` of a survey: a character for each partition. */
export function encodePartitions(partitions: readonly number[]): string {
  return String.fromCharCode(...partitions);
}

/** Options of {@link survey}. */
export interface SurveyOptions {
  readonly prefix: Prefix;
  readonly prefixTable: PrefixTable;
  /** As {@link encodePartitions} returns them. */
  readonly partitions: string;
  readonly isForClear: boolean;
  readonly find: (partition: number) => Surveyed;
  /** A `list` need not call `find` for these partitions to know that their replicas are current. */
  readonly isQuiet?: readonly boolean[];
  /** Entries that expire by this wall time are left to a `scan`. */
  readonly expiryMs: number;
}

/** Evaluates a survey. It visits about one page in all. */
export function survey(options: SurveyOptions): Survey {
  const { prefix, prefixTable, partitions, isForClear, find, isQuiet, expiryMs } = options;
  const mayHold = prefixTable.lookup(prefix);
  const entries: [string, string][] = [];
  const remaining: ScanPosition[] = [];
  const claimsPrefix = CLAIMS + prefix.text;
  let visitedBytes = 0;

  /** Returns the cursor from which the caller must go on. */
  const visit = (replica: Replica, isNamed: boolean): number => {
    if (isForClear && hasHiddenMatches(replica, prefix.text, claimsPrefix)) return 0;
    const committed = replica.entries;
    const table = isNamed ? committed.tables.get(prefix.namespace) : undefined;
    if (table === undefined) return END_CURSOR;
    let cursor = 0;
    // A page also ends where an unfinished index does, and the next one extends that index.
    while (cursor < END_CURSOR && visitedBytes < PAGE_BYTES) {
      const page = committed.prefixIndexes.page(table, prefix, cursor, PAGE_BYTES - visitedBytes);
      visitedBytes += page.visitedBytes;
      if (page.keys.length > 0) {
        if (isForClear || visitedBytes > MAX_BYTES) break;
        if (page.slots.some((slot) => table.expiry.get(slot) <= expiryMs)) break;
        page.slots.forEach((slot, at) => entries.push([page.keys[at]!, table.textAt(slot)]));
      }
      cursor = page.cursor;
    }
    return cursor;
  };

  for (let at = 0; at < partitions.length; at++) {
    const partition = partitions.charCodeAt(at);
    const isNamed = mayHold(partition);
    if (!isNamed && isQuiet?.[partition] === true) continue;
    const found = find(partition);
    if (found === "empty") continue;
    const cursor = found === undefined ? 0 : visit(found, isNamed);
    if (cursor < END_CURSOR) remaining.push({ partition, cursor: isForClear ? 0 : cursor });
  }
  return { type: "survey", entries, remaining };
}

/** Whether a `clear` would meet uncommitted keys or claims of `getOrSet`, which no page shows. */
function hasHiddenMatches(replica: Replica, prefix: string, claimsPrefix: string): boolean {
  if (replica.hasDirtyKeys(prefix) || replica.hasDirtyKeys(claimsPrefix)) return true;
  const claims = replica.entries.groups.get(CLAIMS);
  return claims !== undefined && claims.values().some((key) => key.startsWith(claimsPrefix));
}
