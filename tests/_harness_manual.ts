/**
 * Finds the manual's code blocks, and runs them as programs.
 *
 * @module
 */
import { readdirSync, readFileSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, sep } from "node:path";
import process from "node:process";
import { fileURLToPath, pathToFileURL } from "node:url";
import { Program } from "./support/program.ts";

export const root = fileURLToPath(new URL("..", import.meta.url));
export const runtime = "Deno" in globalThis ? "Deno" : "Bun" in globalThis ? "Bun" : "Node";

const FLAGS = {
  Deno: ["run", "-A", "--quiet", "-"],
  Bun: ["run", "-"],
  Node: ["--input-type=module-typescript", "-"],
};

/** Where programs run: on the sources, or in the project where `tools:check` has installed the package. */
export function place(): { cwd: string; conditions: readonly string[] } {
  const cwd = process.env.MANUAL_PROJECT ?? root;
  return { cwd, conditions: cwd === root && runtime === "Node" ? ["--conditions=source"] : [] };
}

/** The paths of the README and of the pages under `docs/`. */
export function manualPages(): string[] {
  const docs = readdirSync(`${root}docs`, { recursive: true, encoding: "utf8" });
  return [
    "README.md",
    ...docs.filter((file) => file.endsWith(".md")).map((file) =>
      `docs/${file.replaceAll(sep, "/")}`
    ),
  ];
}

/** The JavaScript and TypeScript blocks. `deno test --doc` may skip all but plain `ts` and `js` fences. */
export function codeBlocks(): { page: string; code: string; isSkipped: boolean }[] {
  return [...manualPages(), "CHANGELOG.md"].flatMap((page) =>
    [...readFileSync(root + page, "utf8").matchAll(/^( *(`{3,}|~{3,})(.*))\n([^]*?)^ *\2$/gm)]
      .filter(([, , , info]) => /^ *([cm]?[jt]sx?|(java|type)script)\b/i.test(info!))
      .map(([, fence, , , code]) => ({ page, code: code!, isSkipped: !/^```[jt]s$/.test(fence!) }))
  );
}

/** The blocks that `deno test --doc` may skip. */
export function skippedBlocks(): { page: string; code: string }[] {
  return codeBlocks().filter(({ isSkipped }) => isSkipped).map(({ page, code }) => ({
    page,
    code,
  }));
}

/** Saves blocks under the file names in their first lines. @returns The folder's URL. */
export async function saved(name: string, blocks: readonly string[]): Promise<string> {
  // Where runtimes were installed, that folder is a package of its own: import by path.
  const folder = `.runtimes/manual/${runtime}/${name}/`;
  const { cwd } = place();
  const base = pathToFileURL(cwd).href;
  const { exports } = JSON.parse(readFileSync(`${root}deno.json`, "utf8"));
  for (const code of blocks) {
    const path = cwd + folder + /^\/\/ (\S+)/.exec(code)![1];
    await mkdir(dirname(path), { recursive: true });
    await writeFile(
      path,
      code.replaceAll(/"(\.[./\w]*\/\w+)"/g, '"$1.ts"')
        .replaceAll(
          /"@ck\/cluster([^"]*)"/g,
          (specifier, path) => cwd !== root ? specifier : `"${new URL(exports[`.${path}`], base)}"`,
        ),
    );
  }
  return base + folder;
}

/** Runs a program on this runtime until it has printed what it should. */
export async function prints(program: string, expected: RegExp, timeoutMs?: number): Promise<void> {
  const { cwd, conditions } = place();
  await using child = new Program([process.execPath, ...conditions, ...FLAGS[runtime]], {
    cwd,
    env: { NO_COLOR: "1" },
  });
  child.stdin.end(program);
  await child.waitFor(`it prints ${expected}`, () => expected.test(child.out), timeoutMs);
}
