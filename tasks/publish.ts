/**
 * `deno task release [--dry-run]` publishes from a temporary copy of the files that the exports
 * import, in which `jsr:@std/…` resolves to the real modules. With `--dry-run` the copy links to
 * the repository's stand-ins, so that only an npm registry is needed. The copy is necessary because
 * an unpublished linked module inside the package root fails the dry run.
 *
 * It publishes only sources that have passed `deno task release:check`, unless given `--unchecked`.
 *
 * @module
 */
import { dirname } from "node:path";
import { pathToFileURL } from "node:url";
import { rootFolder } from "./runtimes.ts";
import { help, usage } from "./usage.ts";

const root = pathToFileURL(rootFolder);

/** The fields of `deno.json` that the tasks use. */
export interface Manifest {
  readonly version: string;
  readonly exports: Readonly<Record<string, string>>;
  readonly links: readonly string[];
  readonly [key: string]: unknown;
}

/** The package's manifest. */
export async function manifest(): Promise<Manifest> {
  return JSON.parse(await Deno.readTextFile(`${rootFolder}deno.json`));
}

/** Publishes or performs a dry run, and returns whether it succeeded. */
export function publish({ dryRun }: { readonly dryRun: boolean }): Promise<boolean> {
  return inPublishedCopy(["publish", ...dryRun ? ["--dry-run"] : []], { dryRun });
}

/** Writes an npm tarball of the published files, transpiled one by one as JSR serves them to Node and Bun. */
export function packAsJsr(file: string): Promise<boolean> {
  const args = ["pack", "--quiet", "--no-source-maps", `--output=${file}`];
  return inPublishedCopy(args, { dryRun: true, skipsTypeCheck: true });
}

async function inPublishedCopy(
  args: readonly string[],
  options: { readonly dryRun: boolean; readonly skipsTypeCheck?: boolean },
): Promise<boolean> {
  const { tasks: _tasks, lint: _lint, fmt: _fmt, test: _test, nodeModulesDir: _modules, ...kept } =
    await manifest();
  const links = options.dryRun ? kept.links.map((link) => rootFolder + link.slice(2)) : [];
  const copy = await Deno.makeTempDir();
  try {
    await Deno.writeTextFile(`${copy}/deno.json`, JSON.stringify({ ...kept, links }, null, 2));
    for (
      const path of [
        "LICENSE",
        "README.md",
        "CHANGELOG.md",
        "migrate/migration.proto",
        ...await reached(kept.exports),
      ]
    ) {
      await Deno.mkdir(dirname(`${copy}/${path}`), { recursive: true });
      // `deno pack` has no --no-check.
      const header = options.skipsTypeCheck && path.endsWith(".ts") ? "// @ts-nocheck\n" : "";
      await Deno.writeTextFile(
        `${copy}/${path}`,
        header + await Deno.readTextFile(rootFolder + path),
      );
    }
    const { code } = await new Deno.Command(Deno.execPath(), {
      args: [...args, "--allow-dirty"],
      cwd: copy,
      stdin: options.dryRun ? "null" : "inherit",
      stdout: "inherit",
      stderr: "inherit",
    }).spawn().status;
    return code === 0;
  } finally {
    await Deno.remove(copy, { recursive: true });
  }
}

/** The repository's files that the exports import, relative to the root. */
async function reached(exports: Manifest["exports"]): Promise<readonly string[]> {
  const entry = await Deno.makeTempFile({ suffix: ".ts" });
  try {
    const modules = Object.values(exports).map((path) => new URL(path, root).href);
    await Deno.writeTextFile(entry, modules.map((url) => `import "${url}";\n`).join(""));
    const { stdout } = await new Deno.Command(Deno.execPath(), {
      args: ["info", "--json", `--config=${rootFolder}deno.json`, entry],
      stderr: "inherit",
    }).output();
    const graph: { modules: { specifier: string }[] } = JSON.parse(
      new TextDecoder().decode(stdout),
    );
    return graph.modules.map(({ specifier }) => specifier)
      .filter((specifier) => specifier.startsWith(root.href))
      .map((specifier) => decodeURI(specifier.slice(root.href.length)));
  } finally {
    await Deno.remove(entry);
  }
}

if (import.meta.main) {
  help(import.meta.url);
  const dryRun = Deno.args.includes("--dry-run");
  if (!dryRun && !Deno.args.includes("--unchecked")) {
    const { length } = await (await import("./checks/release.ts")).outstandingJobs();
    if (length > 0) {
      usage(
        `Cannot publish as ${length} checks have not passed on these sources: run deno task release:check`,
      );
    }
  }
  if (!await publish({ dryRun })) Deno.exit(1);
}
