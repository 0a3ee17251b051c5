/**
 * `deno task released [PART]… [--release NAME] [--only NAME] [--runtime NAME] [--allow-shallow]`
 * checks the working tree against earlier releases. The default parts are the first three.
 *
 * - `surface`: no export, member, option, CLI flag or task was removed or needs more arguments.
 * - `stored`: their directories, backups and PostgreSQL dumps open whole, on Deno or `--runtime`.
 *   The working tree itself writes the fixtures that no release has yet.
 * - `upgrade`: rolling upgrades under load from the last one's real build, with its clients and CLI.
 * - `build`: only builds them, which needs the git history and an npm registry.
 * - `record`: writes the surfaces and fixtures that are missing in `testdata/`.
 *
 * `--only` selects one fixture or kind of upgrade. With `--allow-shallow`, a check whose commit is
 * not in the checkout is reported as skipped instead of failed.
 *
 * @module
 */
import { assert } from "@std/assert";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import process from "node:process";
import { parseArgs } from "node:util";
import { gunzipSync, gzipSync } from "node:zlib";
import { packages, rootFolder, RUNTIMES } from "../../tasks/runtimes.ts";
import { choice, help, parseOrExit, usage } from "../../tasks/usage.ts";
import { endProgramsAtExit } from "../support/program.ts";
import { currentBuild, MissingHistoryError, releasedBuild } from "./builds.ts";
import { checkFixture, recordFixture, temporaryDirectory } from "./fixtures.ts";
import { readSurface } from "./read_surface.ts";
import {
  type FixtureName,
  fixturesOf,
  recordedFile,
  type Release,
  RELEASES,
  unreleasedFixtures,
  upgradesOf,
} from "./releases.ts";
import { breakingChanges, type Surface } from "./surface.ts";
import { upgradeCluster } from "./upgrade/cluster.ts";
import { upgradeLevels } from "./upgrade/levels.ts";
import { upgradeModules } from "./upgrade/modules.ts";

const ACTION = "check releases";
const SURFACE_FILE = "surface.json.gz";

type Check = readonly [name: string, run: () => Promise<string | void>];

help(import.meta.url);
const { values, positionals } = parseOrExit(ACTION, () =>
  parseArgs({
    allowPositionals: true,
    options: {
      release: { type: "string" },
      only: { type: "string" },
      runtime: { type: "string", default: "deno" },
      "allow-shallow": { type: "boolean" },
    },
  }));
const reader = choice(ACTION, "runtime", values.runtime, RUNTIMES);
if (values.release !== undefined) {
  choice(ACTION, "release", values.release, RELEASES.map(({ name }) => name));
}
let currentSurface: Surface | undefined;

const PARTS: Readonly<Record<string, (release: Release) => readonly Check[]>> = {
  surface: (release) => [["api", () => checkSurface(release)]],
  stored: (release) => [
    ...fixturesOf(release).map((name): Check => [name, async () => {
      await checkFixture(archiveOf(release, name), name, await currentBuild(reader));
    }]),
    ...(release === RELEASES.at(-1) ? unreleasedFixtures() : [])
      .map((name): Check => [name, () => checkUnreleased(name)]),
  ],
  upgrade: (release) =>
    upgradesOf(release).map((name) => [name, async () => {
      const current = [];
      for (const on of RUNTIMES) current.push(await currentBuild(on));
      const upgrade = { ...release, released: await releasedBuild(release), current };
      if (name === "levels") return upgradeLevels(upgrade);
      return name === "modules" ? upgradeModules(upgrade) : upgradeCluster(name, upgrade);
    }]),
  build: (release) => [["package", async () => void await releasedBuild(release)]],
  record: (release) => [["testdata", () => record(release)]],
};

async function checkSurface(release: Release): Promise<string> {
  const released = JSON.parse(`${gunzipSync(readFileSync(recordedFile(release, SURFACE_FILE)))}`);
  const changes = breakingChanges(released, currentSurface ??= await readSurface(rootFolder));
  assert(changes.length === 0, changes.join("\n"));
  return `${Object.keys(released).length} names`;
}

function archiveOf(release: Release, name: FixtureName): string {
  return recordedFile(release, `${name}.tar.gz`);
}

async function checkUnreleased(name: FixtureName): Promise<string> {
  using dir = temporaryDirectory();
  const [archive, build] = [`${dir.path}/${name}.tar.gz`, await currentBuild(reader)];
  await recordFixture(archive, name, build);
  await checkFixture(archive, name, build);
  return "written by the working tree";
}

async function record(release: Release): Promise<void> {
  const build = await releasedBuild(release);
  const file = recordedFile(release, SURFACE_FILE);
  mkdirSync(recordedFile(release, ""), { recursive: true });
  if (!existsSync(file)) {
    writeFileSync(file, gzipSync(JSON.stringify(await readSurface(build.folder))));
  }
  for (const name of fixturesOf(release)) {
    const archive = archiveOf(release, name);
    if (!existsSync(archive)) await recordFixture(archive, name, build);
  }
}

const releases = RELEASES.filter(({ name }) => name === (values.release ?? name));
const checks = (positionals.length > 0 ? positionals : ["surface", "stored", "upgrade"])
  .flatMap((part) =>
    releases.flatMap((release) =>
      PARTS[choice(ACTION, "part", part, Object.keys(PARTS))]!(release)
        .filter(([name]) => name === (values.only ?? name))
        .map(([name, run]): Check => [`${part} --release ${release.name} --only ${name}`, run])
    )
  );
if (checks.length === 0) {
  usage(`Cannot ${ACTION} as 'only' matches no check: current value is ${values.only}`);
}

endProgramsAtExit();
await packages();
let [passed, failed, skipped] = [0, 0, 0];
for (const [name, run] of checks) {
  try {
    const summary = await run();
    console.log(`ok     ${name}${summary ? ` (${summary})` : ""}`);
    passed++;
  } catch (error) {
    const isSkipped = error instanceof MissingHistoryError && values["allow-shallow"];
    console.log(`${isSkipped ? "SKIPPED" : "FAILED"} ${name}: ${(error as Error).message}`);
    if (isSkipped) skipped++;
    else failed++;
  }
}
console.log(`released: ${passed} passed, ${failed} failed, ${skipped} skipped`);
process.exit(failed > 0 ? 1 : 0);
