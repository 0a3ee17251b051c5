/**
 * The entries of a partition's replicated log.
 *
 * @module
 */
import { blankOf } from "../../../kit/pure/blank.ts";
import { tuple } from "../../../kit/pure/tuple.ts";
import { utf8Length } from "../../../kit/pure/utf8_length.ts";

/** The largest encoded change. With its headers it fits the largest message that a member accepts. */
export const MAX_CHANGE_BYTES: number = 160 * 1024 * 1024 - 64 * 1024;

/** In place of a value: the write changes only the expiry time. */
export const KEEP_VALUE = 0;

/** Sets a key to an encoded value; `null` deletes. Without `expiresAtMs`, a wall time, it never expires. */
export type Write = readonly [
  key: string,
  text: string | null | typeof KEEP_VALUE,
  expiresAtMs?: number,
];

/** The wall time at which a write's value expires, or `Infinity`. */
export function expiresAtMsOf(write: Write): number {
  return write.length > 2 ? write[2]! : Infinity;
}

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
export class Change implements Mark {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  readonly position: number;
  readonly epoch: number;
  /** Logical time: it grows with the leaders' monotonic clocks, and ages deduplication records alike on all replicas. */
  readonly timeMs: number;
  readonly writes: readonly Write[];
  readonly request: RequestId | undefined;
  /** What a retry of the request returns. `undefined`: the value of the first write. */
  readonly result: string | null | undefined;

  constructor(
    position: number,
    epoch: number,
    timeMs: number,
    writes: readonly Write[],
    request: RequestId | undefined,
    result: string | null | undefined,
  ) {
    this.position = position;
    this.epoch = epoch;
    this.timeMs = timeMs;
    this.writes = writes;
    this.request = request;
    this.result = result;
  }
}

/** Creates a write that may expire. */
export function writeOf(key: string, text: Write[1], expiresAtMs: number): Write {
  return expiresAtMs === Infinity ? tuple(key, text) : tuple(key, text, expiresAtMs);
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

/** Whether the writes and the result of a change take at most `maxBytes` in a message. */
export function fitsMessage(
  change: Pick<Change, "writes" | "result">,
  maxBytes: number = MAX_CHANGE_BYTES,
): boolean {
  // No character takes more than three bytes, so only a large change is measured.
  if (3 * bytesOfChange(change) <= maxBytes) return true;
  let bytes = encodedBytesOf(change.result);
  for (const [key, text, expiresAtMs] of change.writes) {
    bytes += encodedBytesOf(key) + encodedBytesOf(text) + (expiresAtMs === undefined ? 1 : 8);
    if (bytes > maxBytes) return false;
  }
  return bytes <= maxBytes;
}

/** Short ASCII has a header of one byte, and a string with a lone surrogate is sent as UTF-16. */
function encodedBytesOf(text: unknown): number {
  if (typeof text !== "string") return 1;
  const bytes = text.isWellFormed() ? utf8Length(text) : 2 * text.length;
  return bytes + (bytes === text.length && bytes <= 40 ? 1 : 5);
}

/** Negative when `a` comes before `b`. */
export function compareMarks(a: Mark, b: Mark): number {
  return a.epoch - b.epoch || a.position - b.position;
}
