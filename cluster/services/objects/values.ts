/**
 * Validates and encodes the values that users pass to objects.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { decodeValue, encodeValue, hasBinary } from "../../store/values.ts";
import { jsonRule, type SizeRule, tooLarge } from "../../store/value_limits.ts";
import { misuse } from "../../../kit/pure/options.ts";
import { labelOf } from "./failures.ts";
import { MAX_MESSAGE_BYTES, MAX_NAME_LENGTH } from "./limits.ts";

type Named = Parameters<typeof labelOf>[0];

/** Encodes an argument or a result. @throws {TypeError | ClusterError} When it is neither plain data nor `undefined`; `tooLarge`. */
export function encodeOptional(value: unknown, rule: SizeRule): string {
  return value === undefined ? "" : encodeValue(value, MAX_MESSAGE_BYTES, undefined, rule);
}

/** The rule for the arguments or the result of a method. */
export function callRule(object: Named, method: string, what: "arguments" | "result"): SizeRule {
  return () => {
    const verb = what === "result" ? "return from" : "call";
    const action = `${verb} '${method.slice(0, MAX_NAME_LENGTH)}' of the object ${labelOf(object)}`;
    return jsonRule(action, `its ${what}`, MAX_MESSAGE_BYTES);
  };
}

/** Encodes a value whose {@link sizeOf} is limited. @throws {TypeError | ClusterError} When it is not plain data; `tooLarge`. */
export function encodeSized(
  action: string,
  object: Named,
  value: unknown,
  maxBytes: number,
): string {
  if (value instanceof Uint8Array) assertFits(action, object, "it", value.length, maxBytes);
  const rule = () => bytesRule(action, object, "it", maxBytes);
  const text = encodeValue(value, 2 * maxBytes, undefined, rule);
  // No character takes more than three bytes.
  const bytes = 3 * text.length > maxBytes ? sizeOf(text) : 0;
  if (bytes > maxBytes) throw tooLarge(rule(), bytes, !BYTES_PREFIX.test(text) && hasBinary(text));
  return text;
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

/** @throws {ClusterError} `tooLarge`, with the object, the size and the limit. */
export function assertFits(
  action: string,
  object: Named,
  what: string,
  bytes: number,
  maxBytes: number,
): void {
  if (bytes > maxBytes) throw tooLarge(bytesRule(action, object, what, maxBytes), bytes, false);
}

function bytesRule(action: string, object: Named, what: string, maxBytes: number): string {
  return `${action} in the object ${
    labelOf(object)
  } as ${what} must have at most ${maxBytes} bytes`;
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
