/**
 * Saves campaign results to a file so that an interrupted campaign can resume. Results from a
 * different version of the source are ignored.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { appendFile, readdir, readFile } from "node:fs/promises";
import { deserialize, serialize } from "node:v8";
import { sourceFolders } from "../../sim/planted/load.ts";
import type { Job } from "./jobs.ts";
import { runJobs, type RunJobsOptions, type TimedResult } from "./pool.ts";

/** Options of {@link resumeJobs}. */
export interface ResumeJobsOptions extends RunJobsOptions {
  /** The results file. Without it, all jobs run. */
  readonly file?: string | undefined;
}

/** Runs the jobs that have no saved result, appending each result as it arrives. */
export async function resumeJobs(
  jobs: readonly Job[],
  { file, ...options }: ResumeJobsOptions,
): Promise<readonly TimedResult[]> {
  if (file === undefined) return await runJobs(jobs, options);
  const sources = await digestOf(await sourceFolders());
  const keyOf = (job: Job): string => `${sources} ${JSON.stringify(job)}`;
  const saved = new Map<string, TimedResult>();
  for (const line of (await readFile(file, "utf8").catch(() => "")).split("\n")) {
    const end = line.lastIndexOf(" ");
    // An interrupted write may have left a partial line.
    if (!line.endsWith(".")) continue;
    saved.set(line.slice(0, end), deserialize(Buffer.from(line.slice(end + 1, -1), "base64")));
  }
  const rest = jobs.filter((job) => !saved.has(keyOf(job)));
  if (rest.length < jobs.length) {
    options.log?.(`resumed: ${jobs.length - rest.length} of ${jobs.length} jobs`);
  }
  let written = Promise.resolve();
  await runJobs(rest, {
    ...options,
    done: (job, result) => {
      saved.set(keyOf(job), result);
      // The leading newline terminates any partial line.
      const line = `\n${keyOf(job)} ${serialize(result).toString("base64")}.`;
      written = written.then(() => appendFile(file, line));
    },
  });
  await written;
  return jobs.map((job) => saved.get(keyOf(job))!);
}

async function digestOf(folders: readonly string[]): Promise<string> {
  const hash = createHash("sha256");
  for (const folder of folders) {
    const root = new URL(`../../${folder}/`, import.meta.url);
    const names = (await readdir(root, { recursive: true }))
      .map((name) => name.replaceAll("\\", "/"))
      .filter((name) => name.endsWith(".ts") && !/_test\.ts$|node_modules/.test(name)).sort();
    for (const name of names) hash.update(name).update(await readFile(new URL(name, root)));
  }
  return hash.digest("hex").slice(0, 16);
}
