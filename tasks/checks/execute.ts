/**
 * Runs one job with its own network, temporary directory, priority and timeout.
 *
 * @module
 */
import { spawnSync } from "node:child_process";
import { appendFileSync, chmodSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { Program } from "../../tests/support/program.ts";
import { rootFolder } from "../runtimes.ts";
import { type Counts, TEST_ENV, TEST_RUNNERS, together } from "../test_runners.ts";
import type { Job, JobResult, Lane } from "./job.ts";

type Prefix = readonly string[];

/** The command prefixes that work on this machine. */
export interface Machine {
  /** Enters a new network namespace. Empty if none can be created. */
  readonly isolate: Prefix;
  readonly priority: Readonly<Partial<Record<Lane, Prefix>>>;
}

export function probeMachine(): Machine {
  const firstWorking = (...prefixes: Prefix[]): Prefix =>
    prefixes.find((prefix) => spawnSync("env", [...prefix, "true"]).status === 0) ?? [];
  const withLoopback = ["sh", "-c", 'ip link set lo up && exec "$@"', "sh"];
  const dropCapabilities = ["setpriv", "--ambient-caps=-all"];
  return {
    isolate: firstWorking(
      ["unshare", "--net", ...withLoopback],
      [
        "unshare",
        "--net",
        "--map-current-user",
        "--keep-caps",
        ...withLoopback,
        ...dropCapabilities,
      ],
    ),
    priority: {
      compute: firstWorking(["nice", "-n", "10"]),
      background: firstWorking(["nice", "-n", "19", "chrt", "--idle", "0"], ["nice", "-n", "19"]),
    },
  };
}

export interface ExecuteOptions {
  readonly machine: Machine;
  /** Receives the job's output. */
  readonly logFile: string;
  /** Ends the job, which then counts as failed. */
  readonly signal?: AbortSignal;
}

export async function execute(job: Job, options: ExecuteOptions): Promise<JobResult> {
  const { machine, logFile, signal } = options;
  const { name, test, timeoutMs } = job;
  // Copies of a program find each other through this directory. PostgreSQL runs as another user.
  const temporary = mkdtempSync(`${tmpdir()}/`);
  chmodSync(temporary, 0o1777);
  const report = `${temporary}/report.xml`;
  const command = [
    ...machine.priority[job.lane] ?? [],
    ...job.online ? [] : machine.isolate,
    ...test
      ? [
        test.runtime,
        ...TEST_RUNNERS[test.runtime].args(report),
        ...together(test.runtime, test.files, `${temporary}/batch.mjs`),
      ]
      : ["bash", "-c", name],
  ];
  const startMs = performance.now();
  const program = new Program(["bash", "tasks/checks/supervise.sh", logFile, ...command], {
    cwd: rootFolder,
    env: { ...TEST_ENV, TMPDIR: temporary, XDG_STATE_HOME: temporary, DENO_NO_UPDATE_CHECK: "1" },
  });
  const stop = (): void => program.signal("SIGTERM");
  const timer = setTimeout(stop, timeoutMs);
  signal?.addEventListener("abort", stop);
  const { code, out } = await program.ended;
  clearTimeout(timer);
  signal?.removeEventListener("abort", stop);

  const wallMs = Math.ceil(performance.now() - startMs);
  const ending = wallMs >= timeoutMs
    ? `timed out after ${timeoutMs / 1_000} s`
    : `ended with ${code}`;
  if (code !== 0) appendFileSync(logFile, `\nThe job ${ending}.\n`);
  const output = readFileSync(logFile, "utf8");
  const counts = test
    ? TEST_RUNNERS[test.runtime].counts(output, report)
    : countsOf(output, code === 0);
  const failed = Math.max(counts.failed, code === 0 ? 0 : 1);
  const notices: string[] = output.match(/^SKIPPED.*/gm) ?? [];
  try {
    // A failed job may have left logs there.
    if (failed === 0) rmSync(temporary, { recursive: true, force: true, maxRetries: 5 });
  } catch (error) {
    // A process that the job has detached may still write there.
    notices.push(`Cannot remove ${temporary} after ${name}: ${error}`);
  }
  return { name, ...counts, failed, wallMs, cpuMs: sumOfTimesMs(out), notices };
}

/** Reads a task's last `name: N passed, N failed`. A task without that line is one check. */
function countsOf(output: string, succeeded: boolean): Counts {
  const [, passed = Number(succeeded), failed = 0, skipped = 0] =
    [...output.matchAll(/^[a-z:-]+: (\d+) passed, (\d+) failed(?:, (\d+) skipped)?/gm)].at(-1) ??
      [];
  return { passed: Number(passed), failed: Number(failed), skipped: Number(skipped) };
}

function sumOfTimesMs(times: string): number {
  return [...times.matchAll(/(\d+)m([\d.]+)s/g)].reduce(
    (sum, [, minutes, seconds]) => sum + Math.round(60_000 * +minutes! + 1_000 * +seconds!),
    0,
  );
}
