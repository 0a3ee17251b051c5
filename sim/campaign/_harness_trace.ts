// @ts-nocheck: test code
/** A program that prints the trace hashes of fixed seeds, for comparison between runtimes. */
import { runAnyPlan, runPlan } from "./run.ts";
import { raft } from "../protocols/raft.ts";
import { scuttlebutt } from "../protocols/scuttlebutt.ts";
import { swim } from "../protocols/swim.ts";
import { draw } from "./swarm.ts";

export function traces(): string {
  const runs = [
    ...[1, 2, 3, 5, 8, 13].map((seed) => [swim, seed] as const),
    ...[1, 2, 3, 5].map((seed) => [scuttlebutt, seed] as const),
    ...[1, 2, 3, 5].map((seed) => [raft, seed] as const),
  ];
  return runs.map(([protocol, seed]) => {
    const plan = draw(protocol, { seed });
    const { traceHash, step } = "run" in protocol
      ? runAnyPlan(protocol, plan)
      : runPlan(protocol, plan, { checked: false });
    return `${protocol.name}:${seed}:${traceHash}:${step}`;
  }).join(" ");
}

if (import.meta.main) console.log(traces());
