/**
 * Encodes the values of stores, settings and objects as JSON with tags. All tags nest inside
 * `$bytes`, the only key that protocol 1 escapes.
 *
 * @module
 */
import { decodeBase64, encodeBase64 } from "@std/encoding";
import { Buffer } from "node:buffer";
import type { State } from "../coordination/core/state.ts";
import { ClusterError } from "../coordination/errors.ts";
import { levelOf, upgradePending } from "../coordination/protocol.ts";

/** Of a store's value or a task's data, as JSON. */
export const MAX_VALUE_LENGTH: number = 1024 * 1024;
const TAG = "$bytes";
const MAX_DEPTH = 500;

/** Decides which types may be encoded: all members must be able to read them. */
export interface Readers {
  readonly state: State;
}

/**
 * Encodes a value. Without `readers` only the types of protocol 1 are accepted.
 *
 * @throws {TypeError} When a part is not plain data, such as a function or a class instance. The message names it.
 * @throws {ClusterError} `tooLarge`, before much is encoded; `upgradePending`.
 */
export function encodeValue(
  value: unknown,
  readers?: Readers,
  maxLength: number = Infinity,
): string {
  const length = lengthAsJson(value, 0, maxLength);
  checkLength(length, maxLength);
  const text = JSON.stringify(
    Number.isNaN(length) ? new Tagger(readers, maxLength).tag(value, "the value", 0) : value,
  );
  checkLength(text.length, maxLength);
  return text;
}

function checkLength(length: number, maxLength: number): void {
  if (!(length > maxLength)) return;
  throw new ClusterError(
    "tooLarge",
    `Cannot encode a value as it must have at most ${maxLength} characters as JSON: current value is ${length} or more`,
  );
}

/** A lower bound, which stops growing beyond `maxLength`. `NaN`: the value needs tags, or is invalid. */
function lengthAsJson(value: unknown, depth: number, maxLength: number): number {
  if (typeof value === "string") return value.length + 2;
  if (typeof value === "boolean" || value === null || Number.isFinite(value)) return 1;
  if (typeof value !== "object" || depth > MAX_DEPTH) return NaN;
  const prototype = Object.getPrototypeOf(value);
  if (prototype !== Array.prototype && (prototype !== Object.prototype || TAG in value)) return NaN;
  const items = Array.isArray(value) ? value : Object.values(value);
  let length = items.length + 1;
  for (let i = 0; i < items.length && length <= maxLength; i++) {
    length += lengthAsJson(items[i], depth + 1, maxLength - length);
  }
  return length;
}

/** Converts a value to JSON data. Types are recognized by their tags, so values of another realm count. */
class Tagger {
  readonly #readers: Readers | undefined;
  readonly #maxLength: number;
  #length = 0;

  constructor(readers: Readers | undefined, maxLength: number) {
    this.#readers = readers;
    this.#maxLength = maxLength;
  }

  tag(value: unknown, path: string, depth: number): unknown {
    if (depth > MAX_DEPTH) {
      throw new TypeError(
        `Cannot encode a value as it must not contain itself, or be more than ${MAX_DEPTH} levels deep: ${
          path.slice(0, 60)
        }…`,
      );
    }
    this.#count(typeof value === "string" || Array.isArray(value) ? value.length + 1 : 1);
    if (
      value === null || typeof value === "string" || typeof value === "boolean" ||
      Number.isFinite(value)
    ) return value;
    if (Array.isArray(value)) {
      return value.map((item, i) => this.tag(item, `${path}[${i}]`, depth + 1));
    }
    const type = Object.prototype.toString.call(value).slice(8, -1);
    const prototype = typeof value === "object" ? Object.getPrototypeOf(value) : undefined;
    if (
      prototype === null || (prototype !== undefined && Object.getPrototypeOf(prototype) === null)
    ) {
      const copy = Object.fromEntries(
        Object.entries(value as object).filter(([, item]) => item !== undefined)
          .map(([name, item]) => [name, this.tag(item, `${path}.${name}`, depth + 1)]),
      );
      return TAG in copy ? { [TAG]: [copy] } : copy;
    }
    const readers = this.#readers;
    const hasNewTypes = readers !== undefined && levelOf(readers.state) >= 2;
    if (type === "Uint8Array") {
      const { buffer, byteOffset, length } = value as Uint8Array;
      this.#count(Math.ceil(length * 4 / 3));
      const base64 = encodeBase64(new Uint8Array(buffer, byteOffset, length));
      return { [TAG]: hasNewTypes && Buffer.isBuffer(value) ? { Buffer: base64 } : base64 };
    }
    const isCollection = type === "Map" || type === "Set";
    if (readers === undefined || !(isCollection || type === "Date" || type === "BigInt")) {
      const what = typeof value === "object"
        ? `a ${value.constructor?.name ?? type}`
        : String(value);
      throw new TypeError(
        `Cannot encode a value as it must be JSON data, Uint8Array, Buffer, Date, Map, Set or bigint: ${path} is ${what}`,
      );
    }
    if (!hasNewTypes) throw upgradePending(readers.state, `encode a ${type}`);
    if (isCollection) this.#count((value as Set<unknown>).size);
    const content = isCollection
      ? this.tag([...value as Set<unknown>], path, depth + 1)
      : String((value as Date).valueOf());
    return { [TAG]: { [type]: content } };
  }

  #count(length: number): void {
    checkLength(this.#length += length, this.#maxLength);
  }
}

/** Decodes a value. Objects and arrays are frozen; the other types are copies. */
export function decodeValue(text: string): unknown {
  const value = JSON.parse(text);
  return typeof value === "object" && text.includes(TAG)
    ? untag(value, Object.freeze)
    : frozen(value);
}

/** Decodes a value that is frozen throughout, so that readers may share it. `undefined` if it has tags. */
export function decodeShared(text: string): unknown {
  return text.includes(TAG) ? undefined : frozen(JSON.parse(text));
}

/** Decodes a value that its owner may change. */
export function decodeMutable(text: string): unknown {
  return untag(JSON.parse(text), (value) => value);
}

function frozen(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  for (const item of Array.isArray(value) ? value : Object.values(value)) frozen(item);
  return Object.freeze(value);
}

function untag(value: unknown, finish: (value: object) => object): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return finish(value.map((item) => untag(item, finish)));
  const { [TAG]: tagged } = value as {
    readonly [TAG]?: string | [object] | Record<string, string>;
  };
  if (typeof tagged === "string") return decodeBase64(tagged);
  if (tagged === undefined || Array.isArray(tagged)) {
    return finish(
      Object.fromEntries(
        Object.entries(tagged?.[0] ?? value).map(([name, item]) => [name, untag(item, finish)]),
      ),
    );
  }
  const [type, content] = Object.entries(tagged)[0] ?? ["", ""];
  switch (type) {
    case "Buffer":
      return Buffer.from(content, "base64");
    case "Date":
      return new Date(Number(content));
    case "BigInt":
      return BigInt(content);
    case "Map":
      return new Map(untag(content, finish) as [unknown, unknown][]);
    case "Set":
      return new Set(untag(content, finish) as unknown[]);
    default:
      throw new TypeError(`Cannot decode a value as its type is unknown: ${type}`);
  }
}
