/**
 * Plants bugs by importing a patched copy of the sources from `.runtimes/`. The original sources
 * are not modified.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { GossipStrategy } from "../../gossip/strategy.ts";
import { runCluster } from "../cluster/run.ts";
import { DEFAULT_SCENARIO, scenarioNamed } from "../cluster/scenario.ts";
import type { AnyProtocol, Settings } from "../protocol.ts";
import { ASSERTION } from "./assertions.ts";
import type { ClusterBug } from "./cluster.ts";
import { filesIn, reserveFolder, restoreFolder } from "./copies.ts";
import { type Patch, patched, type PlantedBug } from "./patch.ts";

const ROOT = new URL("../../", import.meta.url);
/** Folders that no simulated cluster imports. */
const NO_SOURCES = /^(\.|(bench|dist|docs|examples|node_modules|tasks|tests)$)/;
/** A bug that tests the simulator's own checks must not be stopped by an assertion first. */
const NO_ASSERTIONS: Patch = {
  file: "kit/pure/assert.ts",
  search: "if (!holds) fail(invariant);",
  replace: "",
};

/**
 * Plants a bug.
 *
 * @returns The patched protocol, for `runPlan` and `campaign`.
 * @throws {RangeError} When a patch no longer applies.
 */
export async function plant(protocol: AnyProtocol, bug: PlantedBug): Promise<AnyProtocol> {
  const { name } = protocol;
  if ("run" in protocol) {
    // Copy the simulator too, because it imports the core.
    const modules = ["kit", "raft", "sim", "gossip", "shard", "membership"];
    const patches = bug.caughtBy.includes("assertion")
      ? bug.patches
      : [...bug.patches, { ...NO_ASSERTIONS, file: `../${NO_ASSERTIONS.file}` }];
    const folder = patchedSources(name, patches, { modules, patchedModule: name });
    const module = await import(new URL(`sim/protocols/${name}.ts`, folder).href) as {
      readonly [name: string]: AnyProtocol;
    };
    return module[name]!;
  }
  const folder = patchedSources(name, bug.patches);
  const module = await import(new URL(`gossip/${name}/${name}.ts`, folder).href) as {
    readonly [name: string]: (settings: Settings) => GossipStrategy;
  };
  const make = module[name]!;
  return { ...protocol, strategy: protocol.made?.(make) ?? make };
}

/**
 * Plants a bug in the full-cluster simulation and returns the function that runs a seed. That function
 * rejects if a seed also fails without the bug.
 *
 * @param runShipped Runs a seed without the bug.
 * @throws {RangeError} When a patch no longer applies.
 */
export async function plantInCluster(
  { patches, trips = "" }: ClusterBug,
  scenarioName: string = DEFAULT_SCENARIO,
  runShipped: typeof runCluster = runCluster,
): Promise<typeof runCluster> {
  const all = trips.startsWith(ASSERTION) ? patches : [...patches, NO_ASSERTIONS];
  const folder = patchedSources("cluster", all, {
    modules: await sourceFolders(),
    patchedModule: ".",
  });
  const module = await import(new URL("sim/cluster/run.ts", folder).href) as {
    readonly runCluster: typeof runCluster;
  };
  const { scenario } = await import(
    new URL(`sim/cluster/scenarios/${scenarioName}.ts`, folder).href
  );
  return async (seed, options) => {
    const result = await module.runCluster(seed, { ...options, scenario });
    if (!result.violation?.includes(trips)) return { ...result, violation: undefined };
    const { violation } = await runShipped(seed, { scenario: await scenarioNamed(scenarioName) });
    if (violation === undefined) return result;
    throw new Error(
      `Seed ${seed} of '${scenarioName}' also fails without the planted bug: ${violation}`,
    );
  };
}

/** The top-level folders that a simulation can import from, sorted. */
export async function sourceFolders(): Promise<readonly string[]> {
  return (await readdir(ROOT, { withFileTypes: true }))
    .filter((entry) => entry.isDirectory() && !NO_SOURCES.test(entry.name))
    .map(({ name }) => name).sort();
}

/** The modules to copy, and the one that patch paths are relative to. */
export interface PatchedModules {
  readonly modules: readonly string[];
  readonly patchedModule: string;
}

/**
 * Writes a patched copy of the sources of the protocols.
 *
 * @param pool Names the copies of the same modules, one of which is reused.
 * @returns The folder of the copy.
 * @throws {RangeError} When a patch does not apply.
 */
export function patchedSources(
  pool: string,
  patches: readonly Patch[],
  { modules, patchedModule }: PatchedModules = {
    modules: ["kit", "gossip", "shard"],
    patchedModule: "gossip",
  },
): URL {
  const root = fileURLToPath(ROOT);
  const paths = modules.flatMap((module) =>
    filesIn(root + module).map((path) => join(module, path))
  )
    .filter((path) => !/_test\.ts$|_harness(?!_files)|testdata/.test(path));
  const files = new Map(paths.map((path) => [path, readFileSync(root + path)]));
  for (const patch of patches) {
    const path = join(patchedModule, patch.file);
    files.set(path, Buffer.from(patched(files.get(path)?.toString() ?? "", patch)));
  }
  const folder = reserveFolder(`${root}.runtimes/planted/${pool}`);
  restoreFolder(folder, files);
  return pathToFileURL(`${folder}/`);
}
