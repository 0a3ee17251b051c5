/**
 * The examples that `deno test --doc` finds, as modules. That command loads the library again for each
 * of them, and repeats the type check, which takes several times as long as the examples themselves.
 *
 * @module
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { rootFolder } from "./runtimes.ts";
import { sourceFiles } from "./test_tiers.ts";

/** A program in a page or in a doc comment. */
export interface Example {
  /** Its file and line. */
  readonly name: string;
  readonly extension: string;
  readonly code: string;
}

const NOT_SOURCE = /_test\.|\/_harness[^/]*$|\/_conformance\.ts$|^tasks\/links\//;
const RELATIVE_IMPORT = /(?<= from ")\.[^"]*/g;
const BLOCK = /^( *(?:\* +)?)```(\w*)(.*)\n([^]*?)^\1```$/gm;

/** The `ts` and `js` blocks of a text, except those marked `ignore`. */
export function examplesIn(path: string, text: string): Example[] {
  return [...text.matchAll(BLOCK)].flatMap((
    { 1: margin, 2: extension, 3: tags, 4: body, index },
  ) => {
    if (!/^[jt]s$/.test(extension!) || tags!.includes("ignore")) return [];
    const name = `${path}:${text.slice(0, index).split("\n").length}`;
    const code = body!.split("\n").map((line) => line.slice(margin!.length)).join("\n")
      .replace(RELATIVE_IMPORT, (to) => `${new URL(to, pathToFileURL(rootFolder + path))}`);
    return { name, extension: extension!, code };
  });
}

/** The examples of all pages and sources. */
export function docExamples(): Example[] {
  return sourceFiles(/\.(ts|mjs|md)$/).filter((path) => !NOT_SOURCE.test(path))
    .flatMap((path) => examplesIn(path, readFileSync(rootFolder + path, "utf8")));
}

/** Writes a module for each example, and a test file that runs them in turn. Disposal deletes them. */
export function writeExamples(
  examples: readonly Example[],
): Disposable & { readonly modules: readonly string[]; readonly testFile: string } {
  // Inside the package, so that its name resolves.
  mkdirSync(`${rootFolder}.examples`, { recursive: true });
  const folder = mkdtempSync(`${rootFolder}.examples/`);
  const testFile = `${folder}/all.mjs`;
  let tests = "";
  const modules = examples.map(({ name, extension, code }) => {
    const file = `${name.replace(/\W/g, "_")}.${extension}`;
    writeFileSync(`${folder}/${file}`, `${code}export {};\n`);
    tests += `Deno.test("${name}", async () => void await import("./${file}"));\n`;
    return `${folder}/${file}`;
  });
  writeFileSync(testFile, tests);
  return { modules, testFile, [Symbol.dispose]: () => rmSync(folder, { recursive: true }) };
}
