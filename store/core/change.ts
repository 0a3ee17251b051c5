/**
 * The entries of a partition's replicated log.
 *
 * @module
 */

/** In place of a value: the write changes only the expiry time. */
export const KEEP_VALUE = 0;

/** Sets a key to an encoded value; `null` deletes. Without `expiresAtMs`, a wall time, it never expires. */
export type Write = readonly [
  key: string,
  text: string | null | typeof KEEP_VALUE,
  expiresAtMs?: number,
];

/** Identifies a request. `oldest` is the lowest sequence number that its client may still retry. */
export type RequestId = readonly [client: string, sequence: number, oldest: number];

/** Identifies one change. Marks grow along a log, by epoch and then by position. */
export interface Mark {
  /** The index in the log, from 1. */
  readonly position: number;
  /** The leader epoch in which the change was created. */
  readonly epoch: number;
}

/** An atomic change. It holds results, never operations, so that replaying it over a newer snapshot is safe. */
export interface Change extends Mark {
  /** Logical time: it grows with the leaders' monotonic clocks, and ages deduplication records alike on all replicas. */
  readonly timeMs: number;
  readonly writes: readonly Write[];
  readonly request: RequestId | undefined;
  /** What a retry of the request returns. `undefined`: the value of the first write. */
  readonly result: string | null | undefined;
}

/** Creates a write that may expire. */
export function writeOf(key: string, text: Write[1], expiresAtMs: number): Write {
  return expiresAtMs === Infinity ? [key, text] : [key, text, expiresAtMs];
}

/** What a retry of the change's request returns. */
export function resultOf({ result, writes }: Change): string | null {
  return result === undefined ? writes[0]?.[1] || null : result;
}

/** Estimates the heap that a change occupies while it is in a log. */
export function bytesOfChange({ writes, result }: Pick<Change, "writes" | "result">): number {
  let bytes = 160 + (result?.length ?? 0);
  for (const write of writes) bytes += 64 + write[0].length + (write[1] || "").length;
  return bytes;
}

/** Negative when `a` comes before `b`. */
export function compareMarks(a: Mark, b: Mark): number {
  return a.epoch - b.epoch || a.position - b.position;
}
