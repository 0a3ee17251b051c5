/**
 * Converts class instances and values with `toJSON()` to the types that values are encoded in.
 *
 * @module
 */
import { hidesContent } from "./hidden_content.ts";

/** The deepest nesting of a value. */
export const MAX_DEPTH = 500;
const TAGGED_TYPES: readonly string[] = ["Uint8Array", "Map", "Set", "Date"];
const BOXED_TYPES: readonly string[] = ["String", "Number", "Boolean", "BigInt"];

export type Fields = Readonly<Record<string, unknown>>;

/** Replaces one part of a value, but not its children. */
export type Convert = (part: unknown) => unknown;

/**
 * Converts a part as `JSON.stringify` does, but one whose content JSON would lose is left for the
 * encoder to refuse. Such are `NaN`, a function, a promise, a `Response` and an instance with only
 * private fields.
 */
export function storedFormOf(part: unknown): unknown {
  if (typeof part !== "object" || part === null || isThenable(part)) return part;
  // Most parts are these, and the tests below take longer than encoding them.
  const prototype = Object.getPrototypeOf(part);
  if (prototype === Object.prototype ? !("toJSON" in part) : isStoredAsIs(prototype)) return part;
  const form = declaredFormOf(part);
  if (!isInstance(form) || typeOf(form) !== "Object" || isThenable(form)) return form;
  // Bound methods and arrow functions are fields.
  const fields = Object.entries(form).filter(([, field]) => !isCode(field));
  return fields.length === 0 && hidesContent(form) ? form : Object.fromEntries(fields);
}

/** Applies {@link storedFormOf} throughout a value. Parts that need no conversion are not copied. */
export function deepStoredFormOf(value: unknown): unknown {
  const forms = new Map<object, unknown>();
  function visit(part: unknown, depth: number): unknown {
    if (typeof part !== "object" || part === null || depth > MAX_DEPTH) return part;
    if (forms.has(part)) return forms.get(part);
    forms.set(part, part); // ends a cycle
    const form = withChildren(storedFormOf(part), (child) => visit(child, depth + 1));
    forms.set(part, form);
    return form;
  }
  return visit(value, 0);
}

/** Replaces the children of a container, and copies it only if one of them changes. */
function withChildren(part: unknown, replace: (child: unknown) => unknown): unknown {
  const rebuilt = (children: readonly unknown[], build: (children: unknown[]) => unknown) => {
    const forms = children.map(replace);
    return forms.every((form, at) => Object.is(form, children[at])) ? part : build(forms);
  };
  if (Array.isArray(part)) return rebuilt(part, (items) => items);
  if (part !== null && isPlainObject(part)) {
    const names = Object.keys(part);
    return rebuilt(
      names.map((name) => part[name]),
      (fields) => Object.fromEntries(names.map((name, at) => [name, fields[at]])),
    );
  }
  const type = typeOf(part);
  if (type !== "Set" && type !== "Map") return part;
  return rebuilt(
    [...part as Iterable<unknown>],
    (items) => type === "Set" ? new Set(items) : new Map(items as [unknown, unknown][]),
  );
}

/** Calls `toJSON()`, and unwraps a boxed primitive. */
function declaredFormOf(part: unknown): unknown {
  const hasForm = typeof part === "object" && typeof (part as Date | null)?.toJSON === "function" &&
    !isBuiltIn(part) && (!isPlainObject(part) || Object.keys(part).includes("toJSON"));
  const form: unknown = hasForm ? (part as Date).toJSON() : part;
  return typeof form === "object" && BOXED_TYPES.includes(typeOf(form)) ? form!.valueOf() : form;
}

function isStoredAsIs(prototype: unknown): boolean {
  return prototype === Array.prototype || prototype === Date.prototype;
}

function isInstance(value: unknown): value is object {
  return typeof value === "object" && value !== null && !isPlainObject(value) && !isBuiltIn(value);
}

function isCode(value: unknown): boolean {
  return typeof value === "function" || typeof value === "symbol";
}

function isThenable(value: object): boolean {
  return typeof (value as Partial<PromiseLike<unknown>>).then === "function";
}

function isBuiltIn(value: unknown): boolean {
  return Array.isArray(value) || TAGGED_TYPES.includes(typeOf(value));
}

/** The name of a value's built-in type, also for a value of another realm. */
export function typeOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

/** Whether a value other than `null` is an object literal of any realm. */
export function isPlainObject(value: unknown): value is Fields {
  if (typeof value !== "object") return false;
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}
