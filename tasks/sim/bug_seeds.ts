/**
 * The seeds that last exposed the planted bugs of whole clusters. A search starts there, so it needs
 * further seeds only if a change has altered that run.
 *
 * @module
 */
import { readFileSync, writeFileSync } from "node:fs";

const FILE = new URL("./bug_seeds.json", import.meta.url);
const REPLAY = /replay: deno task sim:cluster --seed (\d+) --scenario (\S+) --bug (\S+)/g;

function readSeeds(): Record<string, Record<string, number>> {
  return JSON.parse(readFileSync(FILE, "utf8"));
}

export function firstSeedOf(scenario: string, bug: string): number {
  return readSeeds()[scenario]?.[bug] ?? 1;
}

/** Saves the seeds in the output of searches, and returns whether any has changed. */
export function recordBugSeeds(output: string): boolean {
  const seeds = readSeeds(), before = JSON.stringify(seeds);
  for (const [, seed, scenario, bug] of output.matchAll(REPLAY)) {
    seeds[scenario!] = { ...seeds[scenario!], [bug!]: Number(seed) };
  }
  if (JSON.stringify(seeds) === before) return false;
  writeFileSync(FILE, `${JSON.stringify(seeds, null, 2)}\n`);
  return true;
}
