/**
 * Validates and encodes the values that users pass to objects.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { ClusterError } from "../../coordination/errors.ts";
import { decodeValue, encodeValue, type Readers } from "../../store/values.ts";
import { misuse } from "../../../kit/pure/options.ts";
import { MAX_MESSAGE_BYTES, MAX_NAME_LENGTH } from "./limits.ts";

/** Encodes plain data or `undefined`. @throws {TypeError} When it is neither. */
export function encodeOptional(
  value: unknown,
  readers: Readers,
  maxLength: number = MAX_MESSAGE_BYTES,
): string {
  return value === undefined ? "" : encodeValue(value, readers, maxLength);
}

/** Reads what {@link encodeOptional} wrote. */
export function decodeOptional(text: string): unknown {
  return text === "" ? undefined : decodeValue(text);
}

const BYTES_PREFIX = /^\{"\$bytes":(\{"Buffer":)?"/;

/**
 * The size of an encoded value for limits: the length of a `Uint8Array`, or else that of its JSON.
 */
export function sizeOf(text: string): number {
  const prefix = BYTES_PREFIX.exec(text)?.[0];
  return prefix !== undefined
    ? Buffer.byteLength(text.slice(prefix.length, text.lastIndexOf('"')), "base64")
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
