/**
 * `deno task sim --planted [--protocol P] [--from S] [--rounds N] [--bug NAMES] [--record]` plants
 * each bug in a copy of the protocol and counts the seeds until an invariant fails. `--record`
 * saves the seed that exposes it soonest, where CI starts its search.
 *
 * @module
 */
import { readFile, writeFile } from "node:fs/promises";
import { median } from "../../kit/pure/median.ts";
import { type Caught, CAUGHT_HEADER } from "../../sim/planted/search.ts";
import type { PlantedBug } from "../../sim/planted/patch.ts";
import type { AnyProtocol } from "../../sim/protocol.ts";
import type { Job } from "./jobs.ts";
import { resumeJobs } from "./resume.ts";

/** Options of {@link searchAll}. */
export interface SearchAllOptions {
  /** The first seed. */
  readonly from: number;
  /** Number of searches for each bug. */
  readonly rounds: number;
  /** Number of concurrent searches. @default {one per core} */
  readonly workers?: number;
  /** See `ResumeJobsOptions`. */
  readonly file?: string | undefined;
  /** Called with the result for each bug. */
  readonly log: (line: string) => void;
}

/** Searches for planted bugs. */
export async function searchAll(
  protocol: AnyProtocol,
  bugs: readonly PlantedBug[],
  { from, rounds, ...options }: SearchAllOptions,
): Promise<readonly Caught[]> {
  options.log(CAUGHT_HEADER);
  const found = await resumeJobs(
    bugs.map(({ name }): Job => ({
      kind: "bugSearch",
      protocol: protocol.name,
      bug: name,
      from,
      rounds,
    })),
    options,
  );
  return found.map(({ caught }) => caught!);
}

const RECORDED = new URL("../../sim/planted/seeds.json", import.meta.url);

/** Seeds known to show a planted bug, by protocol and bug. */
type Recorded = { readonly [protocol: string]: { readonly [bug: string]: number } };

/** Reads the seeds saved by `--record`. After a protocol change, a bug may need a few more. */
export async function recordedSeeds(): Promise<Recorded> {
  return JSON.parse(await readFile(RECORDED, "utf8")) as Recorded;
}

/** Saves the seeds that exposed bugs soonest, keeping the entries of other bugs. */
export async function record({ name }: AnyProtocol, found: readonly Caught[]): Promise<void> {
  const all = await recordedSeeds();
  const seeds = { ...all[name] };
  for (const { bug, quickest } of found) if (quickest !== undefined) seeds[bug] = quickest;
  await writeFile(RECORDED, `${JSON.stringify({ ...all, [name]: seeds }, null, 2)}\n`);
}

/** Formats the summary. CI parses its last line. */
export function summaryOf(found: readonly Caught[]): readonly string[] {
  const caught = found.filter((each) => each.caught).length;
  return [
    `median over all bugs: ${median(found.map(({ median }) => median))} seeds`,
    `planted: ${caught} passed, ${found.length - caught} failed`,
  ];
}
