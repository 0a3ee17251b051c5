/**
 * Builds releases from the git history, with the dependencies of their own lock files.
 *
 * @module
 */
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { commandOf, rootFolder, runtime, type RuntimeName } from "../../tasks/runtimes.ts";
import { Program, type ProgramOptions } from "../support/program.ts";
import type { Release } from "./releases.ts";

const COMMAND_TIMEOUT_MS = 600_000;

/** A version of the package. Programs inside its folder import it as `@ck/cluster`. */
export interface Build {
  readonly name: string;
  /** With a trailing slash. */
  readonly folder: string;
  /** Runs a source file. */
  readonly command: readonly string[];
}

/** The checkout is shallow, or is not a git repository. */
export class MissingHistoryError extends Error {}

/** Returns a command's standard output. @throws {Error} With its output, if it fails. */
export async function outputOf(
  command: readonly string[],
  options: ProgramOptions = {},
): Promise<string> {
  const { code, out, output } = await new Program(command, {
    cwd: rootFolder,
    timeoutMs: COMMAND_TIMEOUT_MS,
    ...options,
  }).ended;
  if (code !== 0) {
    throw new Error(`${command.join(" ")} ended with ${code}\n${output.slice(-6_000)}`);
  }
  return out;
}

/** The working tree's sources. */
export async function currentBuild(on: RuntimeName): Promise<Build> {
  return { name: `current on ${on}`, folder: rootFolder, command: await commandOf(on) };
}

/** Builds a release in `.runtimes/`, once. It runs on Node. @throws {MissingHistoryError} */
export async function releasedBuild({ name, commit }: Release): Promise<Build> {
  const folder = `${rootFolder}.runtimes/released/${commit}/`;
  const node = await runtime("node");
  if (!existsSync(`${folder}.built`)) {
    await outputOf(["git", "cat-file", "-e", commit]).catch(() => {
      throw new MissingHistoryError(
        `the checkout lacks commit ${commit.slice(0, 7)} of release ${name}. ` +
          "Use a full clone, or run 'git fetch --unshallow'",
      );
    });
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
    await outputOf(["git", "archive", `--output=${folder}source.tar`, commit]);
    const env = node === "node" ? {} : { PATH: `${dirname(node)}:${process.env["PATH"]}` };
    for (
      const command of [
        "tar -xf source.tar",
        "npm ci --no-audit --no-fund --ignore-scripts --prefer-offline",
        "npm run prepare --if-present",
      ]
    ) await outputOf(command.split(" "), { cwd: folder, env });
    writeFileSync(`${folder}.built`, "");
  }
  copyTestPrograms(folder);
  return { name, folder, command: [node] };
}

/** Leaves equal files alone, since a concurrent check may be loading them. */
function copyTestPrograms(folder: string): void {
  const filter = (from: string, to: string): boolean =>
    from.endsWith(".ts")
      ? !existsSync(to) || !readFileSync(from).equals(readFileSync(to))
      : !/testdata$|\.\w+$/.test(from);
  for (const path of ["tests/released", "tests/support", "tests/_free_ports.ts"]) {
    cpSync(rootFolder + path, folder + path, { recursive: true, filter });
  }
}
