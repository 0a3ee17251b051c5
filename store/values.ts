/**
 * Plain data as text: what JSON has, and `Uint8Array`.
 *
 * @module
 */
import { decodeBase64, encodeBase64 } from "../kit/pure/base64.ts";

/** The only name of an object that stands for bytes. */
const BYTES = "$bytes";
const MOST_DEPTH = 500;

/**
 * Writes a value.
 *
 * @throws {TypeError} When a part of it cannot travel: a function, a class of its own, `undefined` in a list, a number that is none. It is named.
 */
export function encodeValue(value: unknown): string {
  return JSON.stringify(isJson(value, 0) ? value : plain(value, "the value", 0));
}

/** Whether it can be written as it is. */
function isJson(value: unknown, depth: number): boolean {
  if (typeof value === "string" || typeof value === "boolean" || value === null) return true;
  if (typeof value !== "object" || depth > MOST_DEPTH) return Number.isFinite(value);
  const proto = Object.getPrototypeOf(value);
  if (proto !== Array.prototype && (proto !== Object.prototype || BYTES in value)) return false;
  return (Array.isArray(value) ? value : Object.values(value)).every((one) =>
    isJson(one, depth + 1)
  );
}

function plain(value: unknown, path: string, depth: number): unknown {
  if (depth > MOST_DEPTH) {
    throw new TypeError(
      `Cannot keep a value as it must not contain itself, or be more than ${MOST_DEPTH} levels deep: ${
        path.slice(0, 60)
      }…`,
    );
  }
  if (value === null || typeof value === "string" || typeof value === "boolean") return value;
  if (typeof value === "number" && Number.isFinite(value)) return value;
  if (value instanceof Uint8Array) return { [BYTES]: encodeBase64(value) };
  if (Array.isArray(value)) return value.map((one, i) => plain(one, `${path}[${i}]`, depth + 1));
  const proto = typeof value === "object" ? Object.getPrototypeOf(value) : undefined;
  if (proto === Object.prototype || proto === null) {
    const entries = Object.entries(value as object).filter(([, one]) => one !== undefined);
    const copy = Object.fromEntries(
      entries.map(([name, one]) => [name, plain(one, `${path}.${name}`, depth + 1)]),
    );
    // A user's own object of that shape is wrapped once more.
    return BYTES in copy ? { [BYTES]: [copy] } : copy;
  }
  throw new TypeError(
    `Cannot keep a value as it must be what JSON has, or Uint8Array: ${path} is ${
      typeof value === "object"
        ? `a ${value!.constructor?.name ?? "strange object"}`
        : String(value)
    }`,
  );
}

/** Reads what {@link encodeValue} wrote. Frozen, but for bytes, which are a copy. */
export function decodeValue(text: string): unknown {
  const value = JSON.parse(text);
  return typeof value === "object" && text.includes(BYTES) ? read(value) : frozen(value);
}

function frozen(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  for (const one of Array.isArray(value) ? value : Object.values(value)) frozen(one);
  return Object.freeze(value);
}

function read(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return Object.freeze(value.map(read));
  const { [BYTES]: bytes } = value as { readonly [BYTES]?: unknown };
  if (typeof bytes === "string") return decodeBase64(bytes);
  const own = Array.isArray(bytes) ? bytes[0] as object : value;
  return Object.freeze(
    Object.fromEntries(Object.entries(own).map(([name, one]) => [name, read(one)])),
  );
}
