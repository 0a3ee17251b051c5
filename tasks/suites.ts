/**
 * `deno task test [deno|bun|node]… [FILE]… [--all|--slow] [--busy] [--together]`: without arguments, runs the quick tier on Deno.
 *
 * With arguments, runs the named files (default: all) on the named runtimes (default: all three). A missing runtime is a failure.
 * `--all` runs everything; `--slow` leaves out what the quick tier has run.
 * `--busy` leaves out the files that need a quiet machine.
 * `--together` loads the files into one process, as CI does with a batch.
 *
 * @module
 */
import { packages, rootFolder, runtime, type RuntimeName, RUNTIMES } from "./runtimes.ts";
import { type Counts, TEST_ENV, TEST_RUNNERS, testTask, together } from "./test_runners.ts";
import {
  batchesOf,
  isQuick,
  needsQuietMachine,
  testFiles,
  THREADED,
  THROUGH_CLIENTS,
} from "./test_tiers.ts";
import { help } from "./usage.ts";

/** Streams a command's output to the terminal and returns it with its exit code. */
async function runAndCapture(
  command: string,
  args: readonly string[],
): Promise<{ code: number; text: string }> {
  const child = new Deno.Command(command, {
    args: [...args],
    cwd: rootFolder,
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
    env: TEST_ENV,
  }).spawn();
  let text = "";
  const copy = async (from: ReadableStream<Uint8Array>, to: typeof Deno.stdout) => {
    const decoder = new TextDecoder();
    for await (const chunk of from) {
      text += decoder.decode(chunk, { stream: true });
      for (let at = 0; at < chunk.length;) at += await to.write(chunk.subarray(at));
    }
  };
  await Promise.all([copy(child.stdout, Deno.stdout), copy(child.stderr, Deno.stderr)]);
  return { code: (await child.status).code, text };
}

async function runSuite(
  name: RuntimeName,
  files: readonly string[],
): Promise<Counts & { code: number }> {
  if (name !== "deno") await packages();
  const { args, counts } = TEST_RUNNERS[name];
  const batches = quick
    ? batchesOf(files)
    : Deno.args.includes("--together")
    ? [files]
    : files.map((file) => [file]);
  const folder = await Deno.makeTempDir();
  const report = `${folder}/report.xml`;
  try {
    const paths = batches.map((batch, i) => together(name, batch, `${folder}/batch_${i}.mjs`));
    const { code, text } = await runAndCapture(await runtime(name), [
      ...args(report),
      ...quick ? ["--parallel"] : [],
      ...paths.flat(),
    ]);
    const failures = code === 0 ? [] : text.split("\n").filter((line) => line.includes(" FAILED"));
    for (const i of batches.keys()) {
      const path = paths[i]![0]!.replace(folder, "");
      if (failures.some((line) => line.includes(path))) {
        console.log(`FAILED deno task ${testTask(name, batches[i]!)}`);
      }
    }
    return { code, ...counts(text, report) };
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

const FLAGS: readonly string[] = ["--all", "--slow", "--busy", "--together"];

help(import.meta.url);
const quick = Deno.args.length === 0;
for (const arg of Deno.args) {
  if (
    arg in TEST_RUNNERS || FLAGS.includes(arg) || arg.endsWith("_test.ts") || arg === THREADED ||
    arg === THROUGH_CLIENTS
  ) {
    continue;
  }
  // A misspelt name must not run everything instead.
  console.error(
    `Cannot test as each argument must be ${RUNTIMES.join(", ")}, ${
      FLAGS.join(", ")
    } or a *_test.ts: ` +
      `current value is ${arg}`,
  );
  Deno.exit(2);
}
const selected = Deno.args.filter((arg): arg is RuntimeName => arg in TEST_RUNNERS);
const only = Deno.args.filter((arg) => arg.endsWith(".ts"));
const names: readonly RuntimeName[] = quick ? ["deno"] : selected.length > 0 ? selected : RUNTIMES;
const candidates = only.length > 0
  ? only.map((file) => file.replace(/^\.\//, ""))
  : testFiles().filter((file) => !Deno.args.includes("--busy") || !needsQuietMachine(file));

let isOk = true;
const lines: string[] = [];
for (const name of names) {
  const slowOnly = name === "deno" && Deno.args.includes("--slow");
  const files = candidates.filter((file) => isQuick(file) ? !slowOnly : !quick);
  if (files.length === 0) continue; // without files, a runtime would run all that it finds
  console.log(`\n=== ${name}: ${files.length} files ===`);
  const { code, passed, failed, skipped } = await runSuite(name, files);
  // A suite that ran nothing, or died without a count, has not passed.
  if (code !== 0 || failed > 0 || passed === 0) isOk = false;
  const failures = code !== 0 && failed === 0 ? 1 : failed;
  lines.push(
    `${name}: ${passed} passed, ${failures} failed${skipped > 0 ? `, ${skipped} skipped` : ""}`,
  );
}
console.log(`\n${lines.join("\n")}`);
if (!isOk || lines.length === 0) Deno.exit(1);
