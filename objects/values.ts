/**
 * Checks what users give to objects, and makes texts of it.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { ClusterError } from "../coordination/errors.ts";
import { decodeValue, encodeValue } from "../store/values.ts";
import { misuse } from "../kit/pure/options.ts";
import { MOST_NAME_LENGTH } from "./limits.ts";

/** Plain data or `undefined`, as text. @throws {TypeError} When it is neither. */
export function packed(value: unknown): string {
  return value === undefined ? "" : encodeValue(value);
}

/** Reads what {@link packed} wrote. */
export function unpacked(text: string): unknown {
  return text === "" ? undefined : decodeValue(text);
}

const BYTES_BEGIN = '{"$bytes":"';

/** What a packed value counts for: a `Uint8Array` its length, all else its JSON. */
export function sizeOf(text: string): number {
  return text.startsWith(BYTES_BEGIN)
    ? Buffer.byteLength(text.slice(BYTES_BEGIN.length, -2), "base64")
    : Buffer.byteLength(text);
}

/** @throws {ClusterError} `tooLarge`, with size and limit. */
export function assertFits(action: string, what: string, bytes: number, mostBytes: number): void {
  if (bytes <= mostBytes) return;
  const rule = `${what} must have at most ${mostBytes} bytes`;
  throw new ClusterError("tooLarge", misuse(action, rule, bytes));
}

/** @throws {TypeError} When it is no text, or one that UTF-8 cannot hold. @throws {RangeError} When it is too long. */
export function assertName(action: string, what: string, name: string): void {
  if (typeof name !== "string" || !name.isWellFormed()) {
    throw new TypeError(misuse(action, `'${what}' must be a well-formed string`, name));
  }
  if (name.length > MOST_NAME_LENGTH) {
    const rule = `'${what}' must have at most ${MOST_NAME_LENGTH} characters`;
    throw new RangeError(misuse(action, rule, name.length));
  }
}
