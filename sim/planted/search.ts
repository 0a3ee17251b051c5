import { median } from "../../kit/pure/median.ts";
import { campaign, drawn, type Failure } from "../campaign/campaign.ts";
import type { AnyProtocol } from "../protocol.ts";
import type { PlantedBug } from "./patch.ts";

/** Small clusters run quickly and are enough to expose the bugs. */
const MAX_NODES = 20;

/** Options of {@link searchForBug}. */
export interface BugSearchOptions {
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
  const { from, rounds = 5, maxSeeds = 2000 } = options;
  const seeds: (number | undefined)[] = [];
  const invariants = new Map<string, number>();
  let quickest: Failure | undefined;
  for (let round = 0; round < rounds; round++) {
    const { failures: [failure], seeds: tried } = campaign({
      protocol: buggy,
      plans: drawn(buggy, {
        from: from + round * maxSeeds,
        count: maxSeeds,
        maxNodes: MAX_NODES,
      }),
      stopAtFailure: true,
      maxShrinkRuns: 0,
      twiceEvery: 0,
    });
    seeds.push(failure === undefined ? undefined : tried);
    if (failure === undefined) continue;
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
