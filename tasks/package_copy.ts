/**
 * Copies the package without its tests and development tools. This module and its imports use no
 * dependency, so that they run with `--no-config`.
 *
 * @module
 */
import { dirname } from "node:path";
import { pathToFileURL } from "node:url";
import { rewritePages } from "./jsr/pages.ts";
import { llmsText, manualFiles } from "./package/manual.mjs";
import { rootFolder } from "./runtimes.ts";

const root = pathToFileURL(rootFolder);
/** The files of the package that no export imports. */
const otherFiles = (): string[] => ["LICENSE", "migrate/migration.proto", ...manualFiles()];

/** The fields of `deno.json` that the tasks use. */
export interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly exports: Readonly<Record<string, string>>;
  readonly imports: Readonly<Record<string, string>>;
  readonly links: readonly string[];
  readonly [key: string]: unknown;
}

/** The package's manifest. */
export async function manifest(): Promise<Manifest> {
  return JSON.parse(await Deno.readTextFile(`${rootFolder}deno.json`));
}

export interface CopyOptions {
  /**
   * The source of `@std/…`: JSR, links to the repository's stand-ins, or copies of those. The first
   * two are for publishing, so their manual installs from JSR.
   */
  readonly std: "jsr" | "linked" | "copied";
  /** Text to put before each module. */
  readonly header?: string;
}

/** Writes the manual, what the exports import, and a `deno.json` with only its dependencies. */
export async function copyPackage(
  folder: string,
  { std, header = "" }: CopyOptions,
): Promise<void> {
  const { name, version, license, exports, imports, links, compilerOptions } = await manifest();
  const standIns = Object.fromEntries(
    links.map((link) => [`@std/${link.split("/").at(-1)}`, `${link}/mod.ts`]),
  );
  const own = await graphOf(Object.values(exports));
  const ofStandIns = await graphOf(std === "jsr" ? [] : Object.values(standIns));
  const packages = own.packages.union(ofStandIns.packages);
  const used = Object.entries({ ...imports, ...std === "copied" && standIns })
    .filter(([key]) => packages.has(packageOf(key)));
  for (const path of [...otherFiles(), ...own.files, ...std === "copied" ? ofStandIns.files : []]) {
    await Deno.mkdir(dirname(`${folder}/${path}`), { recursive: true });
    const [from, to] = [rootFolder + path, `${folder}/${path}`];
    if (path.endsWith(".ts")) await Deno.writeTextFile(to, header + await Deno.readTextFile(from));
    else await Deno.copyFile(from, to);
  }
  if (std !== "copied") rewritePages(folder);
  await Deno.writeTextFile(`${folder}/llms.txt`, llmsText());
  const config = {
    name,
    version,
    license,
    exports,
    imports: Object.fromEntries(used),
    ...std === "linked" && { links: links.map((link) => rootFolder + link.slice(2)) },
    ...std !== "copied" && { compilerOptions },
  };
  await Deno.writeTextFile(`${folder}/deno.json`, `${JSON.stringify(config, null, 2)}\n`);
}

/** The files that the package takes from the repository, relative to the root. */
export async function packageFiles(): Promise<readonly string[]> {
  const { files } = await graphOf(Object.values((await manifest()).exports));
  return ["deno.json", ...otherFiles(), ...files];
}

function packageOf(specifier: string): string {
  return specifier.split("/").slice(0, specifier.startsWith("@") ? 2 : 1).join("/");
}

interface ModuleInfo {
  readonly specifier: string;
  readonly dependencies?: readonly { readonly specifier: string }[];
}

/** The files that `entries` import, relative to the root, and the packages that those name. */
async function graphOf(
  entries: readonly string[],
): Promise<{ files: readonly string[]; packages: ReadonlySet<string> }> {
  if (entries.length === 0) return { files: [], packages: new Set() };
  const imports = entries.map((path) => `import "${new URL(path, root)}";\n`).join("");
  // Without the import map, bare specifiers stay unresolved, so nothing is downloaded.
  const { stdout, success } = await new Deno.Command(Deno.execPath(), {
    args: ["info", "--json", "--no-config", `data:text/javascript;base64,${btoa(imports)}`],
    stderr: "inherit",
  }).output();
  if (!success) throw new Error("Cannot list the package's files as 'deno info' failed");
  const modules = (JSON.parse(new TextDecoder().decode(stdout)).modules as ModuleInfo[])
    .filter(({ specifier }) => specifier.startsWith(root.href));
  return {
    files: modules.map(({ specifier }) => decodeURI(specifier.slice(root.href.length))),
    packages: new Set(
      modules.flatMap(({ dependencies = [] }) => dependencies)
        .map(({ specifier }) => packageOf(specifier)),
    ),
  };
}
