/**
 * Finds Bun and Node for the tasks, and installs them from npm into `.runtimes/` if they are
 * missing or too old. The platform packages contain the binaries, so no install script runs.
 *
 * @module
 */
import { fileURLToPath } from "node:url";

/** The supported runtimes. */
export const RUNTIMES = ["deno", "bun", "node"] as const;
export type RuntimeName = typeof RUNTIMES[number];

const root = fileURLToPath(new URL("..", import.meta.url));

interface Requirement {
  readonly command: string;
  readonly oldest: readonly [number, number];
  readonly packages: readonly string[];
  readonly binary: (packageName: string) => string;
}

/** Runtime requirements for this machine. A function, since tests import this without `Deno`. */
function requirementOf(name: "bun" | "node"): Requirement {
  const cpu = Deno.build.arch === "aarch64" ? "arm64" : "x64";
  const system = Deno.build.os === "darwin" ? "darwin" : "linux";
  if (name === "node") {
    return {
      command: "node",
      oldest: [24, 0],
      packages: [`node-${system}-${cpu}`],
      binary: (name) => `${name}/bin/node`,
    };
  }
  return {
    command: "bun",
    oldest: [1, 4],
    packages: cpu === "arm64"
      ? [`@oven/bun-${system}-aarch64`]
      : [`@oven/bun-${system}-x64`, `@oven/bun-${system}-x64-baseline`],
    binary: (name) => `${name}/bin/bun`,
  };
}

async function versionOf(command: string): Promise<readonly [number, number] | undefined> {
  try {
    const { success, stdout } = await new Deno.Command(command, {
      args: ["--version"],
      stdin: "null",
      stderr: "null",
    }).output();
    if (!success) return undefined;
    const found = /(\d+)\.(\d+)/.exec(new TextDecoder().decode(stdout));
    return found ? [Number(found[1]), Number(found[2])] : undefined;
  } catch {
    return undefined;
  }
}

function isRecent(
  version: readonly [number, number] | undefined,
  oldest: readonly [number, number],
) {
  return version !== undefined &&
    (version[0] > oldest[0] || (version[0] === oldest[0] && version[1] >= oldest[1]));
}

/** Runs a command with inherited output, and returns its exit code. */
export async function exitCode(
  command: string,
  args: readonly string[],
  cwd: string = root,
): Promise<number> {
  const { code } = await new Deno.Command(command, {
    args: [...args],
    cwd,
    stdin: "null",
    stdout: "inherit",
    stderr: "inherit",
  }).spawn().status;
  return code;
}

/** Runs a command with inherited output, and throws if it fails. */
export async function run(
  command: string,
  args: readonly string[],
  cwd: string = root,
): Promise<void> {
  const code = await exitCode(command, args, cwd);
  if (code !== 0) {
    throw new Error(`Cannot continue: '${command} ${args.join(" ")}' exited with ${code}`);
  }
}

/** Returns the path of a supported version of a runtime, installing it if necessary. */
export async function runtime(name: RuntimeName): Promise<string> {
  if (name === "deno") return Deno.execPath();
  const { command, oldest, packages, binary } = requirementOf(name);
  if (isRecent(await versionOf(command), oldest)) return command;
  for (const packageName of packages) {
    const path = `${root}.runtimes/node_modules/${binary(packageName)}`;
    if (isRecent(await versionOf(path), oldest)) return path;
    console.log(`Installing ${packageName}@${oldest[0]} into .runtimes/`);
    await Deno.mkdir(`${root}.runtimes`, { recursive: true });
    await run("npm", [
      "install",
      "--save", // otherwise the next install would prune this package
      "--no-audit",
      "--no-fund",
      "--ignore-scripts",
      "--prefix",
      `${root}.runtimes`,
      `${packageName}@${oldest[0]}`,
    ]);
    if (isRecent(await versionOf(path), oldest)) return path;
  }
  throw new Error(
    `Cannot find ${name} ≥ ${oldest.join(".")}: not on PATH and not installable from npm`,
  );
}

/**
 * Returns a Node command that resolves the package name to the source instead of the last build.
 */
export async function fromSource(): Promise<readonly string[]> {
  return [await runtime("node"), "--conditions=source"];
}

/** Installs `node_modules` for Bun and Node, unless it is up to date. */
export async function packages(): Promise<void> {
  try {
    const installed = await Deno.stat(`${root}node_modules/.package-lock.json`);
    const lockFile = await Deno.stat(`${root}package-lock.json`);
    if ((installed.mtime?.getTime() ?? 0) >= (lockFile.mtime?.getTime() ?? 0)) return;
  } catch {
    // Not installed yet.
  }
  await run("npm", ["ci", "--no-audit", "--no-fund", "--ignore-scripts"]);
}

/** Builds `dist/`, after installing the build's dependencies. */
export async function build(): Promise<void> {
  await packages();
  await run(await runtime("node"), ["tasks/package/build.mjs"]);
}

/** The repository's root folder, with a trailing slash. */
export const rootFolder: string = root;

if (import.meta.main) {
  for (const name of ["bun", "node"] as const) console.log(name, await runtime(name));
  await packages();
}
