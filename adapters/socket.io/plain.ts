/**
 * Converts Socket.IO's payloads to data that a channel carries.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { types } from "node:util";
import { jsonRule, tooLarge } from "../../cluster/store/value_limits.ts";
import type { Logger } from "../../kit/logger.ts";
import { warnIfContentIsHidden } from "../../cluster/store/hidden_content.ts";
import { MAX_MESSAGE_LENGTH } from "../../cluster/services/channels/core/limits.ts";

/**
 * Copies a value as JSON would, except that binary data becomes a `Buffer`.
 *
 * @param name Starts the path in an error.
 * @param logger Is warned of an instance whose content is lost.
 * @returns The copy, and a lower bound of its length as JSON.
 * @throws {TypeError} When the value is circular.
 * @throws {ClusterError} `tooLarge`, before more than a message's limit is copied.
 */
export function plain<T>(
  root: T,
  name: string,
  keepsDates: boolean,
  logger?: Logger,
): { readonly copy: T; readonly length: number } {
  const ancestors: unknown[] = [];
  const path: (string | number)[] = [];
  let length = 0;
  let hasBinary = false;

  function count(more: number): void {
    if ((length += more) <= MAX_MESSAGE_LENGTH) return;
    const rule = jsonRule(`encode Socket.IO's ${name}`, "it", MAX_MESSAGE_LENGTH);
    throw tooLarge(rule, `${length} or more`, hasBinary);
  }

  function visit(input: unknown, key: string | number): unknown {
    if (keepsDates && isInstance(input) && types.isDate(input)) return new Date(input);
    const toJSON = (input as { toJSON?: unknown } | null | undefined)?.toJSON;
    const value = typeof toJSON === "function" && !ArrayBuffer.isView(input)
      ? toJSON.call(input)
      : input;
    if (value === undefined || typeof value === "function" || typeof value === "symbol") return;
    count(
      (typeof key === "string" ? key.length : 0) + (typeof value === "string" ? value.length : 1),
    );
    if (typeof value === "number") return Number.isFinite(value) ? value : null;
    if (typeof value !== "object" || value === null) return value;
    if (isInstance(value) && (ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value))) {
      hasBinary = true;
      count(Math.ceil(value.byteLength * 4 / 3));
      return Buffer.from(bytesOf(value));
    }
    if (Array.isArray(value)) count(value.length);
    else if (logger !== undefined) warnIfContentIsHidden(value, "a Socket.IO packet", logger);
    path.push(key);
    if (ancestors.includes(input)) {
      const where = path.join(".").slice(0, 200);
      throw new TypeError(`Cannot encode ${where} as it is circular: remove it, or add toJSON()`);
    }
    ancestors.push(input);
    const copy = Array.isArray(value) ? copyItems(value) : copyFields(value);
    ancestors.pop();
    path.pop();
    return copy;
  }

  function copyItems(items: readonly unknown[]): unknown[] {
    const copy: unknown[] = [];
    for (let i = 0; i < items.length; i++) copy.push(visit(items[i], i) ?? null);
    return copy;
  }

  function copyFields(fields: Readonly<Record<string, unknown>>): object {
    const copy: Record<string, unknown> = {};
    for (const key of Object.keys(fields)) {
      const value = visit(fields[key], key);
      if (value === undefined) continue;
      if (key !== "__proto__") copy[key] = value;
      else Object.defineProperty(copy, key, { value, enumerable: true, writable: true });
    }
    return copy;
  }

  return { copy: visit(root, name) as T, length };
}

/** Copies a value without the properties that cannot be encoded, such as a timer, and reports those. */
export function encodablePart(
  value: unknown,
  name: string,
  report: (error: unknown) => void,
  logger?: Logger,
): unknown {
  try {
    return plain(value, name, false, logger).copy;
  } catch (error) {
    report(error);
  }
  // `toJSON()` may exist to hide properties.
  if (typeof value !== "object" || Array.isArray(value) || "toJSON" in value!) return {};
  return Object.fromEntries(
    Object.entries(value!).flatMap(([key, item]) => {
      try {
        return [[key, plain(item, name, false).copy]];
      } catch {
        return [];
      }
    }),
  );
}

/** Rules out most parts, for which the checks of `node:util` take longer than the copy. */
function isInstance(value: unknown): boolean {
  return typeof value === "object" && value !== null && !Array.isArray(value) &&
    Object.getPrototypeOf(value) !== Object.prototype;
}

function bytesOf(value: ArrayBufferView | ArrayBufferLike): Uint8Array {
  return ArrayBuffer.isView(value)
    ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
    : new Uint8Array(value);
}
