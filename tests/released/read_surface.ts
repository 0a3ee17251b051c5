import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, realpathSync } from "node:fs";
import { pathToFileURL } from "node:url";
import type { Command } from "../../cli/grammar.ts";
import { exportedSurface, type Surface } from "./surface.ts";

interface Manifest {
  readonly exports: Readonly<Record<string, string>>;
  readonly tasks: Readonly<Record<string, string>>;
}

/** Reads the exports, CLI commands, flags and tasks of a checkout. `folder` ends with a slash. */
export async function readSurface(folder: string): Promise<Surface> {
  // `deno doc` names files by their real paths.
  const root = pathToFileURL(`${realpathSync(folder)}/`);
  const { exports, tasks }: Manifest = JSON.parse(readFileSync(`${folder}deno.json`, "utf8"));
  const { nodes } = JSON.parse(
    execFileSync(Deno.execPath(), ["doc", "--json", ...Object.values(exports)], {
      cwd: folder,
      encoding: "utf8",
      stdio: "pipe",
      maxBuffer: 2 ** 28,
    }),
  );
  const modules = Object.entries(exports)
    .map(([path, file]) => [path, nodes[new URL(file, root).href].symbols]);
  const grammar = new URL("cli/grammar.ts", root);
  const commands: Iterable<[string, Command]> = existsSync(grammar)
    ? (await import(grammar.href)).COMMANDS
    : [];
  const names = Object.keys(tasks).map((name) => `deno task ${name}`);
  for (const [name, { options }] of commands) {
    names.push(`ck-cluster ${name}`, ...options.map((flag) => `ck-cluster ${name} --${flag}`));
  }
  return {
    ...exportedSurface(Object.fromEntries(modules)),
    ...Object.fromEntries(names.map((name) => [name, 0])),
  };
}
