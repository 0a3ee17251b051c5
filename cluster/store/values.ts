/**
 * Encodes the values of stores, settings and objects as JSON with tags. All tags nest inside
 * `$bytes`, the only key that protocol 1 escapes.
 *
 * @module
 */
import { blankOf } from "../../kit/pure/blank.ts";
import { encodeBase64 } from "@std/encoding";
import { Buffer } from "node:buffer";
import { bufferFromBase64, bytesFromBase64 } from "../../kit/base64.ts";
import { hidesContent } from "./hidden_content.ts";
import {
  type Convert,
  type Fields,
  isPlainObject,
  MAX_DEPTH,
  storedFormOf,
  typeOf,
} from "./value_forms.ts";
import { jsonRule, type SizeRule, tooLarge } from "./value_limits.ts";

/** Of a store's value or a task's data, as JSON. */
export const MAX_VALUE_LENGTH: number = 1024 * 1024;
const TAG = "$bytes";
const PARTS_PER_CHUNK = 4_096;
/** A value that grows beyond this length is measured, which refuses it much sooner than writing would. */
const MEASURE_AFTER_LENGTH = 128 * 1024;
const MIN_TAGGED_LENGTH = `{"${TAG}":{"Set":[]}}`.length;
/** Decodes to `undefined`. */
export const NO_VALUE: string = `{"${TAG}":{"Undefined":""}}`;

/**
 * Encodes a value.
 *
 * @param convert Replaces each part of a value that is not plain JSON, as {@link storedFormOf} does.
 * @param rule Names the value's place and limit in the error `tooLarge`.
 * @throws {TypeError} When a part is not plain data, such as a function or a class instance. The message names it.
 * @throws {ClusterError} `tooLarge`, without encoding the rest.
 */
export function encodeValue(
  value: unknown,
  maxLength: number = Infinity,
  convert?: Convert,
  rule?: SizeRule,
): string {
  return encode(value, true, maxLength, convert, rule);
}

/** As {@link encodeValue}, but accepts only JSON data and bytes, and writes a `Buffer` as a `Uint8Array`. */
export function encodeBasicValue(value: unknown, maxLength: number = Infinity): string {
  return encode(value, false, maxLength);
}

function encode(
  value: unknown,
  allowsAllTypes: boolean,
  maxLength: number,
  convert?: Convert,
  rule?: SizeRule,
): string {
  const text = estimateLength(value, 0, maxLength) <= maxLength
    ? JSON.stringify(value)
    : new ValueWriter(allowsAllTypes, maxLength, convert, rule).encode(value);
  if (text.length > maxLength) refuse(rule, maxLength, text.length, false);
  return text;
}

/** Encodes a store's value, a task's data or a channel's message, which may contain class instances. */
export function encodeStored(
  value: unknown,
  maxLength: number,
  rule?: SizeRule,
): string {
  return encodeValue(value, maxLength, storedFormOf, rule);
}

/** The rule for the values of a store. */
export function storeRule(store: string): SizeRule {
  return () => jsonRule(`write to the store ${JSON.stringify(store)}`, "a value", MAX_VALUE_LENGTH);
}

/** Whether an encoded value contains binary data. */
export function hasBinary(text: string): boolean {
  return /\{"\$bytes":(\{"Buffer":)?"/.test(text);
}

function refuse(
  rule: SizeRule | undefined,
  maxLength: number,
  size: number | string,
  hasBinary: boolean,
): never {
  throw tooLarge(rule?.() ?? jsonRule("encode a value", "it", maxLength), size, hasBinary);
}

/**
 * Roughly the length as JSON, and at least a sixth of it. It stops growing beyond `maxLength`.
 * `NaN`: the value needs tags, or is invalid.
 */
function estimateLength(value: unknown, depth: number, maxLength: number): number {
  if (typeof value === "string") return value.length + 2;
  if (typeof value === "boolean" || value === null) return 4;
  if (Number.isFinite(value)) return ((value as number) | 0) === value ? 2 : 12;
  if (typeof value !== "object" || depth > MAX_DEPTH) return NaN;
  const prototype = Object.getPrototypeOf(value);
  let length = 2;
  if (prototype === Array.prototype && Array.isArray(value)) {
    length += value.length;
    for (let i = 0; i < value.length && length <= maxLength; i++) {
      length += estimateLength(value[i], depth + 1, maxLength - length);
    }
    return length;
  }
  if (prototype !== Object.prototype || TAG in value) return NaN;
  for (const name in value) {
    length += name.length + 4 +
      estimateLength((value as Fields)[name], depth + 1, maxLength - length);
    if (!(length <= maxLength)) break;
  }
  return length;
}

/** A lower bound of the length with tags. It stops growing beyond `maxLength`. `NaN`: the value is too deep. */
function minLength(value: unknown, depth: number, maxLength: number): number {
  if (typeof value === "string") return value.length + 2;
  if (typeof value === "bigint" || value instanceof Date) return MIN_TAGGED_LENGTH;
  if (typeof value !== "object" || value === null) return 1;
  if (depth > MAX_DEPTH) return NaN;
  let length = 1;
  if (Array.isArray(value) || value instanceof Set || value instanceof Map) {
    for (const item of value) {
      length += 1 + minLength(item, depth + 1, maxLength - length);
      if (!(length <= maxLength)) break;
    }
  } else if (value instanceof Uint8Array) length += value.length;
  else if (isPlainObject(value) && typeof value.toJSON !== "function") {
    for (const name of Object.keys(value)) {
      const item = value[name];
      if (item === undefined) continue;
      length += name.length + 4 + minLength(item, depth + 1, maxLength - length);
      if (!(length <= maxLength)) break;
    }
  }
  return length;
}

/**
 * Writes one value as JSON with tags, and stops at the limit. Types are recognized by their tags, so
 * values of another realm count.
 */
class ValueWriter {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  readonly #allowsAllTypes: boolean;
  readonly #maxLength: number;
  readonly #convert: Convert | undefined;
  readonly #rule: SizeRule | undefined;
  readonly #ancestors: unknown[] = [];
  #root: unknown;
  /** Joined into `#text` in chunks, since a short string takes many times its length. */
  #parts: string[] = [];
  #text = "";
  #length = 0;
  #isMeasured = false;
  #hasBinary = false;

  constructor(
    allowsAllTypes: boolean,
    maxLength: number,
    convert: Convert | undefined,
    rule: SizeRule | undefined,
  ) {
    this.#rule = rule;
    this.#convert = convert;
    this.#allowsAllTypes = allowsAllTypes;
    this.#maxLength = maxLength;
  }

  encode(value: unknown): string {
    const form = this.#convert?.(value);
    this.#root = form === undefined ? value : form;
    this.#value(this.#root, value, "the value", 0);
    return this.#text + this.#parts.join("");
  }

  /** @param source The part before its conversion. Only its identity reveals a cycle. */
  #value(value: unknown, source: unknown, path: string, depth: number): void {
    if (depth > MAX_DEPTH || (typeof value === "object" && this.#ancestors.includes(source))) {
      throw new TypeError(
        `Cannot encode a value as it must not contain itself, or be more than ${MAX_DEPTH} levels deep: ${
          path.slice(0, 60)
        }…`,
      );
    }
    if (typeof value === "string") return this.#string(value);
    if (value === null || typeof value === "boolean" || Number.isFinite(value)) {
      return this.#write(String(value));
    }
    this.#ancestors.push(source);
    if (Array.isArray(value)) this.#list(value, value.length, path, depth);
    else if (isPlainObject(value)) this.#object(value, path, depth);
    else this.#tagged(value, path, depth);
    this.#ancestors.pop();
  }

  #list(items: Iterable<unknown>, count: number, path: string, depth: number): void {
    this.#assertRoom(2 * count);
    this.#write("[");
    let index = 0;
    for (const item of items) {
      if (index > 0) this.#write(",");
      const isHole = item === undefined && Array.isArray(items) && !(index in items);
      const form = this.#convert ? this.#convert(item) : item;
      this.#value(isHole ? null : form, item, `${path}[${index++}]`, depth + 1);
    }
    this.#write("]");
  }

  #object(fields: Fields, path: string, depth: number): void {
    const names = Object.keys(fields);
    const isEscaped = fields[TAG] !== undefined && names.includes(TAG);
    this.#write(isEscaped ? `{"${TAG}":[{` : "{");
    let count = 0;
    for (const name of names) {
      const field = fields[name];
      const item = this.#convert ? this.#convert(field) : field;
      if (item === undefined) continue;
      if (count++ > 0) this.#write(",");
      this.#string(name);
      this.#write(":");
      this.#value(item, field, `${path}.${name}`, depth + 1);
    }
    this.#write(isEscaped ? "}]}" : "}");
  }

  #tagged(value: unknown, path: string, depth: number): void {
    const type = typeOf(value);
    if (type === "Uint8Array") {
      const { buffer, byteOffset, length } = value as Uint8Array;
      this.#hasBinary = true;
      this.#assertRoom(Math.ceil(length * 4 / 3));
      const base64 = `"${encodeBase64(new Uint8Array(buffer, byteOffset, length))}"`;
      const content = this.#allowsAllTypes && Buffer.isBuffer(value)
        ? `{"Buffer":${base64}}`
        : base64;
      return this.#write(`{"${TAG}":${content}}`);
    }
    const isCollection = type === "Map" || type === "Set";
    if (!this.#allowsAllTypes || !(isCollection || type === "Date" || type === "BigInt")) {
      const what = typeof value === "object"
        ? `a ${value!.constructor?.name ?? type}`
        : String(value);
      if (this.#convert !== undefined && type === "Object" && hidesContent(value)) {
        throw new TypeError(
          `Cannot encode a value as an instance without public data would become {}: ${path} is ${what}. Give its class a toJSON(), or pass plain data`,
        );
      }
      throw new TypeError(
        `Cannot encode a value as it must be JSON data, Uint8Array, Buffer, Date, Map, Set or bigint: ${path} is ${what}`,
      );
    }
    // Hexadecimal digits take linear time to compute, unlike decimal ones.
    if (typeof value === "bigint") this.#assertRoom(value.toString(16).length);
    this.#write(`{"${TAG}":{"${type}":`);
    if (isCollection) {
      this.#list(value as Set<unknown>, (value as Set<unknown>).size, path, depth + 1);
    } else this.#string(String((value as Date).valueOf()));
    this.#write("}}");
  }

  #string(text: string): void {
    this.#assertRoom(text.length + 2);
    this.#write(JSON.stringify(text));
  }

  #assertRoom(length: number): void {
    this.#check(this.#length + length);
  }

  #check(length: number): void {
    if (length > this.#maxLength) {
      refuse(this.#rule, this.#maxLength, `${length} or more`, this.#hasBinary);
    }
  }

  #write(part: string): void {
    this.#check(this.#length += part.length);
    if (this.#parts.push(part) < PARTS_PER_CHUNK) return;
    this.#text += this.#parts.join("");
    this.#parts = [];
    if (this.#isMeasured || this.#length < MEASURE_AFTER_LENGTH) return;
    this.#isMeasured = true;
    this.#check(minLength(this.#root, 0, this.#maxLength));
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
  const value = JSON.parse(text);
  return text.includes(TAG) ? untag(value, (part) => part) : value;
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
  if (typeof tagged === "string") return bytesFromBase64(tagged);
  if (tagged === undefined || Array.isArray(tagged)) {
    return finish(
      Object.fromEntries(
        Object.entries(tagged?.[0] ?? value).map(([name, item]) => [name, untag(item, finish)]),
      ),
    );
  }
  const [type, content] = Object.entries(tagged)[0] ?? ["", ""];
  switch (type) {
    case "Undefined":
      return undefined;
    case "Buffer":
      return bufferFromBase64(content);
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
