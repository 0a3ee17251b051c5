/**
 * The seed that exposes a planted bug must pass without it. Most bugs of a scenario show in the same
 * few seeds, so their searches share these control runs.
 *
 * @module
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterRunResult, runCluster } from "../../sim/cluster/run.ts";

/**
 * Makes `run` skip the seeds that have passed on the same sources.
 *
 * @param folder Keeps the results of one scenario.
 */
export function cachingPasses(
  run: typeof runCluster,
  folder: string,
  sourceDigest: string,
): typeof runCluster {
  mkdirSync(folder, { recursive: true });
  return async (seed, options) => {
    const file = join(folder, `${seed}.json`);
    const result = readPass(file, sourceDigest) ?? await run(seed, options);
    if (result.violation === undefined) {
      writeFileSync(file, JSON.stringify({ [sourceDigest]: result }));
    }
    return result;
  };
}

function readPass(file: string, sourceDigest: string): ClusterRunResult | undefined {
  try {
    return JSON.parse(readFileSync(file, "utf8"))[sourceDigest];
  } catch {
    // The file is missing, or another search is writing it.
    return undefined;
  }
}
