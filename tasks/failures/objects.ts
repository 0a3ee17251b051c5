/**
 * `deno task trials:objects [TRIAL…] [--short] [--runtime bun|node|deno] [--kills N] [--seed N]`
 * tests objects and locks on real processes. By default it runs all trials:
 *
 * - `kills`: SIGKILL under load, 1,000 times (short: 10); every acknowledged write must survive.
 * - `restarts`: rolling restarts under 1,000 requests per second (short: one, under 200); no
 *   request may fail.
 * - `lock`: 10 members (short: 3) increment a number in a file under a lock.
 * - `postgres`: the fencing recipe rejects a former owner. Needs PostgreSQL and PgBouncer.
 *
 * Exit codes: 0 success, 1 a trial failed, 2 usage error.
 */
import process from "node:process";
import { parseArgs } from "node:util";
import { endProgramsAtExit } from "../../tests/support/program.ts";
import { fileLock } from "./objects/file_lock.ts";
import { kills } from "./objects/kills.ts";
import { postgres } from "./objects/postgres.ts";
import { restarts } from "./objects/restarts.ts";
import { packages, runtime as pathOf, RUNTIMES } from "../runtimes.ts";
import { choice, help, integerFlag, parseOrExit } from "../usage.ts";

const ACTION = "test objects";

help(import.meta.url);
const { values, positionals } = parseOrExit(ACTION, () =>
  parseArgs({
    allowPositionals: true,
    options: {
      short: { type: "boolean", default: false },
      runtime: { type: "string", default: "bun" },
      kills: { type: "string" },
      seed: { type: "string", default: "1" },
    },
  }));
const { short } = values;
const count = integerFlag(ACTION, "kills", values.kills ?? (short ? "10" : "1000"), 1);
const seed = integerFlag(ACTION, "seed", values.seed);
const all: Readonly<Record<string, (runtime: string) => Promise<string>>> = {
  kills: (runtime) => kills(runtime, count, seed),
  restarts: (runtime) => restarts(runtime, short ? 1 : 2, short ? 200 : 1_000),
  lock: (runtime) => fileLock(runtime, short ? 3 : 10),
  postgres,
};
const known = Object.keys(all);
const trials = (positionals.length === 0 ? known : positionals).map((name) =>
  choice(ACTION, "TRIAL", name, known)
);
const runtime = await pathOf(choice(ACTION, "runtime", values.runtime, RUNTIMES));
await packages();

endProgramsAtExit();
let failed = 0;
for (const name of trials) {
  try {
    console.log(`${name}: ${await all[name]!(runtime)}`);
  } catch (error) {
    failed++;
    console.log(`FAIL ${name}, seed ${seed}: ${error}`);
    console.log(`  to reproduce: deno task trials:objects ${process.argv.slice(2).join(" ")}`);
  }
}
console.log(`trials:objects: ${trials.length - failed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);
