/**
 * Recognizes a test runner, under which each run expects an empty cluster.
 *
 * @module
 */
import { isGranted, readVariable } from "../../../kit/environment.ts";

/** `deno test` sets no variable, and runs each test file as the entry file. Mocha sets none either. */
const TEST_ENTRY =
  /(^|[\\/._])(test|spec)\.[cm]?[jt]sx?$|[\\/](__tests__|node_modules[\\/](\.bin[\\/])?_?mocha)([\\/]|$)/;

/** Whether this process runs tests, or was started by a runner that does. Deno does not prompt for it. */
export function isTestRun(): boolean {
  const read = (variable: string) => isGranted({ name: "env", variable }) && readVariable(variable);
  return read("NODE_ENV") === "test" ||
    ["NODE_TEST_CONTEXT", "VITEST", "JEST_WORKER_ID"].some(read) ||
    TEST_ENTRY.test(globalThis.process.argv[1] ?? "");
}
