import { median } from "../../kit/pure/median.ts";
import { campaign, type CampaignResult, drawn, type Failure } from "../campaign/campaign.ts";
import type { AnyProtocol } from "../protocol.ts";
import type { PlantedBug } from "./patch.ts";

/** Small clusters run quickly and are enough to expose the bugs. */
const MAX_NODES = 20;

/** Options of {@link searchForBug}. */
export interface BugSearchOptions {
  /** The protocol without the bug, with which each seed that exposes the bug must pass. */
  readonly shipped: AnyProtocol;
  /** The first seed of the first round. */
  readonly from: number;
  /** Number of independent searches, each with different seeds. @default {5} */
  readonly rounds?: number;
  /**
   * Maximum seeds per round. Any protocol change alters every seed's run, so the default leaves a
   * margin: three times the seeds that the rarest bug needed, and ten times those of the next.
   *
   * @default {2000}
   */
  readonly maxSeeds?: number;
}

/** The result of searching for a planted bug. */
export interface Caught {
  readonly bug: string;
  /** Number of seeds that each round needed, or `undefined` for a miss. */
  readonly seeds: readonly (number | undefined)[];
  /** The seed that exposed the bug in the fewest events, if any. */
  readonly quickest: number | undefined;
  /** The median of `seeds`, counting a miss as infinite. */
  readonly median: number;
  /** The number of rounds in which each invariant detected the bug. */
  readonly invariants: ReadonlyMap<string, number>;
  /** Whether every round found it, by an invariant that it was expected to break. */
  readonly caught: boolean;
}

/** Runs seeds against a planted bug until an invariant fails, for several rounds. */
export function searchForBug(
  buggy: AnyProtocol,
  bug: PlantedBug,
  options: BugSearchOptions,
): Caught {
  const { shipped, from, rounds = 5, maxSeeds = 2000 } = options;
  const seeds: (number | undefined)[] = [];
  const invariants = new Map<string, number>();
  let quickest: Failure | undefined;
  for (let round = 0; round < rounds; round++) {
    const { failures: [failure], seeds: tried } = runUntilFailure(
      buggy,
      from + round * maxSeeds,
      maxSeeds,
    );
    seeds.push(failure === undefined ? undefined : tried);
    if (failure === undefined) continue;
    const [unrelated] = runUntilFailure(shipped, failure.seed, 1).failures;
    if (unrelated !== undefined) {
      throw new Error(
        `Seed ${failure.seed} of '${shipped.name}' also fails without the planted bug: ${unrelated.detail}`,
      );
    }
    if (quickest === undefined || failure.step < quickest.step) quickest = failure;
    invariants.set(failure.invariant, (invariants.get(failure.invariant) ?? 0) + 1);
  }
  const expected = [...invariants.keys()].every((name) => bug.caughtBy.includes(name));
  return {
    bug: bug.name,
    seeds,
    quickest: quickest?.seed,
    median: median(seeds.map((count) => count ?? Infinity)),
    invariants,
    caught: expected && !seeds.includes(undefined),
  };
}

function runUntilFailure(protocol: AnyProtocol, from: number, count: number): CampaignResult {
  return campaign({
    protocol,
    plans: drawn(protocol, { from, count, maxNodes: MAX_NODES }),
    stopAtFailure: true,
    maxShrinkRuns: 0,
    twiceEvery: 0,
  });
}

/** The column headers for {@link describeCaught}. */
export const CAUGHT_HEADER: string = `${
  "planted bug".padEnd(38)
}  median  seeds of each round      detected by`;

/** Formats a search result as one table row. */
export function describeCaught({ bug, median, seeds, invariants, caught }: Caught): string {
  const each = seeds.map((count) => count ?? "–").join(" ");
  return `${bug.padEnd(38)}  ${String(median).padStart(6)}  ${each.padEnd(23)}  ` +
    `${[...invariants.keys()].join(", ")}${caught ? "" : "  NOT CAUGHT"}`;
}
