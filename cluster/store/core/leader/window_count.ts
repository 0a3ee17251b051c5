/**
 * The operation `count`: an increment that applies only to the window that it names. The entry is an
 * ordinary counter that expires with its window, so `increment` works on it too.
 *
 * @module
 */
import { type Write, writeOf } from "../change.ts";
import type { Operation, Value } from "../operation.ts";

/** A new window starts at most this long, and a tenth of its length, before its first batch arrives. */
const MAX_BACKDATING_MS = 1_000;

/**
 * A window's end in wall time. A sender that knows no window sets `isProposed`, and names the end of
 * one that would start with its first hit.
 */
export type WindowName = readonly [endMs: number, isProposed: boolean];

/** The key's window after a `count`. */
export interface CountedWindow {
  readonly endMs: number;
  /** By the leader's clock, when it evaluated the operation. */
  readonly remainingMs: number;
  readonly count: number;
  /** Whether the batch belongs to this window, and so is included in `count`. */
  readonly isCounted: boolean;
}

/** The result is a {@link CountedWindow} as JSON, `"null"` without a window, or `null` for invalid input. */
export function evaluateCount(
  { key, text, argument: hits, ttlMs: windowMs }: Operation,
  old: Value,
  wallMs: number,
): { readonly writes: readonly Write[]; readonly result: string | null } {
  const name = parseName(text);
  const isCounter = old.text === null || old.expiresAtMs < Infinity;
  if (
    name === undefined || !isCounter || !(windowMs > 0) ||
    !(Math.abs(Number(old.text) + hits) <= Number.MAX_SAFE_INTEGER)
  ) return { writes: [], result: null };
  const [namedMs, isProposed] = name;
  const isOpen = old.text !== null && old.expiresAtMs > wallMs;
  if (!isOpen && !isProposed) return { writes: [], result: "null" };
  const endMs = isOpen ? old.expiresAtMs : newWindowEndMs(namedMs, windowMs, wallMs);
  const isCounted = isProposed ? namedMs >= endMs : namedMs === endMs;
  const count = (isOpen ? Number(old.text) : 0) + (isCounted ? hits : 0);
  const counted: CountedWindow = { endMs, remainingMs: endMs - wallMs, count, isCounted };
  const isChanged = !isOpen || (isCounted && hits !== 0);
  return {
    writes: isChanged ? [writeOf(key, String(count), endMs)] : [],
    result: JSON.stringify(counted),
  };
}

function newWindowEndMs(proposedMs: number, windowMs: number, wallMs: number): number {
  const ageMs = wallMs + windowMs - proposedMs;
  const isRecent = ageMs >= 0 && ageMs <= Math.min(MAX_BACKDATING_MS, windowMs / 10);
  return isRecent ? proposedMs : wallMs + windowMs;
}

function parseName(text: string | null): WindowName | undefined {
  const match = /^\[(\d{1,16}),(true|false)\]$/.exec(text ?? "");
  return match === null ? undefined : [Number(match[1]), match[2] === "true"];
}
