/**
 * `deno task release:check [PART]…` runs everything that must pass before a release. It leaves out
 * the jobs that have passed for this version number, so it resumes after an interruption or a fix.
 * It also leaves out those that `deno task ci` has passed in full on the same sources.
 * Commit the passes that it records in `tasks/checks/passes/`, to resume in another checkout.
 * Repeat what a fix can affect with `--again`. The parts are `released`, `static`, `install`,
 * `plain`, `demos`, `interop`, `failures`, `network`, `deno`, `bun`, `node`, `threaded`, `security`,
 * `containers`, `kubernetes`, `windows`, `docs`, `simulation` and `planted`.
 *
 *     --list         prints the jobs that would run
 *     --only REGEX   selects jobs by their command
 *     --skip PART    leaves a part out
 *     --jobs N       limits the real-time jobs that overlap (default: three per core)
 *     --again        also runs the jobs that have passed
 *
 * @module
 */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { RELEASE } from "../../kit/release.ts";
import { seedOf } from "../checkout.ts";
import { rootFolder } from "../runtimes.ts";
import { recordBugSeeds } from "../sim/bug_seeds.ts";
import { help } from "../usage.ts";
import { currentCi } from "./ci.ts";
import { Journal } from "./journal.ts";
import { type Plan, releasePlan } from "./plans.ts";
import { runPlan } from "./run.ts";

const NAME = "release";

/** Each release has new seeds, and keeps them across its fixes. */
function plan(): Promise<Plan> {
  return releasePlan(seedOf(createHash("sha256").update(RELEASE).digest("hex")));
}

/** The passes that are committed, and this checkout's results, which include them. */
function journals(): { readonly committed: Journal; readonly journal: Journal } {
  const committed = new Journal(`${rootFolder}tasks/checks/passes/${RELEASE}`);
  const journal = Journal.of(NAME, RELEASE);
  journal.adopt(committed);
  return { committed, journal };
}

/** The next command that must pass before these sources are published, if any. */
export async function outstandingCheck(): Promise<string | undefined> {
  if (!journals().journal.hasPassedAll(await plan())) return "deno task release:check";
  const ci = currentCi();
  if (!ci.journal.hasPassedAll(ci.plan)) return "deno task ci --resume";
}

if (import.meta.main) {
  help(import.meta.url);
  Deno.env.set("CI", "true"); // tests then fail, and are not skipped, if a program is missing
  const { committed, journal } = journals();
  journal.adopt(currentCi().journal);
  const parts = await plan();
  const searches = parts["planted"]!.map(({ name }) => ({ name, earlier: journal.resultOf(name) }));
  const code = await runPlan(NAME, parts, { journal, resumes: true });
  committed.replaceByPasses(journal, parts);
  // The log of an earlier run may name a seed that has been replaced since.
  const logs = searches.filter(({ name, earlier }) => journal.resultOf(name) !== earlier)
    .map(({ name }) => journal.logFileOf(name));
  if (recordBugSeeds(logs.map((file) => readFileSync(file, "utf8")).join("\n"))) {
    console.log("Commit tasks/sim/bug_seeds.json, which has new seeds for planted bugs.");
  }
  Deno.exit(code);
}
