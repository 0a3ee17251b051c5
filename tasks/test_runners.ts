/**
 * The command line of each runtime's test runner, and the counts in its report.
 *
 * @module
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { rootFolder, type RuntimeName } from "./runtimes.ts";

export interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

interface TestRunner {
  /** The arguments before the files. The runner may write its report to `reportFile`. */
  args(reportFile: string): readonly string[];
  counts(output: string, reportFile: string): Counts;
}

/** Without the cache, Node strips the types of every module again for each test file. */
export const TEST_ENV = {
  NO_COLOR: "1",
  NODE_COMPILE_CACHE: `${rootFolder}.runtimes/compile-cache`,
};

export const TEST_RUNNERS: Readonly<Record<RuntimeName, TestRunner>> = {
  deno: {
    args: (file) => ["test", "-A", "--no-check", "--config=deno.json", `--junit-path=${file}`],
    counts: (_, file) => denoCounts(existsSync(file) ? readFileSync(file, "utf8") : ""),
  },
  bun: {
    args: () => ["test", "--timeout", "120000"],
    counts: (text) => ({
      passed: count(text, /^\s*(\d+) pass$/gm),
      failed: count(text, /^\s*(\d+) fail$/gm),
      skipped: count(text, /^\s*(\d+) skip$/gm),
    }),
  },
  node: {
    args: () => ["--test", "--test-timeout=120000", "--test-reporter=spec"],
    counts: (text) => ({
      passed: count(text, /^ℹ pass (\d+)$/gm),
      failed: count(text, /^ℹ fail (\d+)$/gm) + count(text, /^ℹ cancelled (\d+)$/gm),
      skipped: count(text, /^ℹ skipped (\d+)$/gm),
    }),
  },
};

/**
 * The arguments that run files in one JavaScript realm, as Bun always does. The library is then
 * loaded and compiled once. For the other runtimes, this writes a module to `batchFile`.
 */
export function together(
  runtime: RuntimeName,
  files: readonly string[],
  batchFile: string,
): string[] {
  if (runtime === "bun" || files.length === 1) return files.map((file) => `./${file}`);
  writeFileSync(
    batchFile,
    files.map((file) => `import "${pathToFileURL(rootFolder + file)}";\n`).join(""),
  );
  return [batchFile];
}

/** The arguments of `deno task` that repeat a batch. */
export function testTask(runtime: RuntimeName, files: readonly string[]): string {
  return ["test", runtime, ...files.length > 1 ? ["--together"] : [], ...files].join(" ");
}

function count(text: string, pattern: RegExp): number {
  const found = [...text.matchAll(pattern)].at(-1);
  return found ? Number(found[1]) : 0;
}

/** Counts only leaf tests, because Deno alone also reports each `describe` as a test. */
function denoCounts(junit: string): Counts {
  const cases = [...junit.matchAll(/<testcase name="([^"]*)"[^>]*>([\s\S]*?)<\/testcase>/g)]
    .map(([, name, body]) => ({ name: name!, body: body! }));
  const groups = new Set(cases.flatMap(({ name }) => {
    const parts = name.split(" &gt; ");
    return parts.slice(1).map((_, i) => parts.slice(0, i + 1).join(" &gt; "));
  }));
  const leaves = cases.filter(({ name }) => !groups.has(name));
  const failed = leaves.filter(({ body }) => /<(failure|error)/.test(body)).length;
  const skipped = leaves.filter(({ body }) => body.includes("<skipped")).length;
  return { passed: leaves.length - failed - skipped, failed, skipped };
}
