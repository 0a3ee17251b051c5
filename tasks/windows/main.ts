/**
 * `deno task windows:check [PART…] [--runtime deno|bun|node]` runs the Windows builds of the three
 * runtimes under Wine. The default is all parts.
 *
 * `tutorial`, `failover`, `dir` and `backup` use the packed package on each runtime. `test`, `quick`
 * and `demo` run `deno test`, `deno task test` and `deno task demo` in a copy of the checkout.
 *
 * It needs root on Linux x64, `ip`, and Wine 10 or newer, either on `PATH` or in a root file system
 * that `WINE_ROOT` names. It installs the runtimes from npm, and keeps them with its Wine prefix and
 * logs in `.runtimes/windows/`.
 *
 * @module
 */
import { assert } from "@std/assert";
import process from "node:process";
import { parseArgs } from "node:util";
import { endProgramsAtExit } from "../../tests/support/program.ts";
import { rootFolder, RUNTIMES } from "../runtimes.ts";
import { choice, help, parseOrExit } from "../usage.ts";
import {
  CHECKOUT,
  copyCheckout,
  createProject,
  fillDenoCache,
  installPackages,
  installRuntimes,
  PROJECT,
  WINDOWS_ENV,
} from "./drive.ts";
import { TRIALS } from "./trials.ts";
import { Wine } from "./wine.ts";

const ACTION = "check the Windows builds";

interface Job {
  readonly command: readonly string[];
  readonly cwd: string;
  /** Proves that it ran to its end. The first group is reported. */
  readonly prints: RegExp;
  /** Each step runs once, before the first job that needs it. */
  readonly needs: readonly ((drive: string) => Promise<void>)[];
}

/** The README's commands. Only the last needs `node_modules`, which a fresh clone lacks. */
const COMMANDS: Readonly<Record<string, Job>> = {
  test: {
    command: ["deno", "test"],
    cwd: CHECKOUT,
    // After a file that fails to load, Deno omits the slow files' entries, and reports success.
    prints: /^slow: deno task [^]*^ok \| (.*)/m,
    needs: [fillDenoCache],
  },
  quick: {
    command: ["deno", "task", "test"],
    cwd: CHECKOUT,
    prints: /^deno: (\d+ passed, 0 failed.*)/m,
    needs: [fillDenoCache],
  },
  demo: {
    command: ["deno", "task", "demo", "--once"],
    cwd: CHECKOUT,
    prints: /^demo: (\d+ passed, 0 failed)/m,
    needs: [fillDenoCache, installPackages],
  },
};

help(import.meta.url);
const { values: flags, positionals } = parseOrExit(
  ACTION,
  () => parseArgs({ allowPositionals: true, options: { runtime: { type: "string" } } }),
);
const parts = Object.keys({ ...TRIALS, ...COMMANDS });
for (const part of positionals) choice(ACTION, "PART", part, parts);
const runtimes = flags.runtime ? [choice(ACTION, "runtime", flags.runtime, RUNTIMES)] : RUNTIMES;
const jobs = (positionals.length > 0 ? positionals : parts).flatMap((part): [string, Job][] =>
  part in COMMANDS ? [[part, COMMANDS[part]!]] : runtimes.map((runtime) => [`${part}-${runtime}`, {
    command: ["node", `C:/${CHECKOUT}/tasks/windows/trials.ts`, part, runtime],
    cwd: PROJECT,
    prints: /^passed: (.*)/m,
    needs: [createProject],
  }])
);

const wine = new Wine(ACTION, `${rootFolder}.runtimes/windows`);
endProgramsAtExit();
await wine.run(["wineboot", "--init"], { name: "wineboot" });
await installRuntimes(wine.drive);
copyCheckout(wine.drive);
console.log(`Wine ${wine.version}`);

const prepared = new Set<unknown>();
let failed = 0;
for (const [name, { command, cwd, prints, needs }] of jobs) {
  for (const step of needs) {
    if (!prepared.has(step)) await step(wine.drive);
    prepared.add(step);
  }
  const sinceMs = performance.now();
  const title = (): string => `${name} (${Math.round((performance.now() - sinceMs) / 1_000)} s)`;
  try {
    const output = await wine.run(command, { name, cwd, env: WINDOWS_ENV });
    assert(prints.test(output), `It did not print ${prints}:\n${output.slice(-6_000)}`);
    console.log(`ok     ${title()}: ${prints.exec(output)![1]}`);
  } catch (error) {
    failed++;
    console.log(`FAILED ${title()}: ${(error as Error).message}`);
  }
}
console.log(`windows: ${jobs.length - failed} passed, ${failed} failed`);
process.exit(failed > 0 ? 1 : 0);
