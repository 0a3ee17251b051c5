// deno-lint-ignore-file explicit-module-boundary-types -- Node 22 reads no TypeScript; the types are in the comments.
/**
 * Type declarations, made file by file: public symbols say their types, so that no type checker has to run.
 *
 * @module
 */
import { readFile } from "node:fs/promises";
import { isolatedDeclarationSync } from "rolldown/experimental";
import { reached, requests, root } from "./imports.mjs";

/** Where recent built-ins are declared, whatever `lib` the user's settings name. */
const LIBS = { "Symbol.asyncDispose": "esnext.disposable", PromiseWithResolvers: "es2024.promise" };

/**
 * The declarations that `entries` reach, by path, such as `shard/ring.d.ts`.
 *
 * @param {readonly string[]} entries paths of sources
 * @returns {Promise<Map<string, string>>}
 */
export async function declarations(entries) {
  const made = new Map();
  await reached(entries, async (path) => {
    // What leaves its type to be inferred becomes `unknown`: no public symbol does, or JSR's dry run refuses it.
    const { code } = isolatedDeclarationSync(path, await readFile(root + path, "utf8"));
    made.set(path, code);
    return code;
  });
  return new Map([...made].map(([path, code]) => [declared(path), finished(path, code)]));
}

function declared(path) {
  return path.replace(/\.ts$/, ".d.ts");
}

/** With the names of files that there are, from the end on, as each changes what comes after it. */
function finished(path, code) {
  let text = code;
  for (const { start, end, name } of requests(declared(path), code).reverse()) {
    if (!name.startsWith(".")) continue;
    text = `${text.slice(0, start)}"${name.replace(/\.ts$/, ".js")}"${text.slice(end)}`;
  }
  text = text.replaceAll(
    /^import .* from "node:/gm,
    "// @ts-ignore: `any` without @types/node\n$&",
  );
  const libs = Object.entries(LIBS).filter(([name]) => text.includes(name));
  return libs.map(([, lib]) => `/// <reference lib="${lib}" />\n`).join("") + text;
}
