// deno-lint-ignore-file explicit-module-boundary-types -- Node reads no TypeScript below node_modules; the types are in the comments.
/**
 * Generates type declarations file by file. Public symbols have explicit types, so no type checker
 * is needed.
 *
 * @module
 */
import { readFile } from "node:fs/promises";
import { isolatedDeclarationSync } from "rolldown/experimental";
import { reached, requests, root } from "./imports.mjs";
import { isExternal } from "./manifest.mjs";

/** The `lib` that declares each recent built-in, referenced regardless of the user's settings. */
const LIBS = { "Symbol.asyncDispose": "esnext.disposable", PromiseWithResolvers: "es2024.promise" };

/**
 * Generates the declarations that `entries` import, keyed by path, such as `shard/ring.d.ts`.
 *
 * @param {readonly string[]} entries paths of sources
 * @returns {Promise<Map<string, string>>}
 */
export async function declarations(entries) {
  const made = new Map();
  await reached(entries, async (path) => {
    // Inferred types become `unknown`. JSR's dry run ensures that no public symbol has one.
    const { code } = isolatedDeclarationSync(path, await readFile(root + path, "utf8"));
    made.set(path, code);
    return code;
  });
  return new Map([...made].map(([path, code]) => [declared(path), finished(path, code)]));
}

function declared(path) {
  return path.replace(/\.ts$/, ".d.ts");
}

/** Rewrites `.ts` specifiers to `.js`, last first to keep offsets valid, and references libs. */
function finished(path, code) {
  let text = code;
  for (const { start, end, name } of requests(declared(path), code).reverse()) {
    if (name.startsWith("node:") || isExternal(name)) continue;
    if (!name.startsWith(".")) {
      throw new Error(
        `Cannot build as the types of ${path} need ${name}, which users lack: keep it out of exported signatures`,
      );
    }
    text = `${text.slice(0, start)}"${name.replace(/\.ts$/, ".js")}"${text.slice(end)}`;
  }
  text = text.replaceAll(
    /^import .* from "node:/gm,
    "// @ts-ignore: `any` without @types/node\n$&",
  );
  const libs = Object.entries(LIBS).filter(([name]) => text.includes(name));
  return libs.map(([, lib]) => `/// <reference lib="${lib}" />\n`).join("") + text;
}
