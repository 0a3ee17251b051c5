/**
 * `deno task plain:check [--selection]` checks the commands that a Deno user types without reading
 * the manual. In a copy of the checkout without generated files, `deno test` and `deno bench` must
 * pass within five minutes each, and `deno publish --dry-run` must list the package
 * and no tests or keys.
 *
 * With `--selection`, the first two load their files and run no test or benchmark, and nothing is
 * type-checked or copied.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { cpSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { packageFiles } from "./package_copy.ts";
import { publishingDeno, rootFolder } from "./runtimes.ts";
import { TEST_INDEX } from "./test_index.ts";
import { codeFiles } from "./test_tiers.ts";
import { help, parseOrExit } from "./usage.ts";

const TIMEOUT_MS = 300_000;
const TEST_PATH = /_test\.|_harness|_conformance|(^|\/)(tests|testdata|bench|examples)\//;
const PRIVATE_KEY = /^-----BEGIN .*PRIVATE KEY/m;
/** These ignored tests are the last that the index defines. */
const SELECT_SLOW = ["--no-check", "--filter=/^slow: /", "--reporter=tap"];
const GENERATED = /^(\.git|\.runtimes|\.site|\.examples|node_modules|dist)$/;

help(import.meta.url);
const { values: { selection } } = parseOrExit(
  "check the plain commands",
  () => parseArgs({ options: { selection: { type: "boolean" } } }),
);
const folder = selection ? rootFolder : `${await Deno.realPath(await Deno.makeTempDir())}/`;
const runFlags = selection ? ["--no-check", "--filter=/^$/"] : [];

/** Returns the command's output. @throws {Error} If it fails, or a whole run takes too long. */
async function deno(...args: readonly string[]): Promise<string> {
  const executable = args[0] === "publish" ? await publishingDeno() : Deno.execPath();
  const { success, signal, stdout, stderr } = await new Deno.Command(executable, {
    args: [...args],
    cwd: folder,
    env: { NO_COLOR: "1" },
    stdin: "null",
    ...!selection && { signal: AbortSignal.timeout(TIMEOUT_MS) },
  }).output();
  const output = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
  assert(success, `${output.slice(-6_000)}\n${signal ? "It did not end in time." : "It failed."}`);
  return output;
}

function captures(text: string, pattern: RegExp): string[] {
  return [...new Set([...text.matchAll(pattern)].map((match) => match[1]!))].sort();
}

const checks: Readonly<Record<string, () => Promise<void>>> = {
  async test(): Promise<void> {
    const output = await deno("test", ...selection ? SELECT_SLOW : []);
    assertEquals(captures(output, /^(?:# |running \d+ tests? from )\.\/(\S+)$/gm), [TEST_INDEX]);
    // After a file that fails to load, Deno runs the tests before it, and reports success.
    assert(
      output.includes("slow: deno task"),
      "a test file failed to load, probably for lack of a permission",
    );
  },
  async bench(): Promise<void> {
    const output = await deno("bench", ...runFlags);
    const files = codeFiles().filter((path) => /(^|[/_.])bench\.\w+$/.test(path));
    assertEquals(captures(output, /^file:.*\/(bench\/[^/\s]+)$/gm), files);
  },
  async "publish --dry-run"(): Promise<void> {
    const output = await deno("publish", "--dry-run", "--allow-dirty", "--no-check");
    const { href } = pathToFileURL(folder);
    const listed = captures(output, /^\s+(file:\S+) \(/gm).map((url) => url.slice(href.length));
    assertEquals((await packageFiles()).filter((path) => !listed.includes(path)), []);
    const hasKey = (path: string): boolean =>
      PRIVATE_KEY.test(Deno.readTextFileSync(folder + path));
    assertEquals(listed.filter((path) => TEST_PATH.test(path) || hasKey(path)), []);
  },
};

let failed = 0;
try {
  if (!selection) {
    const filter = (path: string): boolean => !GENERATED.test(path.slice(rootFolder.length));
    cpSync(rootFolder, folder, { recursive: true, filter });
  }
  for (const [name, check] of Object.entries(checks)) {
    const fromMs = performance.now();
    const error = await check().catch((error: Error) => error);
    const seconds = ((performance.now() - fromMs) / 1000).toFixed(1);
    console.log(`${error ? "FAILED" : "ok    "} deno ${name} (${seconds} s)`);
    if (!error) continue;
    failed++;
    console.log(error.message);
  }
} finally {
  if (!selection) await Deno.remove(folder, { recursive: true });
}
console.log(`plain: ${Object.keys(checks).length - failed} passed, ${failed} failed`);
if (failed > 0) Deno.exit(1);
