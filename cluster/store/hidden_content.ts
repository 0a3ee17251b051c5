/**
 * Recognizes instances whose content is in private fields, which encoding would replace by `{}`.
 *
 * @module
 */
import type { Logger } from "../../kit/logger.ts";

/** The prototypes that each logger has warned of. */
const warned = new WeakMap<Logger, WeakSet<object>>();

/**
 * Private fields cannot be seen. Their sign is a class with a getter or its own `toString`, whose
 * instance has no data of its own and no `toJSON()`.
 */
export function hidesContent(value: unknown): boolean {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return false;
  const prototype = Object.getPrototypeOf(value);
  return isOfClass(prototype) && typeof (value as Date).toJSON !== "function" &&
    Object.values(value).every((field) => typeof field === "function") && hasReader(prototype);
}

function isOfClass(prototype: object | null): prototype is object {
  return prototype !== null && Object.getPrototypeOf(prototype) !== null;
}

function hasReader(prototype: object | null): boolean {
  return isOfClass(prototype) && (
    Object.entries(Object.getOwnPropertyDescriptors(prototype))
      .some(([name, { get }]) => name === "toString" || get !== undefined) ||
    hasReader(Object.getPrototypeOf(prototype))
  );
}

/** Warns once for each class. @param where Such as "a task". */
export function warnIfContentIsHidden(value: object, where: string, logger: Logger): void {
  if (!hidesContent(value)) return;
  const prototype = Object.getPrototypeOf(value);
  const prototypes = warned.get(logger) ?? new WeakSet<object>();
  if (prototypes.has(prototype)) return;
  warned.set(logger, prototypes.add(prototype));
  logger.warn(
    `an instance of ${value.constructor?.name} in ${where} arrives as {}, as its content is private: give its class a toJSON(), or send plain data`,
  );
}
