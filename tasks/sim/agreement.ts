/**
 * Measures in the simulator how soon SWIM's nodes agree on a join, a leave, or a change of state or
 * tags, and the traffic that it takes: `deno task sim:agreement`. It runs for about ten minutes.
 *
 * - `--nodes N,…` (9,151) and `--preset NAME,…` (ckit,fast) select the clusters.
 * - `--only NAME,…` selects among changes, loss, missed, paused, idle, restart and rollout.
 * - `--trials N` (1,000 up to 20 nodes, otherwise 100) and `--seed S` (1).
 *
 * Without loss, every change must reach every node within 2 s. With 5 % loss, when one node also
 * misses all gossip about the change, and after a pause, 99 % must do so within five probe
 * intervals and a stream timeout. Traffic is compared with that of memberlist's gossip alone.
 *
 * Exit codes: 0 success, 1 a missed target, 2 usage error.
 */
import { parseArgs } from "node:util";
import process from "node:process";
import { type SwimPreset, swimSettings } from "../../gossip/swim/options.ts";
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
      trials: { type: "string" },
      seed: { type: "string", default: "1" },
    },
  }));
const sizes = values.nodes.split(",").map((text) => integerFlag(ACTION, "nodes", text, 4));
const presets = values.preset.split(",") as SwimPreset[];
parseOrExit(ACTION, () => presets.map((preset) => swimSettings(preset)));
const names = values.only.split(",");
if (!names.every((name) => MEASURES.has(name))) {
  const known = [...MEASURES.keys()].join(", ");
  usage(`Cannot ${ACTION} as 'only' must be among ${known}: current value is ${values.only}`);
}
const seed = integerFlag(ACTION, "seed", values.seed);

let [passed, failed] = [0, 0];
for (const nodes of sizes) {
  const trials = integerFlag(ACTION, "trials", values.trials ?? (nodes <= 20 ? "1000" : "100"), 1);
  for (const preset of presets) {
    for (const name of names) {
      const { isMet, text } = MEASURES.get(name)!({ preset, nodes, seed, trials });
      console.log(`${isMet ? "ok  " : "FAIL"} ${nodes} nodes, ${preset}, ${name}: ${text}`);
      if (isMet) passed++;
      else failed++;
    }
  }
}
console.log(`agreement: ${passed} passed, ${failed} failed (seed ${seed})`);
process.exit(failed === 0 ? 0 : 1);
