/**
 * Runs protocol simulations: `deno task sim --protocol swim`, followed by one of:
 *
 * - A campaign: `--seeds N [--from S] [--nodes N | --most-nodes N] [--bug NAME] [--json FILE]
 *   [--workers N] [--resume FILE] [--quiet]`
 * - One seed: `--seed S --replay [--nodes N] [--bug NAME] [--only IDS] [--keep-nodes N] [--quiet-at
 *   MS]`
 * - All stored regression cases: `--regression`
 * - One regression case: `--replay --entry I`
 *
 * Exit codes: 0 success, 1 safety violation, 2 usage error, 3 liveness violation, 4 nondeterminism,
 * 5 a required situation never occurred in 300 seeds or more, 6 simulator crash.
 */
import { mkdir, writeFile } from "node:fs/promises";
import { availableParallelism } from "node:os";
import { dirname } from "node:path";
import { parseArgs } from "node:util";
import process from "node:process";
import { EXIT, mergeCampaigns, replayCommand } from "../../sim/campaign/campaign.ts";
import { describePlan, type Plan } from "../../sim/campaign/plan.ts";
import { runAnyPlan } from "../../sim/campaign/run.ts";
import { plantedBugs } from "../../sim/planted/all.ts";
import { plant } from "../../sim/planted/load.ts";
import type { PlantedBug } from "../../sim/planted/patch.ts";
import type { AnyProtocol } from "../../sim/protocol.ts";
import { type CampaignReport, reportOf } from "../../sim/campaign/report.ts";
import { reduced, type Reduction } from "../../sim/campaign/shrink.ts";
import { draw } from "../../sim/campaign/swarm.ts";
import { bugOf, type Job, protocolOf, regression, seedJobs, weightOf } from "./jobs.ts";
import { record, searchAll, summaryOf } from "./planted.ts";
import { resumeJobs } from "./resume.ts";
import { writeReport } from "./report.ts";
import { help, integerFlag, parseOrExit, usage } from "../usage.ts";

help(import.meta.url, "sim");
const { values, positionals, tokens } = parseOrExit("simulate", () =>
  parseArgs({
    allowPositionals: true,
    tokens: true,
    options: {
      protocol: { type: "string", default: "swim" },
      seeds: { type: "string", default: "100" },
      from: { type: "string" },
      seed: { type: "string" },
      nodes: { type: "string" },
      "most-nodes": { type: "string" },
      only: { type: "string" },
      "keep-nodes": { type: "string" },
      "quiet-at": { type: "string" },
      replay: { type: "boolean", default: false },
      regression: { type: "boolean", default: false },
      entry: { type: "string" },
      bug: { type: "string" },
      planted: { type: "boolean", default: false },
      rounds: { type: "string", default: "5" },
      record: { type: "boolean", default: false },
      json: { type: "string" },
      report: { type: "boolean", default: false },
      workers: { type: "string", default: String(availableParallelism()) },
      resume: { type: "string" },
      quiet: { type: "boolean", default: false },
    },
  }));

function integer(name: string, text: string, min = 0): number {
  return integerFlag("simulate", name, text, min);
}

const REPLAYED = ["seed", "nodes", "most-nodes", "bug", "only", "keep-nodes", "quiet-at"];
/** The modes, and the flags that each accepts besides `--protocol`. */
const FLAGS: Readonly<Record<string, readonly string[]>> = {
  "--report": [],
  "--planted": ["bug", "from", "rounds", "record", "workers", "resume"],
  "--replay": REPLAYED,
  "--replay --regression": ["entry", ...REPLAYED],
  "--regression": ["json", "workers", "resume", "quiet"],
  "--seeds": ["from", "nodes", "most-nodes", "bug", "json", "workers", "resume", "quiet"],
};
const wanted = ["report", "planted", "replay", "regression"] as const;
const mode = wanted.flatMap((name) => values[name] ? `--${name}` : []).join(" ") || "--seeds";
const modeFlags = FLAGS[mode] ??
  usage(`Cannot simulate as these flags conflict: ${mode}`);
for (const token of tokens) {
  if (token.kind !== "option" || token.name === "protocol") continue;
  const { name } = token;
  if (modeFlags.includes(name) || mode.split(" ").includes(`--${name}`)) continue;
  const others = Object.keys(FLAGS).filter((run) => FLAGS[run]!.includes(name));
  usage(
    `Cannot simulate as --${name} cannot be combined with ${mode}` +
      (others.length === 0 ? "" : `; it belongs to ${others.join(", or ")}`),
  );
}

const { nodes: exactNodes, "most-nodes": maxNodes } = values;
if (exactNodes !== undefined && maxNodes !== undefined) {
  usage("Cannot simulate as --nodes cannot be combined with --most-nodes");
}
const sizes = {
  ...(exactNodes === undefined ? {} : { nodes: integer("nodes", exactNodes, 1) }),
  ...(maxNodes === undefined ? {} : { maxNodes: integer("most-nodes", maxNodes, 1) }),
};
const count = integer("seeds", values.seeds, 1);
const rounds = integer("rounds", values.rounds, 1);
const workers = integer("workers", values.workers, 1);
const shipped = known(() => protocolOf(values.protocol));
if (positionals.length > (values.report ? 1 : 0)) {
  usage(`Cannot simulate as there is no argument ${positionals[0]}`);
}
const bug = values.bug === undefined || values.planted ? undefined : bugNamed(values.bug);
try {
  if (values.planted) await searchPlanted();
  else if (values.report) await writeCharts();
  else if (values.replay) await replay();
  else await run();
} catch (error) {
  console.error(error);
  process.exit(EXIT.crash);
}

/** Reports an unknown name on the command line as a usage error. */
function known<T>(find: () => T): T {
  try {
    return find();
  } catch (error) {
    return usage((error as Error).message);
  }
}

function bugNamed(name: string): PlantedBug {
  return known(() => bugOf(shipped, name));
}

async function writeCharts(): Promise<never> {
  const [file = `sim-${shipped.name}.html`] = positionals;
  if ("run" in shipped) return usage(`Cannot report as there are no charts of ${shipped.name}`);
  await writeReport(shipped, file, { log: (line) => console.log(line) });
  console.log(`wrote ${file}`);
  process.exit(EXIT.ok);
}

async function searchPlanted(): Promise<never> {
  const bugs = plantedBugs.get(shipped.name) ?? [];
  const wanted = values.bug === undefined ? bugs : values.bug.split(",").map(bugNamed);
  const found = await searchAll(shipped, wanted, {
    from: integer("from", values.from ?? "1"),
    rounds,
    workers,
    file: values.resume,
    log: (line) => console.log(line),
  });
  for (const line of summaryOf(found)) console.log(line);
  if (values.record) await record(shipped, found);
  process.exit(found.every(({ caught }) => caught) ? EXIT.ok : EXIT.safety);
}

async function replay(): Promise<void> {
  const { only, "keep-nodes": kept, "quiet-at": quietAt } = values;
  const reduction: Reduction = {
    ...(kept === undefined ? {} : { nodes: integer("keep-nodes", kept, 1) }),
    ...(only === undefined
      ? {}
      : { only: only === "none" ? [] : only.split(",").map((id) => integer("only", id)) }),
    ...(quietAt === undefined ? {} : { quietAtMs: integer("quiet-at", quietAt) }),
  };
  const protocol = bug === undefined ? shipped : await plant(shipped, bug);
  const plan = reduced(await selectedPlan(protocol), reduction);
  const flags = (values.regression ? ` --regression --entry ${values.entry ?? 1}` : "") +
    (bug === undefined ? "" : ` --bug ${bug.name}`);
  console.log(describePlan(plan));
  for (const { id, fault, atMs, forMs, details } of plan.actions) {
    console.log(`  ${id}: at ${atMs} ms, for ${forMs} ms: ${fault} ${JSON.stringify(details)}`);
  }
  const outcome = runAnyPlan(protocol, plan);
  const { violation, step, atMs, traceHash, recoveredMs } = outcome;
  if (violation === undefined) {
    console.log(`ok: step ${step}, ${atMs} ms, recovered in ${recoveredMs} ms, trace ${traceHash}`);
    return;
  }
  console.log(
    `FAIL seed=${plan.seed} step=${step} invariant=${violation.invariant} (${violation.kind}) at ${atMs} ms: ${violation.detail}`,
  );
  console.log(`  replay: ${replayCommand(plan, reduction, flags)}`);
  process.exit(violation.kind === "safety" ? EXIT.safety : EXIT.liveness);
}

/** Returns the plan of a seed or of a stored regression case. */
async function selectedPlan(protocol: AnyProtocol): Promise<Plan> {
  if (!values.regression) {
    return draw(protocol, { ...sizes, seed: integer("seed", values.seed ?? "1") });
  }
  const found = await regression(protocol.name);
  const entry = integer("entry", values.entry ?? "1", 1);
  return found[entry - 1] ??
    usage(
      `Cannot simulate as 'entry' must be at most ${found.length}: current value is ${entry}`,
    );
}

async function run(): Promise<void> {
  const began = performance.now();
  const log = (line: string) => console.log(line);
  const results = await resumeJobs(jobs(), { workers, weight: weightOf, log, file: values.resume });
  const result = mergeCampaigns(shipped, results.map(({ campaign }) => campaign!));
  const report = reportOf(shipped, result, performance.now() - began);
  print(report);
  if (values.json !== undefined) {
    await mkdir(dirname(values.json), { recursive: true });
    await writeFile(values.json, JSON.stringify(report, null, 2) + "\n");
  }
  process.exit(result.exitCode);
}

function jobs(): readonly Job[] {
  const common = { protocol: shipped.name, announced: !values.quiet };
  if (values.regression) return [{ ...common, kind: "regression" }];
  const from = integer("from", values.from ?? String(Date.now() % 1_000_000 * 1000));
  if (!Number.isSafeInteger(from + count)) {
    usage(`Cannot simulate as seeds must be safe integers: the last would be ${from} + ${count}`);
  }
  const seeds = { ...common, ...sizes, kind: "seeds", from, count } as const;
  // Stopping at the first failure requires a single job.
  return bug === undefined ? seedJobs(seeds, workers) : [{ ...seeds, bug: bug.name }];
}

function print(report: CampaignReport): void {
  const { seeds, firstSeed, events, virtualHours, eventsPerSecond, worstRecoveryMs } = report;
  console.log("situation                                    runs       hits  first seed");
  for (const { situation, runs, hits, firstSeed } of report.situations) {
    console.log(
      [situation.padEnd(40), String(runs).padStart(8), String(hits).padStart(10)].join(" ") +
        String(firstSeed ?? "never").padStart(12),
    );
  }
  console.log(
    `sim: ${seeds - report.failures.length} passed, ${report.failures.length} failed ` +
      `(seeds from ${firstSeed}, ${events} events, ${virtualHours.toFixed(1)} virtual hours, ` +
      `${Math.round(eventsPerSecond)} events/s, slowest recovery ${
        Math.round(worstRecoveryMs / 1000)
      } s)`,
  );
}
