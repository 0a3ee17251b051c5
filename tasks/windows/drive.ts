/**
 * Fills drive C from Linux, as no registry is reachable from Wine's namespaces.
 *
 * @module
 */
import { cpSync, mkdirSync, readdirSync, rmSync, unlinkSync, writeFileSync } from "node:fs";
import { win32 } from "node:path";
import { packed } from "../packed.ts";
import { runtimePackages } from "../runtime_packages.ts";
import { packages, rootFolder, run, RUNTIMES } from "../runtimes.ts";
import { codeBlock } from "../tools/project.ts";

/** Home folders on Windows often have spaces and letters beyond ASCII. */
export const CHECKOUT = "Zoë Smith/cluster";
export const PROJECT = "Zoë Smith/visits";

const GENERATED = /^(\.git|\.runtimes|node_modules|dist)$/;
const TARGET: readonly string[] = ["--os=win32", "--cpu=x64"];
const BUILDS = RUNTIMES.map((name) =>
  runtimePackages(name, { platform: "win32", arch: "x64" })[0]!
);

/** The environment of the Windows programs. */
export const WINDOWS_ENV: Readonly<Record<string, string>> = {
  WINEPATH: BUILDS.map(({ name, executable }) =>
    win32.join("C:/runtimes/node_modules", name, executable, "..")
  ).join(";"),
  DENO_DIR: "C:\\deno",
  DENO_NO_UPDATE_CHECK: "1",
  DO_NOT_TRACK: "1",
  NO_COLOR: "1",
};

function npm(args: readonly string[], cwd: string): Promise<void> {
  mkdirSync(cwd, { recursive: true });
  const quiet = ["--no-audit", "--no-fund", "--loglevel=error"];
  return run("npm", [...args, "--prefix=.", "--ignore-scripts", ...TARGET, ...quiet], cwd);
}

/** Installs the makers' builds of the three runtimes. */
export function installRuntimes(drive: string): Promise<void> {
  const specs = BUILDS.map(({ name, major }) => `${name}@${major}`);
  return npm(["install", "--force", "--prefer-offline", ...specs], `${drive}/runtimes`);
}

/** Copies the working tree without generated files, like a fresh clone. */
export function copyCheckout(drive: string): void {
  rmSync(`${drive}/${CHECKOUT}`, { recursive: true, force: true });
  for (const name of readdirSync(rootFolder).filter((name) => !GENERATED.test(name))) {
    cpSync(rootFolder + name, `${drive}/${CHECKOUT}/${name}`, { recursive: true });
  }
}

/** Downloads what Deno would download in the checkout. */
export function fillDenoCache(drive: string): Promise<void> {
  const install = [Deno.execPath(), "install", "--quiet", "--os=win32", "--arch=x64"];
  return run("env", [`DENO_DIR=${drive}/deno`, ...install], `${drive}/${CHECKOUT}`);
}

/** Installs the checkout's packages for Bun and Node. */
export async function installPackages(drive: string): Promise<void> {
  await npm(["ci"], `${drive}/${CHECKOUT}`);
  // Wine shows a link as a plain folder, and Node runs no TypeScript inside `node_modules`.
  const scope = `${drive}/${CHECKOUT}/node_modules/@std`;
  for (const name of readdirSync(scope)) {
    unlinkSync(`${scope}/${name}`);
    mkdirSync(`${scope}/${name}`);
    writeFileSync(`${scope}/${name}/package.json`, '{ "exports": "./mod.mjs" }');
    writeFileSync(
      `${scope}/${name}/mod.mjs`,
      `export * from "../../../tasks/links/${name}/mod.ts";`,
    );
  }
}

/** Creates the tutorial's project, with the packed package. */
export async function createProject(drive: string): Promise<void> {
  const folder = `${drive}/${PROJECT}`;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  await packages();
  cpSync(await packed(), `${folder}/package.tgz`);
  await npm(["install", "--prefer-offline", "./package.tgz", "hono@5"], folder);
  writeFileSync(`${folder}/app.mts`, codeBlock("getting-started.md", "Cluster.join"));
}
