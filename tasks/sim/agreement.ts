/**
 * Measures in the simulator how soon SWIM's nodes agree on a join, a leave, or a change of state or
 * tags, and the traffic that it takes: `deno task sim:agreement`.
 *
 * - `--nodes N,…` (9,151) and `--preset NAME,…` (ckit,fast) select the clusters.
 * - `--trials N` (1,000 up to 20 nodes, otherwise 100) and `--seed S` (1).
 * - `--only NAME,…` selects among the measurements below.
 * - `--planted` plants each bug, and runs the measurement that must then fail, on 9 nodes.
 *
 * Every change must reach every node within 2 s: up to three at a time (changes), one at a time
 * without push/pulls (gossip), on all nodes at once (storm), and if a node gets no gossip about it
 * (withheld).
 *
 * With 5 % loss, 99 % must do so within five probe intervals and a stream timeout (loss), also if a
 * node gets no gossip about them (missed) or is paused (paused).
 *
 * Compared with memberlist's gossip, traffic may grow by a tenth (idle), or double while all nodes
 * restart at once (restart) or in turn (rollout). A node that can never agree may double the idle
 * traffic (lasting).
 *
 * Exit codes: 0 success, 1 a missed target or an undetected bug, 2 usage error.
 */
import { parseArgs } from "node:util";
import process from "node:process";
import { type SwimPreset, swimSettings } from "../../gossip/swim/options.ts";
import { swim } from "../../gossip/swim/swim.ts";
import { agreementBugs } from "../../sim/planted/agreement.ts";
import { patchedSources } from "../../sim/planted/load.ts";
import { MEASURES } from "../../sim/campaign/agreement/targets.ts";
import { help, integerFlag, parseOrExit, usage } from "../usage.ts";

const ACTION = "measure agreement";

help(import.meta.url);
const { values } = parseOrExit(ACTION, () =>
  parseArgs({
    options: {
      nodes: { type: "string", default: "9,151" },
      preset: { type: "string", default: "ckit,fast" },
      only: { type: "string", default: [...MEASURES.keys()].join() },
      planted: { type: "boolean" },
      trials: { type: "string" },
      seed: { type: "string", default: "1" },
    },
  }));
const sizes = values.nodes.split(",").map((text) => integerFlag(ACTION, "nodes", text, 5));
const presets = values.preset.split(",") as SwimPreset[];
parseOrExit(ACTION, () => presets.map((preset) => swimSettings(preset)));
const names = values.only.split(",");
if (!names.every((name) => MEASURES.has(name))) {
  const known = [...MEASURES.keys()].join(", ");
  usage(`Cannot ${ACTION} as 'only' must be among ${known}: current value is ${values.only}`);
}
const seed = integerFlag(ACTION, "seed", values.seed);

const trials = values.trials === undefined
  ? undefined
  : integerFlag(ACTION, "trials", values.trials, 1);

let [passed, failed] = [0, 0];
await (values.planted === true ? searchForBugs() : measure());
console.log(`agreement: ${passed} passed, ${failed} failed (seed ${seed})`);
process.exit(failed === 0 ? 0 : 1);

function measure(): void {
  for (const nodes of sizes) {
    for (const preset of presets) {
      for (const name of names) {
        const run = { swim, preset, nodes, seed, trials: trials ?? (nodes <= 20 ? 1000 : 100) };
        const { isMet, text } = MEASURES.get(name)!(run);
        report(isMet, `${nodes} nodes, ${preset}, ${name}: ${text}`);
      }
    }
  }
}

async function searchForBugs(): Promise<void> {
  for (const { name, caughtBy: [measure], patches } of agreementBugs) {
    const file = new URL("gossip/swim/swim.ts", patchedSources("swim", patches));
    const buggy = await import(file.href) as { readonly swim: typeof swim };
    const run = {
      swim: buggy.swim,
      preset: "ckit",
      nodes: 9,
      seed,
      trials: trials ?? 1000,
    } as const;
    const { isMet, text } = MEASURES.get(measure!)!(run);
    report(!isMet, `${name}, ${measure}: ${text}`);
  }
}

function report(isGood: boolean, line: string): void {
  console.log(`${isGood ? "ok  " : "FAIL"} ${line}`);
  if (isGood) passed++;
  else failed++;
}
