/**
 * Encodes the values of stores, settings and objects as JSON with tags. All tags nest inside
 * `$bytes`, the only key that protocol 1 escapes.
 *
 * @module
 */
import { blankOf } from "../../kit/pure/blank.ts";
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

/** Of a task's data, as JSON. A store's value is large beyond it. */
export const MAX_VALUE_LENGTH: number = 1024 * 1024;
const TAG = "$bytes";
/** A value that grows beyond this length is measured, which refuses it much sooner than tagging would. */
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
  const text = JSON.stringify(
    estimateLength(value, 0, maxLength) <= maxLength
      ? value
      : new Tagger(allowsAllTypes, maxLength, convert, rule).tag(value),
  );
  if (text.length > maxLength) refuse(rule, maxLength, text.length, hasBinary(text));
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
    const field = (value as Fields)[name];
    if (field === undefined) continue;
    length += name.length + 4 + estimateLength(field, depth + 1, maxLength - length);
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
 * Makes the plain JSON data that stands for one value, and stops at the limit. Types are recognized by
 * their tags, so values of another realm count.
 */
class Tagger {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  readonly #allowsAllTypes: boolean;
  readonly #maxLength: number;
  readonly #convert: Convert | undefined;
  readonly #rule: SizeRule | undefined;
  readonly #ancestors: unknown[] = [];
  /** For each ancestor, the name or index of the child that is being visited. */
  readonly #path: (string | number)[] = [];
  /** Set until it has been measured. */
  #root: unknown;
  /** A lower bound of the length as JSON, and at least a sixth of it. */
  #length = 0;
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

  tag(value: unknown): unknown {
    const form = this.#convert?.(value);
    return this.#value(this.#root = form === undefined ? value : form, value, 0);
  }

  /** @param source The part before its conversion. Only its identity reveals a cycle. */
  #value(value: unknown, source: unknown, depth: number): unknown {
    if (depth > MAX_DEPTH || (typeof value === "object" && this.#ancestors.includes(source))) {
      throw new TypeError(
        `Cannot encode a value as it must not contain itself, or be more than ${MAX_DEPTH} levels deep: ${
          this.#place.slice(0, 60)
        }…`,
      );
    }
    if (typeof value === "string") return this.#count(value.length + 2), value;
    if (value === null || typeof value === "boolean") return this.#count(4), value;
    if (Number.isFinite(value)) {
      return this.#count(((value as number) | 0) === value ? 1 : String(value).length), value;
    }
    this.#ancestors.push(source);
    const data = Array.isArray(value)
      ? this.#list(value, depth)
      : isPlainObject(value)
      ? this.#object(value, depth)
      : { [TAG]: this.#contentOf(value, depth) };
    this.#ancestors.pop();
    return data;
  }

  #list(items: readonly unknown[], depth: number): readonly unknown[] {
    const { length } = items, path = this.#path, at = path.push(0) - 1;
    this.#count(length + 1);
    const data: unknown[] = [];
    for (let index = 0; index < length; index++) {
      const item = items[path[at] = index], isHole = item === undefined && !(index in items);
      data.push(this.#value(isHole ? null : this.#formOf(item), item, depth + 1));
    }
    path.pop();
    return data;
  }

  #object(fields: Fields, depth: number): object {
    const names = Object.keys(fields), path = this.#path, at = path.push("") - 1;
    this.#count(1);
    const data: Record<string, unknown> = names.includes("__proto__") ? Object.create(null) : {};
    for (const name of names) {
      const field = fields[path[at] = name], item = this.#formOf(field);
      if (item === undefined) continue;
      this.#count(name.length + 4);
      data[name] = this.#value(item, field, depth + 1);
    }
    path.pop();
    return fields[TAG] !== undefined && names.includes(TAG) ? { [TAG]: [data] } : data;
  }

  /** What follows the tag of a value that JSON lacks. */
  #contentOf(value: unknown, depth: number): unknown {
    const type = typeOf(value);
    if (type === "Uint8Array") {
      const { buffer, byteOffset, length } = value as Uint8Array;
      this.#hasBinary = true;
      this.#count(TAG.length + Math.ceil(length * 4 / 3));
      const base64 = new Uint8Array(buffer, byteOffset, length).toBase64();
      return this.#allowsAllTypes && Buffer.isBuffer(value) ? { Buffer: base64 } : base64;
    }
    if (!this.#allowsAllTypes) this.#refuseType(value, type);
    this.#count(MIN_TAGGED_LENGTH - 2);
    switch (type) {
      case "Date":
        return { Date: this.#value(String((value as Date).valueOf()), undefined, depth) };
      case "BigInt":
        // Hexadecimal digits take linear time to compute, unlike decimal ones.
        this.#check(this.#length + (value as bigint).toString(16).length);
        return { BigInt: this.#value(String(value), undefined, depth) };
      case "Map":
      case "Set":
        this.#check(this.#length + (value as Set<unknown>).size);
        return { [type]: this.#list([...value as Set<unknown>], depth + 1) };
      default:
        this.#refuseType(value, type);
    }
  }

  #formOf(part: unknown): unknown {
    return typeof part === "object" && this.#convert ? this.#convert(part) : part;
  }

  get #place(): string {
    const steps = this.#path.map((step) => typeof step === "number" ? `[${step}]` : `.${step}`);
    return `the value${steps.join("")}`;
  }

  #refuseType(value: unknown, type: string): never {
    const what = typeof value === "object"
      ? `a ${value!.constructor?.name ?? type}`
      : String(value);
    if (this.#convert !== undefined && type === "Object" && hidesContent(value)) {
      throw new TypeError(
        `Cannot encode a value as an instance without public data would become {}: ${this.#place} is ${what}. Give its class a toJSON(), or pass plain data`,
      );
    }
    throw new TypeError(
      `Cannot encode a value as it must be JSON data, Uint8Array, Buffer, Date, Map, Set or bigint: ${this.#place} is ${what}`,
    );
  }

  #count(length: number): void {
    this.#check(this.#length += length);
    if (this.#length < MEASURE_AFTER_LENGTH || this.#root === undefined) return;
    const root = this.#root;
    this.#root = undefined;
    this.#check(minLength(root, 0, this.#maxLength));
  }

  #check(length: number): void {
    if (length > this.#maxLength) {
      refuse(this.#rule, this.#maxLength, `${length} or more`, this.#hasBinary);
    }
  }
}

/** Decodes a value. Objects and arrays are frozen; the other types are copies. */
export function decodeValue(text: string): unknown {
  const value = JSON.parse(text);
  return typeof value === "object" && text.includes(TAG)
    ? untag(value, Object.freeze)
    : frozen(value);
}

/**
 * Decodes a value once for many readers. Each call of the result equals {@link decodeValue}, but all
 * share the parts that are frozen throughout, and no reader sees another's changes.
 */
export function decodeShared(text: string): () => unknown {
  const isTagged = text.includes(TAG);
  const value = isTagged ? decodeMutable(text) : decodeValue(text);
  return (isTagged && copierOf(value)) || (() => value);
}

/** Copies the paths to a value's mutable parts. Without any, it freezes the value and is `undefined`. */
function copierOf(value: unknown): (() => unknown) | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  if (value instanceof Date) return () => new Date(value.getTime());
  if (value instanceof Uint8Array) {
    return () => Buffer.isBuffer(value) ? Buffer.from(value) : value.slice();
  }
  if (value instanceof Map || value instanceof Set) {
    const items = [...value] as [unknown, unknown][], copy = copierOf(items) ?? (() => items);
    return () => value instanceof Map ? new Map(copy() as typeof items) : new Set(copy() as []);
  }
  const fields = value as Record<string, unknown>;
  const names: string[] = [], copiers: (() => unknown)[] = [];
  for (const name of Object.keys(fields)) {
    const copy = copierOf(fields[name]);
    if (copy !== undefined) names.push(name), copiers.push(copy);
  }
  if (names.length === 0) return void Object.freeze(value);
  return () => {
    const copy = (Array.isArray(value) ? value.slice() : { ...fields }) as typeof fields;
    for (let i = 0; i < names.length; i++) copy[names[i]!] = copiers[i]!();
    return Object.freeze(copy);
  };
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

/** Replaces the tags in a result of `JSON.parse`, which it changes. */
function untag(value: unknown, finish: (value: object) => object): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      if (typeof value[i] === "object") value[i] = untag(value[i], finish);
    }
    return finish(value);
  }
  const { [TAG]: tagged } = value as {
    readonly [TAG]?: string | [object] | Record<string, string>;
  };
  if (typeof tagged === "string") return bytesFromBase64(tagged);
  if (tagged === undefined || Array.isArray(tagged)) {
    const fields = (tagged?.[0] ?? value) as Record<string, unknown>;
    for (const name in fields) {
      const field = fields[name];
      if (typeof field !== "object" || !Object.hasOwn(fields, name)) continue;
      const part = untag(field, finish);
      if (part !== field) fields[name] = part;
    }
    return finish(fields);
  }
  const [type = ""] = Object.keys(tagged), content = tagged[type]!;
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
