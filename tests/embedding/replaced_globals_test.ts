// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { needs } from "../_needs.ts";
import { Program, thisRuntime } from "../support/program.ts";

const MAIN = new URL("testdata/replaced_globals_main.mjs", import.meta.url);
const slow = { timeout: 90_000 };

async function works(...args: string[]): Promise<void> {
  await using program = new Program([...thisRuntime(), MAIN, ...args], { timeoutMs: 60_000 });
  const { code, out, output } = await program.ended;
  assertEquals([code, out], [0, "it works\n"], output);
}

describe("the globals of fetch", needs("net", "run", "read", "env"), () => {
  it("are never replaced by the package", slow, () => works("none", "never"));

  for (const library of ["@hono/node-server", "undici"]) {
    for (const moment of ["before the import", "after the import", "while serving"]) {
      it(`may be replaced by ${library} ${moment}`, slow, () => works(library, moment));
    }
  }
});
