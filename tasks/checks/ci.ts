/**
 * `deno task ci [PART]…` runs the checks of every commit, and records the time of each. The parts
 * are `failures`, `released`, `static`, `simulation`, `node`, `bun`, `deno` and `quick`.
 *
 *     --list         prints the jobs that would run
 *     --only REGEX   selects jobs by their command
 *     --skip PART    leaves a part out
 *     --jobs N       limits the real-time jobs that overlap (default: three per core)
 *     --each         runs and times each test file in its own process, which is slower
 *     --resume       leaves out the jobs that have passed on these sources
 *
 * @module
 */
import { seedOf, sourceDigest } from "../checkout.ts";
import { help } from "../usage.ts";
import { Journal } from "./journal.ts";
import { ciPlan, type Plan } from "./plans.ts";
import { runPlan } from "./run.ts";

/** CI's jobs for these sources, and the results that still count. */
export function currentCi({ each = false } = {}): { plan: Plan; journal: Journal } {
  const digest = sourceDigest("code");
  return {
    plan: ciPlan(seedOf(digest), { each }),
    journal: Journal.of("ci", digest, sourceDigest("markdown")),
  };
}

if (import.meta.main) {
  help(import.meta.url);
  const { plan, journal } = currentCi({ each: Deno.args.includes("--each") });
  Deno.exit(await runPlan("ci", plan, { journal, resumes: false }));
}
