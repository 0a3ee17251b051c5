/**
 * `deno task release:check [PART]…` runs everything that must pass before a release. It leaves out
 * the jobs that have passed on these sources, so it can be interrupted. The parts are `released`,
 * `static`, `install`, `plain`, `demos`, `interop`, `failures`, `network`, `deno`, `bun`, `node`,
 * `security`, `simulation` and `planted`.
 *
 *     --list         prints the jobs that would run
 *     --only REGEX   selects jobs by their command
 *     --skip PART    leaves a part out
 *     --jobs N       limits the real-time jobs that overlap (default: three per core)
 *     --again        also runs the jobs that have passed
 *
 * @module
 */
import { seedOf, sourceDigest } from "../checkout.ts";
import { help } from "../usage.ts";
import type { Job } from "./job.ts";
import { Journal } from "./journal.ts";
import { releasePlan } from "./plans.ts";
import { runPlan } from "./run.ts";

const NAME = "release";

/** The jobs of the release check that have not passed on these sources. */
export async function outstandingJobs(): Promise<readonly Job[]> {
  const version = sourceDigest();
  const journal = Journal.of(NAME, version);
  return Object.values(await releasePlan(seedOf(version))).flat().filter(({ name }) =>
    !journal.hasPassed(name)
  );
}

if (import.meta.main) {
  help(import.meta.url);
  Deno.env.set("CI", "true"); // tests then fail, and are not skipped, if a program is missing
  Deno.exit(await runPlan(NAME, await releasePlan(seedOf(sourceDigest())), { resumes: true }));
}
