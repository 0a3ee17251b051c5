/**
 * Recognizes instances whose content is in private fields, which encoding would replace by `{}`.
 *
 * @module
 */
import type { Logger } from "../../kit/logger.ts";

/** The prototypes that each logger has warned of. */
const warned = new WeakMap<Logger, WeakSet<object>>();

/** Private fields cannot be seen. Their sign is an instance with no data of its own and no `toJSON()`. */
export function hidesContent(value: unknown): boolean {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return false;
  const prototype = Object.getPrototypeOf(value);
  return isOfClass(prototype) && typeof (value as Date).toJSON !== "function" &&
    Object.values(value).every((field) => typeof field === "function");
}

function isOfClass(prototype: object | null): boolean {
  return prototype !== null && Object.getPrototypeOf(prototype) !== null;
}

/** Warns once for each class. @param where Such as "a Socket.IO packet". */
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
