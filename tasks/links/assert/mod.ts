/** Stand-in for `jsr:@std/assert`: the functions in use, same signatures, over `node:assert`. */
import type nodeAssert from "node:assert";

/** Thrown by every failed assertion. */
export class AssertionError extends Error {
  override name = "AssertionError";
}

/** Loads `node:assert` on use: `assert()` ships in the npm build, which also runs in browsers. */
function withNodeAssert(check: (node: typeof nodeAssert) => void): void {
  try {
    check(globalThis.process.getBuiltinModule("node:assert"));
  } catch (error) {
    throw new AssertionError((error as Error).message);
  }
}

/** `node:assert` refuses an explicit `undefined` as a message, and that error would hide the diff. */
function given(msg: string | undefined): [] | [string] {
  return msg === undefined ? [] : [msg];
}

// deno-lint-ignore no-explicit-any
type ErrorClass<E extends Error> = abstract new (...args: any[]) => E;

/** Fails when `expr` is falsy. */
export function assert(expr: unknown, msg = ""): asserts expr {
  if (!expr) throw new AssertionError(msg || "Expected a truthy value");
}

/** Fails always. */
export function fail(msg?: string): never {
  throw new AssertionError(`Failed assertion${msg ? `: ${msg}` : "."}`);
}

/** Fails unless both are deeply and strictly equal. */
export function assertEquals<T>(actual: T, expected: T, msg?: string): void {
  withNodeAssert((node) => void node.deepStrictEqual(actual, expected, ...given(msg)));
}

/** Fails when both are deeply and strictly equal. */
export function assertNotEquals<T>(actual: T, expected: T, msg?: string): void {
  withNodeAssert((node) => void node.notDeepStrictEqual(actual, expected, ...given(msg)));
}

/** Fails unless `Object.is(actual, expected)`. */
export function assertStrictEquals<T>(
  actual: unknown,
  expected: T,
  msg?: string,
): asserts actual is T {
  withNodeAssert((node) => void node.strictEqual(actual, expected, ...given(msg)));
}

/** Fails when `Object.is(actual, expected)`. */
export function assertNotStrictEquals<T>(actual: T, expected: T, msg?: string): void {
  withNodeAssert((node) => void node.notStrictEqual(actual, expected, ...given(msg)));
}

/** Fails for `null` and `undefined`. */
export function assertExists<T>(actual: T, msg?: string): asserts actual is NonNullable<T> {
  if (actual === undefined || actual === null) {
    throw new AssertionError(msg ?? `Expected a value: got ${actual}`);
  }
}

/** Fails unless `actual` contains `expected`. */
export function assertStringIncludes(actual: string, expected: string, msg?: string): void {
  if (!actual.includes(expected)) {
    throw new AssertionError(msg ?? `Expected actual: "${actual}" to contain: "${expected}"`);
  }
}

/** Fails unless `actual` matches `expected`. */
export function assertMatch(actual: string, expected: RegExp, msg?: string): void {
  withNodeAssert((node) => void node.match(actual, expected, ...given(msg)));
}

/** Fails unless `actual` is an instance of `expectedType`. */
export function assertInstanceOf<E extends Error>(
  actual: unknown,
  expectedType: ErrorClass<E>,
  msg?: string,
): asserts actual is E {
  if (!(actual instanceof expectedType)) {
    throw new AssertionError(
      msg ?? `Expected an instance of ${expectedType.name}: got ${String(actual)}`,
    );
  }
}

/** Fails unless the numbers are within `tolerance` (default: 1e-7 of the expected value). */
export function assertAlmostEquals(
  actual: number,
  expected: number,
  tolerance?: number,
  msg?: string,
): void {
  if (Object.is(actual, expected)) return;
  const limit = tolerance ?? Math.max(Math.abs(expected) * 1e-7, Number.EPSILON);
  if (!(Math.abs(expected - actual) <= limit)) {
    throw new AssertionError(msg ?? `Expected ${actual} to be within ${limit} of ${expected}`);
  }
}

/** Fails unless `actual > expected`. */
export function assertGreater<T>(actual: T, expected: T, msg?: string): void {
  if (!(actual > expected)) compareFailed(actual, ">", expected, msg);
}

/** Fails unless `actual >= expected`. */
export function assertGreaterOrEqual<T>(actual: T, expected: T, msg?: string): void {
  if (!(actual >= expected)) compareFailed(actual, ">=", expected, msg);
}

/** Fails unless `actual < expected`. */
export function assertLess<T>(actual: T, expected: T, msg?: string): void {
  if (!(actual < expected)) compareFailed(actual, "<", expected, msg);
}

/** Fails unless `actual <= expected`. */
export function assertLessOrEqual<T>(actual: T, expected: T, msg?: string): void {
  if (!(actual <= expected)) compareFailed(actual, "<=", expected, msg);
}

function compareFailed(actual: unknown, relation: string, expected: unknown, msg?: string): never {
  throw new AssertionError(msg ?? `Expected ${String(actual)} ${relation} ${String(expected)}`);
}

/** Fails unless `fn` throws; returns what it threw. */
export function assertThrows(fn: () => unknown, msg?: string): unknown;
/** Fails unless `fn` throws an instance of `errorClass` whose message includes `msgIncludes`. */
export function assertThrows<E extends Error>(
  fn: () => unknown,
  errorClass: ErrorClass<E>,
  msgIncludes?: string,
  msg?: string,
): E;
export function assertThrows(
  fn: () => unknown,
  errorClassOrMsg?: ErrorClass<Error> | string,
  msgIncludes?: string,
): unknown {
  try {
    fn();
  } catch (error) {
    return checked(error, errorClassOrMsg, msgIncludes);
  }
  throw new AssertionError("Expected function to throw");
}

/** Rejects unless `fn` rejects; resolves with what it rejected with. */
export function assertRejects(fn: () => PromiseLike<unknown>, msg?: string): Promise<unknown>;
/** Rejects unless `fn` rejects with an instance of `errorClass` whose message includes `msgIncludes`. */
export function assertRejects<E extends Error>(
  fn: () => PromiseLike<unknown>,
  errorClass: ErrorClass<E>,
  msgIncludes?: string,
  msg?: string,
): Promise<E>;
export async function assertRejects(
  fn: () => PromiseLike<unknown>,
  errorClassOrMsg?: ErrorClass<Error> | string,
  msgIncludes?: string,
): Promise<unknown> {
  try {
    await fn();
  } catch (error) {
    return checked(error, errorClassOrMsg, msgIncludes);
  }
  throw new AssertionError("Expected function to reject");
}

function checked(
  error: unknown,
  errorClass: ErrorClass<Error> | string | undefined,
  msgIncludes: string | undefined,
): unknown {
  if (typeof errorClass === "function") {
    assertInstanceOf(error, errorClass);
    if (msgIncludes !== undefined) assertStringIncludes(error.message, msgIncludes);
  }
  return error;
}
