// deno-lint-ignore-file no-console
/**
 * `deno task bench:footprint [--rounds N] [FILE]…`: what one idle node adds to a server, on each runtime: resident memory above the same
 * server without it, the time that the import takes, and the time until the node is ready. FILE is an entry point to import; by default
 * `mod.ts`, and `dist/mod.js` where `deno task build` made it. Needs Linux, for `/proc`.
 *
 * Each sample is a new process, and the kinds alternate. It prints medians; on a busy machine
 * compare the fastest times too.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { median } from "../kit/pure/median.ts";
import { fromFileUrl } from "../tests/interop/paths.ts";
import { packages, rootFolder, runtime, type RuntimeName } from "../tasks/runtimes.ts";
import { help, integerFlag, parseOrExit } from "../tasks/usage.ts";
import { Program } from "../tests/support/program.ts";

/** One process's measurements. */
interface Seen {
  readonly residentMb: number;
  readonly importMs: number;
  readonly readyMs: number;
}

/** Idle time for the garbage of the start to be collected. */
const IDLE_MS = 3_000;
const RUNTIMES: readonly RuntimeName[] = ["deno", "bun", "node"];
const server = fromFileUrl(new URL("./footprint/server.mjs", import.meta.url));

async function measure(command: readonly string[]): Promise<Seen> {
  await using child = new Program(command, { cwd: rootFolder, echoErrors: true });
  await child.writes("out", "\n");
  const { port, importMs, readyMs } = JSON.parse(child.out);
  await (await fetch(`http://127.0.0.1:${port}/`)).text();
  await new Promise((resolve) => setTimeout(resolve, IDLE_MS));
  return { residentMb: child.residentMb, importMs, readyMs };
}

help(import.meta.url);
await packages();
const action = "measure";
const { values, positionals } = parseOrExit(action, () =>
  parseArgs({
    args: Deno.args,
    allowPositionals: true,
    options: { rounds: { type: "string", default: "7" } },
  }));
const rounds = integerFlag(action, "rounds", values.rounds, 1);
const given = positionals.length > 0
  ? positionals
  : ["mod.ts", "dist/mod.js"].filter((path) => existsSync(resolve(rootFolder, path)));
const bare = "";
const subjects = [bare, ...given];
const seen = new Map<string, Seen[]>();
for (let round = 0; round < rounds; round++) {
  for (const name of RUNTIMES) {
    const program = await runtime(name);
    for (const subject of subjects) {
      const results = seen.get(name + subject) ?? [];
      seen.set(name + subject, results);
      const entryPoint = subject === bare ? [] : [resolve(rootFolder, subject)];
      const flags = name === "deno" ? ["run", "-A", "--quiet", "--no-check"] : [];
      results.push(await measure([program, ...flags, server, ...entryPoint]));
    }
  }
}

const of = (key: string, field: keyof Seen) => seen.get(key)!.map((one) => one[field]);
const timed = (values: readonly number[]) =>
  `${median(values).toFixed(0)} (${Math.min(...values).toFixed(0)})`;
console.log(`Medians of ${rounds} processes each; in brackets the fastest.

| runtime | imported | server alone, MB | with an idle node, MB | import, ms | node ready, ms |
| --- | --- | ---: | ---: | ---: | ---: |`);
for (const name of RUNTIMES) {
  const alone = median(of(name, "residentMb"));
  for (const subject of given) {
    const key = name + subject;
    const added = median(of(key, "residentMb")) - alone;
    console.log(
      `| ${name} | ${subject} | ${alone.toFixed(1)} | +${added.toFixed(1)} | ${
        timed(of(key, "importMs"))
      } | ${timed(of(key, "readyMs"))} |`,
    );
  }
}
