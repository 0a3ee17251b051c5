// deno-lint-ignore-file no-console
/**
 * `deno task bench:data [PART…] [--runtime node|bun|deno] [--callers N] [--seconds N] [--rounds N] [--release NAME]…`
 * measures three members. The parts are:
 *
 * - `memory` and `disk`: writes of the built package, beside Redis and each `--release`.
 * - `encryption`: writes with and without it.
 * - `mounted`: writes in a default server, beside `join()`.
 * - `mixed`: default reads with 5 % writes, and a Hono route that reads twice, beside Redis.
 * - `postgres-writes`: writes with `persist`, beside upserts.
 * - `postgres-idle`: the traffic between idle members and PostgreSQL.
 *
 * In the first four, the sides take turns in slices of 400 ms until each has run for `--seconds`.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { median } from "../kit/pure/median.ts";
import { packages } from "../tasks/runtimes.ts";
import { help, integerFlag, parseOrExit, usage } from "../tasks/usage.ts";
import { commands } from "./commands.ts";
import type { Bench, Rows } from "./data/harness.ts";
import { encryption } from "./data/encryption.ts";
import { mounted } from "./data/mounted.ts";
import { postgresIdle, postgresWrites } from "./data/postgres.ts";
import { readMostly } from "./data/read_mostly.ts";
import { writes } from "./data/writes.ts";
import { installedProjects, releasesNamed } from "./installed.ts";

const parts = new Map<string, (bench: Bench) => Promise<Rows>>([
  ["memory", (bench) => writes(bench, false)],
  ["disk", (bench) => writes(bench, true)],
  ["mounted", mounted],
  ["encryption", encryption],
  ["mixed", readMostly],
  ["postgres-writes", postgresWrites],
  ["postgres-idle", postgresIdle],
]);

help(import.meta.url);
const { values, positionals } = parseOrExit("measure", () =>
  parseArgs({
    args: Deno.args,
    allowPositionals: true,
    options: {
      runtime: { type: "string", default: "node" },
      callers: { type: "string", default: "200" },
      seconds: { type: "string", default: "3" },
      rounds: { type: "string", default: "3" },
      release: { type: "string", multiple: true, default: [] },
    },
  }));
if (positionals.some((name) => !parts.has(name))) {
  usage(`Cannot measure as PART must be of ${[...parts.keys()]}: current value is ${positionals}`);
}
if (!commands.has(values.runtime)) {
  usage(
    `Cannot measure as 'runtime' must be node, bun or deno: current value is ${values.runtime}`,
  );
}
const count = integerFlag("measure", "rounds", values.rounds, 1);
const releases = releasesNamed("measure", values.release);
await packages();
let projects: ReturnType<Bench["projects"]> | undefined;
const bench: Bench = {
  projects: () => projects ??= installedProjects(releases),
  callers: integerFlag("measure", "callers", values.callers, 1),
  ms: 1_000 * integerFlag("measure", "seconds", values.seconds, 1),
  command: await commands.get(values.runtime)!(),
};

for (const name of positionals.length > 0 ? positionals : parts.keys()) {
  const rounds: Rows[] = [];
  while (rounds.length < count) rounds.push(await parts.get(name)!(bench));
  const columns = Object.keys(Object.values(rounds[0]!)[0]!);
  console.log(
    `\n${name}: ${values.runtime}, medians of ${count}, load ${Deno.loadavg()[0]!.toFixed(1)}`,
  );
  console.log(`| | ${columns.join(" | ")} |\n| --- |${" ---: |".repeat(columns.length)}`);
  Object.keys(rounds[0]!).forEach((row, i) => {
    const figures = columns.map((column) =>
      median(rounds.map((one) => Object.values(one)[i]![column]!))
    )
      .map((one) => one.toLocaleString("en", { maximumFractionDigits: one < 100 ? 1 : 0 }));
    console.log(`| ${row} | ${figures.join(" | ")} |`);
  });
}
