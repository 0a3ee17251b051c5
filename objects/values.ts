/**
 * Validates and encodes the values that users pass to objects.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { ClusterError } from "../coordination/errors.ts";
import { decodeValue, encodeValue } from "../store/values.ts";
import { misuse } from "../kit/pure/options.ts";
import { MAX_NAME_LENGTH } from "./limits.ts";

/** Encodes plain data or `undefined`. @throws {TypeError} When it is neither. */
export function encodeOptional(value: unknown): string {
  return value === undefined ? "" : encodeValue(value);
}

/** Reads what {@link encodeOptional} wrote. */
export function decodeOptional(text: string): unknown {
  return text === "" ? undefined : decodeValue(text);
}

const BYTES_PREFIX = '{"$bytes":"';

/**
 * The size of an encoded value for limits: the length of a `Uint8Array`, or else that of its JSON.
 */
export function sizeOf(text: string): number {
  return text.startsWith(BYTES_PREFIX)
    ? Buffer.byteLength(text.slice(BYTES_PREFIX.length, -2), "base64")
    : Buffer.byteLength(text);
}

/** @throws {ClusterError} `tooLarge`, with size and limit. */
export function assertFits(action: string, what: string, bytes: number, maxBytes: number): void {
  if (bytes <= maxBytes) return;
  const rule = `${what} must have at most ${maxBytes} bytes`;
  throw new ClusterError("tooLarge", misuse(action, rule, bytes));
}

/** @throws {TypeError} When it is not a well-formed string. @throws {RangeError} When it is too long. */
export function assertName(action: string, what: string, name: string): void {
  if (typeof name !== "string" || !name.isWellFormed()) {
    throw new TypeError(misuse(action, `'${what}' must be a well-formed string`, name));
  }
  if (name.length > MAX_NAME_LENGTH) {
    const rule = `'${what}' must have at most ${MAX_NAME_LENGTH} characters`;
    throw new RangeError(misuse(action, rule, name.length));
  }
}
