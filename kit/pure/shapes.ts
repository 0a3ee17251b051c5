/**
 * Checks of the shape of JSON that another process has sent.
 *
 * @module
 */

/** Whether a value has a shape. */
export type Shape = (value: unknown) => boolean;

export function text(value: unknown): boolean {
  return typeof value === "string";
}

export function flag(value: unknown): boolean {
  return typeof value === "boolean";
}

/** Sums of these stay finite. */
export function number(value: unknown): boolean {
  return typeof value === "number" && Math.abs(value) <= 1e300;
}

export const integer: Shape = Number.isSafeInteger;

export function count(value: unknown): boolean {
  return integer(value) && (value as number) >= 0;
}

export function oneOf(...values: readonly string[]): Shape {
  return (value) => values.includes(value as string);
}

/** For a property that may be absent. */
export function optional(shape: Shape): Shape {
  return (value) => value === undefined || shape(value);
}

export function nullable(shape: Shape): Shape {
  return (value) => value === null || shape(value);
}

export function listOf(shape: Shape, maxLength: number = Infinity): Shape {
  return (value) => Array.isArray(value) && value.length <= maxLength && value.every(shape);
}

export function tuple(...shapes: readonly Shape[]): Shape {
  return (value) =>
    Array.isArray(value) && value.length === shapes.length &&
    shapes.every((shape, i) => shape(value[i]));
}

/** Other properties are allowed. */
export function record(shapes: Readonly<Record<string, Shape>>): Shape {
  const entries = Object.entries(shapes);
  return (value) =>
    typeof value === "object" && value !== null &&
    entries.every(([key, shape]) => shape((value as Record<string, unknown>)[key]));
}
