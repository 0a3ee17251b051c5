/**
 * Builds `dist/` and `llms.txt`, which the npm package ships with the sources and the manual, and
 * `.npmignore`, which excludes all other files. It runs for `deno task build` and npm's `prepare`,
 * and needs only Node.
 *
 * @module
 */
import { mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { dirname, join, parse } from "node:path";
import { rolldown } from "rolldown";
import { planChunks } from "./chunks.mjs";
import { declarations } from "./declarations.mjs";
import { reached, root } from "./imports.mjs";
import { bundledPackages, licences } from "./licences.mjs";
import { bin, bundled, exports, isExternal } from "./manifest.mjs";
import { llmsText, manualFiles } from "./manual.mjs";
import { reduceImports } from "./reduce_imports.mjs";
import { limitsOf } from "./limits.mjs";

const entries = Object.values(exports).map(({ source }) => source.slice(2));

async function write(path, text) {
  await mkdir(dirname(root + path), { recursive: true });
  await writeFile(root + path, text);
}

function bundler(...plugins) {
  return rolldown({
    cwd: root,
    input: Object.fromEntries(entries.map((path) => [path.replace(/\.ts$/, ""), path])),
    // Bun installs a git URL without the devDependencies that link these names.
    resolve: {
      alias: Object.fromEntries(
        ["assert", "async", "encoding"].map((
          name,
        ) => [`@std/${name}`, `${root}tasks/links/${name}/mod.ts`]),
      ),
    },
    platform: "node",
    // Class fields then stay as they are in the sources. With `jsconfig.json` an instance would get
    // a field only at its first assignment, and so a hidden class that the blank instance lacks.
    tsconfig: false,
    // The module that finds the engine's file ends up in `_/`.
    plugins: [{
      name: "package root",
      transform: {
        filter: { code: "const PACKAGE_ROOT" },
        handler: (code) => ({
          code: code.replace('PACKAGE_ROOT = "../../../"', 'PACKAGE_ROOT = "../"'),
          map: null,
        }),
      },
    }, ...plugins],
    external: isExternal,
  });
}

/** The bundler's groups for the planned chunks, each named after one of its modules. */
async function chunkGroups() {
  const sourceImports = new Map();
  const build = await bundler({
    name: "source imports",
    moduleParsed: ({ id, importedIds }) => void sourceImports.set(id, importedIds),
  });
  const { output } = await build.generate({ comments: false });
  await build.close();
  const limits = Object.entries(exports)
    .map(([name, files]) => [files.default.replace("./dist/", ""), limitsOf(name)]);
  return planChunks(output, "mod.js", new Map(limits), sourceImports).map((ids) => ({
    name: parse(ids.at(-1)).name,
    test: new RegExp(`^(${ids.map((id) => id.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")).join("|")})$`),
  }));
}

/** Bundles the entries with shared chunks, so that each class exists once. */
async function modules(groups) {
  const build = await bundler();
  const { output } = await build.write({
    format: "esm",
    dir: `${root}dist`,
    codeSplitting: { groups },
    entryFileNames: "[name].js",
    // `browser` in package.json names the client's chunk. The other paths are short, as Node's
    // loader scans them in JavaScript, and enough of that starts a compiler that takes 6 MB.
    chunkFileNames: ({ facadeModuleId }) =>
      facadeModuleId === join(root, "cluster/client/data/open.ts")
        ? "client/data.js"
        : "_/[name].js",
    // Not minified: that saves no memory, and Node would print a whole file as an error's source
    // line. The annotations let an application's bundler drop the unused parts of a merged chunk.
    comments: { annotation: true, jsdoc: false, legal: false },
    sourcemap: true,
    sourcemapExcludeSources: true, // the package contains the sources
  });
  await build.close();
  return output.filter(({ type }) => type === "chunk");
}

/** Engines keep a module's source, at two bytes a character if a single one needs them. */
function ascii(code) {
  const escape = (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return code.replace(/[\u0080-\uffff]/g, escape);
}

/** The shortest ignore list that excludes everything but `kept`. */
async function ignored(kept, folder = "") {
  const lines = [];
  for (const entry of await readdir(root + folder, { withFileTypes: true })) {
    const path = folder + entry.name;
    if (kept.includes(path)) continue;
    if (!kept.some((one) => one.startsWith(`${path}/`))) lines.push(`/${path}`);
    else lines.push(...await ignored(kept, `${path}/`));
  }
  return lines.sort();
}

await rm(`${root}dist`, { recursive: true, force: true });
const chunks = await modules(await chunkGroups());
const unparsed = chunks.find(({ code }) => /^\s*(for \()?(await )?using \w+ (=|of) /m.test(code));
if (unparsed !== undefined) {
  throw new Error(
    `Cannot build as Next.js's webpack does not parse 'using': ${unparsed.fileName} has it`,
  );
}
for (const [path, code] of reduceImports(chunks)) await write(`dist/${path}`, ascii(code));
const packages = bundledPackages(chunks.flatMap(({ moduleIds }) => moduleIds), root);
const names = [...packages.keys()].sort().join();
if (names !== bundled.toSorted().join()) {
  throw new Error(
    `Cannot build as the bundled packages must be ${bundled}: current value is ${names}`,
  );
}
await write("dist/LICENSES.txt", await licences(packages.values()));
for (const [path, text] of await declarations(entries)) await write(`dist/${path}`, text);
await write("llms.txt", llmsText());
const kept = [
  "package.json",
  "llms.txt",
  ...manualFiles(),
  "migrate/migration.proto",
  "LICENSE",
  "dist",
  ...Object.values(bin),
];
await write(".npmignore", `${(await ignored([...kept, ...await reached(entries)])).join("\n")}\n`);
