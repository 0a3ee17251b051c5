// deno-lint-ignore-file no-console
/**
 * Measures Raft beside hashicorp/raft and prints tables:
 * `deno task bench:raft [--peer NAME=COMMAND]… [--no-go] [--only REGEX] [--rounds N] [--trials N] [--seconds S] [--awake]
 * [--no-record]`. With `--awake` loops of the lowest priority keep the cores from falling asleep between commands.
 * `--no-record` omits the final tables.
 *
 * The contenders are `bench/go`, which is built first, and the programs given with `--peer`, the first of which is held to the targets.
 * All speak `bench/raft/line_protocol.ts`, and all are asked in turn.
 *
 * Exit status: 0, 1 if any measurement was invalid, 2 for wrong usage.
 */
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { goTool, outside } from "../tests/interop/kinds.ts";
import { keepAwake } from "./raft/awake.ts";
import { type Contender, InvalidMeasurementError } from "./raft/cluster.ts";
import { fsyncsPerSecond } from "./raft/fsync_rate.ts";
import { isUnsupported } from "./raft/program.ts";
import { type Cell, render, type RowResult, showCell } from "./raft/results.ts";
import { type Measured, type Row, rows, type Scale } from "./raft/rows.ts";
import { help } from "../tasks/usage.ts";
import { ProgramError } from "../tests/support/program.ts";
import { packages } from "../tasks/runtimes.ts";

const root = fileURLToPath(new URL("../", import.meta.url));

function refuse(problem: string): never {
  console.error(problem);
  Deno.exit(2);
}

function options() {
  try {
    return parseArgs({
      options: {
        peer: { type: "string", multiple: true, default: [] },
        "no-go": { type: "boolean", default: false },
        only: { type: "string", default: "" },
        rounds: { type: "string", default: "3" },
        trials: { type: "string", default: "15" },
        seconds: { type: "string", default: "4" },
        warmup: { type: "string", default: "1" },
        missed: { type: "string", default: "200000" },
        awake: { type: "boolean", default: false },
        "no-record": { type: "boolean", default: false },
      },
    }).values;
  } catch (error) {
    refuse((error as Error).message);
  }
}

help(import.meta.url);
const values = options();
function positive(name: "rounds" | "trials" | "seconds" | "warmup" | "missed"): number {
  const value = Number(values[name]);
  if (value > 0) return value;
  refuse(`Cannot measure as '--${name}' must be positive: current value is ${values[name]}`);
}
const [rounds, trials] = [positive("rounds"), positive("trials")];
const scale: Scale = {
  seconds: positive("seconds"),
  warmupSeconds: positive("warmup"),
  missed: positive("missed"),
  bytes: 256,
};

async function buildGo(): Promise<Contender> {
  const { success, stderr } = await new Deno.Command(await goTool(), {
    args: ["build", "-o", "peer", "."],
    cwd: `${root}bench/go`,
    stderr: "piped",
  }).output();
  if (!success) throw new Error(`Cannot build bench/go: ${new TextDecoder().decode(stderr)}`);
  return { name: "go", command: [`${root}bench/go/peer`] };
}

/** Measures the contenders in turn, rotating their order each round. */
async function compare(row: Row, contenders: readonly Contender[]): Promise<RowResult> {
  const cells = new Map<string, { measured: Measured[]; problems: string[] }>();
  const never = new Set<string>();
  for (let time = 0; time < row.times(rounds, trials); time++) {
    for (let i = 0; i < contenders.length; i++) {
      const contender = contenders[(time + i) % contenders.length]!;
      if (never.has(contender.name)) continue;
      const cell = cells.get(contender.name) ?? { measured: [], problems: [] };
      try {
        cell.measured.push(await row.measure(contender, scale));
      } catch (error) {
        if (error instanceof InvalidMeasurementError) cell.problems.push(error.message);
        else if (error instanceof ProgramError && isUnsupported(error)) {
          never.add(contender.name);
          continue;
        } else throw error;
      }
      cells.set(contender.name, cell);
    }
  }
  const shown = [...cells].map(([name, cell]: [string, Cell]) =>
    `${name} ${showCell(cell, row.unit)}${cell.problems.map((why) => ` (${why})`).join("")}`
  );
  console.log(`${row.name}, ${row.unit}: ${shown.join("; ") || "unsupported"}`);
  return { row, cells };
}

function machine(): string {
  let cpu = "unknown CPU";
  try {
    cpu = Deno.readTextFileSync("/proc/cpuinfo").match(/model name\s*: (.*)/)?.[1] ?? cpu;
  } catch {
    // Not Linux.
  }
  return `${cpu}, ${navigator.hardwareConcurrency} cores, ${Deno.build.os} ${Deno.build.arch}`;
}

const load = () => Deno.loadavg()[0]!.toFixed(1);
const only = new RegExp(values.only);
const chosen = rows.filter(({ name, section }) => only.test(`${section}: ${name}`));
if (chosen.length === 0) {
  refuse(
    `Cannot measure as '--only' must match a row: current value is ${values.only}; rows are\n${
      rows.map(({ name, section }) => `  ${section}: ${name}`).join("\n")
    }`,
  );
}
if (values.peer.length > 0) await packages();
const contenders: Contender[] = [
  ...(values["no-go"] ? [] : [await buildGo()]),
  ...values.peer.map(outside),
];
if (contenders.length === 0) refuse("Cannot measure without a contender");

const before = load();
const fsyncRate = await fsyncsPerSecond();
console.log(`disk: ${fsyncRate.toFixed(0)} fdatasyncs a second of three writers each`);
const results: RowResult[] = [];
{
  using _ = values.awake ? keepAwake() : undefined;
  for (const row of chosen) results.push(await compare(row, contenders));
}

const typed = Deno.args.map((arg) => /^[\w./=:-]+$/.test(arg) ? arg : JSON.stringify(arg));
if (!values["no-record"]) {
  console.log(
    render({
      results,
      contenders: contenders.map(({ name }) => name),
      machine: machine(),
      fsyncsPerSecond: fsyncRate,
      loads: `${before} and ${load()}`,
      date: new Date().toISOString().slice(0, 10),
      command: ["deno task bench:raft", ...typed].join(" ").replaceAll(root, ""),
      scale:
        `${scale.bytes}-byte commands, ${scale.warmupSeconds} s to warm up (ten times that with one caller), ${scale.seconds} s measured, ${rounds} rounds (one caller with fsync: ${
          5 * rounds
        }; failover: ${trials} trials), ${
          scale.missed.toLocaleString("en")
        } commands missed in the catch-up.${
          values.awake
            ? " Loops of the lowest priority kept the cores awake; the load average counts them."
            : ""
        }`,
    }),
  );
}
if (results.some(({ cells }) => [...cells.values()].some(({ problems }) => problems.length > 0))) {
  Deno.exit(1);
}
