// deno-lint-ignore-file no-console
/**
 * `deno task disks:failures`: three processes with directories write stores, queue tasks and objects,
 * and stop. On a copy of the directories one member gets one damage, and all boot. From its start,
 * each member must read only the last acknowledged values, and the damaged one must get its replicas
 * back. Each kind of file gets each kind of damage, after each stop and in each boot order.
 *
 *     --file NAME     member.json, member.json.copy, state.json, raft-log, raft-snapshot, data-log,
 *                     data-snapshot, raft-folder, data-folder or directory
 *     --damage NAME   lost-end, zeroed-end, flipped-bit or missing for files, empty for folders, or older
 *     --stop NAME     clean or kill
 *     --order NAME    whether the damaged member boots first or last
 *     --seed N        chooses the member and the damaged byte (default: 1)
 *     --jobs N        how many clusters run at once, up to 4 (default: 4)
 *
 * Exit codes: 0 success, 1 failure, 2 usage error.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { Streams } from "../../kit/pure/prng.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { endProgramsAtExit } from "../../tests/support/program.ts";
import { choice, help, integerFlag, parseOrExit, usage } from "../usage.ts";
import { HARMS } from "./disks/damage.ts";
import { NAMES } from "./disks/site.ts";
import { type Lane, ORDERS, prepare, STOPS, tryHarm } from "./disks/trial.ts";

const ACTION = "run the trials of disks";
const TEXT = { type: "string" } as const;

help(import.meta.url);
const options = { file: TEXT, damage: TEXT, stop: TEXT, order: TEXT, seed: TEXT, jobs: TEXT };
const flags = parseOrExit(ACTION, () => parseArgs({ options })).values;
const seed = integerFlag(ACTION, "seed", flags.seed ?? "1");
const jobs = integerFlag(ACTION, "jobs", flags.jobs ?? "4", 1);

function selected<T extends string>(flag: keyof typeof options, all: readonly T[]): readonly T[] {
  const text = flags[flag];
  return text === undefined ? all : [choice(ACTION, flag, text, [...new Set(all)])];
}

const targets = selected("file", HARMS.map(({ target }) => target));
const damages = selected("damage", HARMS.map(({ damage }) => damage));
const harms = HARMS.filter((one) => targets.includes(one.target) && damages.includes(one.damage));
if (harms.length === 0) usage(`Cannot ${ACTION} as ${flags.file} has no damage ${flags.damage}`);
const orders = selected("order", ORDERS);
const variants = selected("stop", STOPS).flatMap((stop) =>
  orders.map((order) => ({ stop, order }))
);

endProgramsAtExit();
const root = mkdtempSync(join(tmpdir(), "disks-"));
process.on("exit", () => rmSync(root, { recursive: true, force: true, maxRetries: 5 }));
const ports = await freePorts(variants.length * NAMES.length);
const lanes = variants.map((variant, at): Lane => ({
  ...variant,
  root: join(root, `${variant.stop}-${variant.order}`),
  addrs: NAMES.map((_, i) => `127.0.0.1:${ports[at * NAMES.length + i]}`),
}));
const failed: string[] = [];

async function runLane(lane: Lane): Promise<void> {
  for (const one of harms) {
    const name =
      `--file ${one.target} --damage ${one.damage} --stop ${lane.stop} --order ${lane.order}`;
    const beganMs = performance.now();
    try {
      const outcome = await tryHarm(lane, one, new Streams(seed).named(name));
      console.log(
        `ok ${name} (${Math.round((performance.now() - beganMs) / 1_000)} s): ${outcome}`,
      );
    } catch (error) {
      failed.push(name);
      console.log(`FAILED ${name}: ${(error as Error).message}`);
    }
  }
}

// One at a time, as saturated processors would make replicas fall behind.
for (const lane of lanes) await prepare(lane);
const waiting = lanes.values();
await Promise.all(Array.from({ length: jobs }, async () => {
  for (const lane of waiting) await runLane(lane);
}));
for (const name of failed) console.log(`repeat: deno task disks:failures ${name} --seed ${seed}`);
const passed = lanes.length * harms.length - failed.length;
console.log(`disks:failures: ${passed} passed, ${failed.length} failed`);
process.exit(failed.length === 0 ? 0 : 1);
