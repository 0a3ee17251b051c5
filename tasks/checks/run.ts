/**
 * The command line that `deno task ci` and `deno task release:check` share.
 *
 * @module
 */
import { setMaxListeners } from "node:events";
import { availableParallelism } from "node:os";
import { dirname } from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { revision } from "../checkout.ts";
import { packages, run, runtime, RUNTIMES } from "../runtimes.ts";
import { choice, integerFlag, parseOrExit, usage } from "../usage.ts";
import { execute, probeMachine } from "./execute.ts";
import type { Job } from "./job.ts";
import type { Journal } from "./journal.ts";
import type { Plan } from "./plans.ts";
import { runAll } from "./pool.ts";
import { excerptOf, lineOf, revisionsOf, seconds, sumOf } from "./report.ts";

const ACTION = "run the checks";
const SLOTS_PER_CORE = 3;
const SLOWEST_JOBS = 15;

/** Runs the jobs that the arguments select, and returns the exit code. */
export async function runPlan(
  name: string,
  plan: Plan,
  { journal, resumes }: { readonly journal: Journal; readonly resumes: boolean },
): Promise<number> {
  const { values: flags, positionals } = parseOrExit(ACTION, () =>
    parseArgs({
      allowPositionals: true,
      options: {
        only: { type: "string", default: "" },
        skip: { type: "string", multiple: true, default: [] },
        jobs: { type: "string", default: `${SLOTS_PER_CORE * availableParallelism()}` },
        resume: { type: "boolean", default: resumes },
        each: { type: "boolean" },
        again: { type: "boolean" },
        list: { type: "boolean" },
      },
    }));
  const slots = integerFlag(ACTION, "jobs", flags.jobs, 1);
  const pattern = parseOrExit(ACTION, () => new RegExp(flags.only));
  for (const part of [...positionals, ...flags.skip]) {
    choice(ACTION, "part", part, Object.keys(plan));
  }
  const selected = (positionals.length > 0 ? positionals : Object.keys(plan))
    .flatMap((part) => flags.skip.includes(part) ? [] : plan[part]!)
    .filter((job) => pattern.test(job.name));
  if (selected.length === 0) usage(`Cannot ${ACTION} as no job is selected: see --list`);
  const jobs = Object.values(plan).flat()
    .filter((job) => selected.some((one) => one === job || one.after === job.name));

  const pending = jobs.filter((job) =>
    flags.again || !flags.resume || !journal.hasPassed(job.name)
  );
  if (flags.list) {
    for (const job of pending) console.log(job.lane.padEnd(11) + job.name);
    return 0;
  }
  console.log(
    `Running ${pending.length} of ${jobs.length} jobs. Times and logs: ${journal.folder}`,
  );
  await installRuntimes();
  if (!await runJobs(pending, slots, journal)) return 130;

  const resultsOf = (some: readonly Job[]) => some.map((job) => journal.resultOf(job.name)!);
  const slowest = resultsOf(jobs).sort((a, b) => b.wallMs - a.wallMs).slice(0, SLOWEST_JOBS);
  console.log(`\nThe slowest jobs:\n${slowest.map(lineOf).join("\n")}\n`);
  for (const [part, all] of Object.entries(plan)) {
    const results = resultsOf(all.filter((job) => jobs.includes(job)));
    if (results.length === 0) continue;
    const cpu = seconds(sumOf(results, "cpuMs"));
    console.log(`${part.padEnd(12)}${cpu} CPU in ${results.length} jobs: ${revisionsOf(results)}`);
  }
  const results = resultsOf(jobs);
  for (const notice of results.flatMap(({ notices }) => notices)) console.log(notice);
  for (const result of results) if (result.failed > 0) console.log(`FAILED ${result.name}`);
  const counts = (["passed", "failed", "skipped"] as const).map((field) =>
    `${sumOf(results, field)} ${field}`
  );
  console.log(`${name}: ${counts.join(", ")} in ${seconds(performance.now()).trim()}`);
  return sumOf(results, "failed") > 0 ? 1 : 0;
}

/** Downloads what tests import, as a namespace reaches no registry, and puts the runtimes on `PATH`. */
async function installRuntimes(): Promise<void> {
  for (const name of RUNTIMES) {
    const path = await runtime(name);
    if (path !== name) process.env["PATH"] = `${dirname(path)}:${process.env["PATH"]}`;
  }
  await packages();
  await run(process.execPath, ["install", "--quiet"]);
}

/** Returns false if a signal interrupted the run. */
async function runJobs(jobs: readonly Job[], slots: number, journal: Journal): Promise<boolean> {
  const machine = probeMachine();
  const isIsolated = machine.isolate.length > 0;
  if (!isIsolated) {
    console.log("Network namespaces are unavailable, so jobs that do I/O run one at a time.");
  }
  const interruption = new AbortController();
  const { signal } = interruption;
  setMaxListeners(0, signal);
  for (const name of ["SIGINT", "SIGTERM"]) process.on(name, () => interruption.abort());
  await runAll(jobs, isIsolated ? slots : 1, async (job) => {
    if (signal.aborted) return;
    const logFile = journal.logFileOf(job.name);
    const sources = revision();
    const result = await execute(job, { machine, logFile, signal });
    if (signal.aborted) return console.log(`interrupted: ${job.name}`);
    const markdownDigest = job.ignoresMarkdown ? undefined : journal.markdownDigest;
    journal.append({ ...result, revision: sources, markdownDigest });
    console.log(`[${seconds(performance.now())}] ${lineOf(result)}`);
    if (result.failed > 0) console.log(excerptOf(logFile));
  });
  return !signal.aborted;
}
