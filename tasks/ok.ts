/**
 * `deno task ok` runs all checks. It continues after a failure, and exits non-zero if any failed.
 *
 * Pass `--tested` after `deno task test deno` has passed, to skip all tests except the doc
 * examples. `--only static|examples|tests|go` runs one group of checks. `--together` runs the doc
 * examples in one process, and leaves their types to `static`.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { skippedBlocks } from "../tests/_harness_manual.ts";
import { goTool } from "../tests/interop/kinds.ts";
import { docExamples, writeExamples } from "./doc_examples.ts";
import { manifest } from "./package_copy.ts";
import { publish } from "./publish.ts";
import { exitCode, formattingDeno, rootFolder } from "./runtimes.ts";
import { readCode, TEST_INDEX, typeCheckedFiles } from "./test_index.ts";
import { choice, help, parseOrExit } from "./usage.ts";

const ACTION = "run the checks";

help(import.meta.url);
const { values: flags } = parseOrExit(
  ACTION,
  () =>
    parseArgs({
      options: {
        tested: { type: "boolean" },
        only: { type: "string" },
        together: { type: "boolean" },
      },
    }),
);
const { exports } = await manifest();

/** A step that is a Deno command. */
function command(...args: readonly string[]): () => Promise<boolean> {
  return async () => await exitCode(Deno.execPath(), args) === 0;
}

/**
 * Checks the types of the sources and the doc examples, and of the guides' programs that join with
 * the default address. Those are marked `ignore`, since they would join any cluster on this machine.
 */
async function typesAgree(): Promise<boolean> {
  const programs = skippedBlocks().filter(({ page, code }) =>
    page.startsWith("docs/guides/") && code.startsWith("import { Cluster") &&
    code.includes("Cluster.join(")
  );
  // Like `jsr:@hono/hono`, Hono 4 is a second copy, whose types differ from those of the package's.
  const { page, code } = skippedBlocks().find(({ page }) => page === "docs/guides/embedding.md")!;
  programs.push({ page, code }, { page, code: code.replace('"hono"', '"hono4"') });
  using examples = writeExamples([
    ...docExamples(),
    ...programs.map(({ page, code }, i) => ({
      name: `${page} ignored ${i}`,
      extension: "ts",
      code,
    })),
  ]);
  return await command("check", ...typeCheckedFiles(readCode()), ...examples.modules)();
}

async function examplesRunTogether(): Promise<boolean> {
  using examples = writeExamples(docExamples());
  return await command("test", "-A", "--no-check", examples.testFile)();
}

/** Checks the Go programs used for comparison and interoperability. Skipped without Go. */
async function goPrograms(): Promise<boolean> {
  let go: string;
  try {
    go = await goTool();
  } catch {
    console.log("skipped: Go is not installed");
    return true;
  }
  let passed = true;
  for (
    const folder of [
      "bench/go",
      "tests/interop/go",
      "tests/interop/grpc",
      "tasks/network/porcupine",
    ]
  ) {
    for (const verb of ["vet", "test"]) {
      const code = await exitCode(go, [verb, "./..."], `${rootFolder}${folder}`);
      passed = code === 0 && passed;
    }
  }
  return passed;
}

const NOT_SOURCE =
  `**/*_test.ts,${TEST_INDEX},**/_harness*.ts,**/_conformance.ts,**/node_modules,.runtimes,.site,.examples,tasks/links,dist`;

type Step = readonly [name: string, passes: () => Promise<boolean>];

const groups: Readonly<Record<string, readonly Step[]>> = {
  static: [
    ["deno.json, package.json and jsconfig.json agree", command("task", "exports", "--check")],
    ["fmt", async () => await exitCode(await formattingDeno(), ["fmt", "--check"]) === 0],
    ["lint, purity of the cores included", command("lint")],
    ["test:index --check", command("task", "test:index", "--check")],
    ["check", typesAgree],
    ["doc lint", command("doc", "--lint", ...Object.values(exports))],
    ["publish --dry-run", () => publish({ dryRun: true })],
    ["plain commands select the right files", command("task", "plain:check", "--selection")],
  ],
  examples: [[
    "doc examples",
    flags.together
      ? examplesRunTogether
      : command("test", "-A", "--doc", `--ignore=${NOT_SOURCE}`, "."),
  ]],
  tests: flags.tested ? [] : [["tests", command("task", "test", "deno")]],
  go: [["go vet and go test, if Go is installed", goPrograms]],
};
const steps = flags.only === undefined
  ? Object.values(groups).flat()
  : groups[choice(ACTION, "only", flags.only, Object.keys(groups))]!;

const lines: string[] = [];
let failed = 0;
for (const [name, step] of steps) {
  console.log(`--- ${name}`);
  const from = performance.now();
  const passed = await step();
  if (!passed) failed += 1;
  const seconds = ((performance.now() - from) / 1000).toFixed(1);
  lines.push(`${passed ? "ok    " : "FAILED"} ${name} (${seconds} s)`);
}
console.log(`\n${lines.join("\n")}\nok: ${steps.length - failed} passed, ${failed} failed`);
if (failed > 0) Deno.exit(1);
