// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { execFile } from "node:child_process";
import process from "node:process";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { needs } from "../tests/_needs.ts";

const suite = fileURLToPath(new URL("./_harness_plain_suite.ts", import.meta.url));
const args = "Deno" in globalThis
  ? ["test", "-A", "--no-check", suite]
  : "Bun" in globalThis
  ? ["test", "--timeout", "60000", suite]
  : [suite];

describe("without WebAssembly", () => {
  it("the vector and property tests pass", {
    ...needs("run", "read"),
    timeout: 120_000,
  }, async () => {
    const [code, printed] = await new Promise<[unknown, string]>((resolve) => {
      // Otherwise Node treats the child as part of this test run.
      const env = { ...process.env, NO_COLOR: "1", NODE_TEST_CONTEXT: undefined };
      execFile(process.execPath, args, { env }, (error, stdout, stderr) => {
        resolve([error?.code ?? 0, stdout + stderr]);
      });
    });
    assertEquals(code, 0, printed);
    assertMatch(printed, /\b[1-9]\d* pass|pass [1-9]/);
  });
});
