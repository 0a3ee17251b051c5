/**
 * `deno task exports [--check]` derives the exports in `package.json` and `jsconfig.json`, and the
 * package's version, from `deno.json`. With `--check` it changes nothing, and fails if they differ.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { manifest } from "./package_copy.ts";
import { rootFolder } from "./runtimes.ts";
import { help, parseOrExit } from "./usage.ts";

help(import.meta.url);
const { values: { check } } = parseOrExit(
  "derive the exports",
  () => parseArgs({ options: { check: { type: "boolean" } } }),
);
const { exports, version } = await manifest();

const conditions: Record<string, object> = {};
/** TypeScript's `node10` resolution ignores `exports`. */
const types: Record<string, string[]> = {};
/** Inside the repository, Bun resolves the package's name to the sources through these paths. */
const paths: Record<string, string[]> = {};
for (const [name, source] of Object.entries(exports)) {
  const path = source.slice(2, -3);
  conditions[name] = { source, default: `./dist/${path}.js` };
  if (name !== ".") types[name.slice(2)] = [`./dist/${path}.d.ts`];
  paths[`@ck/cluster${name.slice(1)}`] = [source];
}
await update("package.json", { version, exports: conditions, typesVersions: { "*": types } });
await update("jsconfig.json", { compilerOptions: { paths } });

async function update(file: string, fields: object): Promise<void> {
  const current = JSON.parse(await Deno.readTextFile(rootFolder + file));
  const derived = { ...current, ...fields };
  if (JSON.stringify(derived) === JSON.stringify(current)) return;
  if (check) {
    console.error(
      `${file} differs from deno.json. Run \`deno task exports\`, and commit its changes.`,
    );
    Deno.exitCode = 1;
  } else {
    await Deno.writeTextFile(rootFolder + file, `${JSON.stringify(derived, null, 2)}\n`);
    console.log(`updated ${file}`);
  }
}
