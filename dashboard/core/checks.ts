/**
 * Checks of the shape of what another member has sent.
 *
 * @module
 */

export type Check = (value: unknown) => boolean;

export const text = (value: unknown): boolean => typeof value === "string";
export const flag = (value: unknown): boolean => typeof value === "boolean";
export const number: Check = Number.isFinite;

export function date(value: unknown): boolean {
  return number(value) && Math.abs(value as number) <= 8.64e15;
}

export function optional(check: Check): Check {
  return (value) => value === undefined || check(value);
}

export function list(check: Check, max: number = 100_000): Check {
  return (value) => Array.isArray(value) && value.length <= max && value.every(check);
}

export function record(fields: Readonly<Record<string, Check>>): Check {
  return (value) =>
    typeof value === "object" && value !== null &&
    Object.entries(fields).every(([name, check]) => check(Reflect.get(value, name)));
}
