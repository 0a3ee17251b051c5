/**
 * Projects that have a build of the package in their `node_modules`, so that a benchmark measures
 * what users run, and can measure an earlier release with the same program.
 *
 * @module
 */
import { cpSync, rmSync, writeFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { build, rootFolder } from "../tasks/runtimes.ts";
import { usage } from "../tasks/usage.ts";
import { releasedBuild } from "../tests/released/builds.ts";
import { type Release, RELEASES } from "../tests/released/releases.ts";

/** The programs that run in a project, with their imports. */
const PROGRAMS = [
  "bench/bullmq/process.ts",
  "bench/data/burst_members.ts",
  "bench/data/load.ts",
  "bench/data/writer.ts",
  "bench/requests/copy.ts",
  "bench/values/calls.ts",
  "tests/support/app/copy.ts",
  "tests/support/garbage.ts",
  "tests/support/load.ts",
  "tests/support/program.ts",
  "tests/support/remote.ts",
];
/** Without them, Deno and Bun would find the repository's configuration, and so its sources. */
const CONFIGURATION = {
  "package.json": { type: "module" },
  "deno.json": { nodeModulesDir: "manual" },
  "jsconfig.json": {},
};

/** The releases that `--release` names. It exits for one that is unknown, or too old for the benchmarks' calls. */
export function releasesNamed(action: string, names: readonly string[]): Release[] {
  const known = RELEASES.filter(({ protocol }) => protocol >= 2);
  return names.map((name) =>
    known.find((release) => release.name === name) ?? usage(
      `Cannot ${action} as 'release' must be one of ${
        known.map(({ name }) => name).join(", ")
      }: current value is ${name}`,
    )
  );
}

/** The folders of the working tree's project, and of the releases' by name. */
export interface Projects {
  readonly current: URL;
  readonly releases: ReadonlyMap<string, URL>;
}

/** Builds and installs the working tree and some releases. */
export async function installedProjects(wanted: readonly Release[]): Promise<Projects> {
  const releases = new Map<string, URL>();
  for (const release of wanted) releases.set(release.name, await install(release));
  return { current: await install(), releases };
}

async function install(release?: Release): Promise<URL> {
  if (release === undefined) await build();
  const from = release === undefined ? rootFolder : (await releasedBuild(release)).folder;
  const folder = `${rootFolder}.runtimes/bench/${release?.name ?? "current"}/`;
  const copy = (from: string, to: string) => cpSync(from, folder + to, { recursive: true });
  rmSync(folder, { recursive: true, force: true });
  for (const path of ["package.json", "dist"]) {
    copy(from + path, `node_modules/@ck/cluster/${path}`);
  }
  copy(`${from}examples/without-redis`, "examples/without-redis");
  for (const path of PROGRAMS) copy(rootFolder + path, path);
  for (const [name, value] of Object.entries(CONFIGURATION)) {
    writeFileSync(folder + name, JSON.stringify(value));
  }
  return pathToFileURL(folder);
}
