/**
 * Recognizes a test runner, under which each run expects an empty cluster.
 *
 * @module
 */
import { isGranted, readVariable } from "../../../kit/environment.ts";

/** Mocha sets no variable, and a test file can also be run by itself. */
const TEST_ENTRY =
  /(^|[\\/._])(test|spec)\.[cm]?[jt]sx?$|[\\/](__tests__|node_modules[\\/](\.bin[\\/])?_?mocha)([\\/]|$)/;

/** Whether this process runs tests, or was started by a runner that does. Deno does not prompt for it. */
export function isTestRun(): boolean {
  const read = (variable: string) => isGranted({ name: "env", variable }) && readVariable(variable);
  // `deno test` sets no variable either. Under other commands, its function takes no arguments.
  const { Deno } = globalThis as { Deno?: { test?: (...args: never) => void } };
  return Boolean(Deno?.test?.length) || read("NODE_ENV") === "test" ||
    ["NODE_TEST_CONTEXT", "VITEST", "JEST_WORKER_ID"].some(read) ||
    TEST_ENTRY.test(globalThis.process.argv[1] ?? "");
}
