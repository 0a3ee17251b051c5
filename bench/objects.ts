/**
 * `deno task bench:objects [NAME…] [--runtime node|bun|deno] [--seconds N]`: measures objects, locks and jobs, and prints tables.
 *
 * Beside other packages, which it installs, on `redis-server`: locks, limits, writes, rooms, edits, jobs. Alone: routing, streams, sockets, idle,
 * scaling, failover. Without a name, all: about 12 minutes. A load lasts `--seconds` (2); rooms and edits 3 times as long, jobs 150 times.
 *
 * @module
 */
import { loadavg } from "node:os";
import process from "node:process";
import { parseArgs } from "node:util";
import { help, integerFlag, parseOrExit } from "../tasks/usage.ts";
import * as beside from "./objects/beside.ts";
import { chosen, runtimeNamed } from "./objects/command_line.ts";
import * as figures from "./objects/figures.ts";
import { installPeers } from "./objects/peers/packages.ts";
import { endProgramsAtExit } from "../tests/support/program.ts";

const ACTION = "measure objects";

help(import.meta.url);
const { values, positionals } = parseOrExit(ACTION, () =>
  parseArgs({
    allowPositionals: true,
    options: {
      runtime: { type: "string", default: "node" },
      seconds: { type: "string", default: "2" },
    },
  }));
const measurements = chosen(ACTION, positionals, { ...beside, ...figures });
const forMs = 1_000 * integerFlag(ACTION, "seconds", values.seconds, 1);
const runtime = await runtimeNamed(ACTION, values.runtime);

installPeers();
endProgramsAtExit();
for (const [name, measure] of measurements) {
  console.log(`\n## ${name} (${values.runtime}, load average ${loadavg()[0]!.toFixed(1)})`);
  await measure({ runtime, forMs });
}
process.exit();
