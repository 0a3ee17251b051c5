/**
 * Builds `dist/`, which the npm package ships with the sources, and `.npmignore`, which excludes
 * all files that no export imports. It runs for `deno task build` and npm's `prepare`, and needs
 * only Node.
 *
 * @module
 */
import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { rolldown } from "rolldown";
import { declarations } from "./declarations.mjs";
import { reached, root } from "./imports.mjs";

/** Small dependencies that every program loads. They use less memory when bundled. */
const bundled = ["@hono/node-server", "@noble/hashes", "byte-encodings"];

const { bin = {}, exports, dependencies, peerDependencies } = JSON.parse(
  await readFile(`${root}package.json`, "utf8"),
);
const entries = Object.values(exports).map(({ source }) => source.slice(2));
const externals = Object.keys({ ...dependencies, ...peerDependencies })
  .filter((name) => !bundled.includes(name));

async function write(path, text) {
  await mkdir(dirname(root + path), { recursive: true });
  await writeFile(root + path, text);
}

const closures = new Map();

/** Whether the entry in `folder` imports the module statically, directly or not. */
function reaches(folder, id, context) {
  if (!closures.has(folder)) {
    const seen = new Set([join(root, folder, "mod.ts")]);
    for (const next of seen) {
      context.getModuleInfo(next)?.importedIds.forEach((one) => seen.add(one));
    }
    closures.set(folder, seen);
  }
  return closures.get(folder).has(id);
}

/**
 * Merges the main entry's modules into few chunks. With many files, Node's module loader triggers
 * the optimizing compiler, which costs 7 MB. A group takes the matching files that its entry
 * imports, with their dependencies, unless an earlier group has them.
 */
const groups = [
  ["kit", "membership", /^kit\//],
  ["kit", "discovery", /^kit\//],
  ["hash", "client", /^shard\//],
  ["ring", "membership", /^shard\//],
  ["routing", "client", /^(cluster|coordination|kit)\//],
  ["conn", "memconn", /^transport\//],
  ["transport", "membership", /^transport\//],
  ["metrics", "membership", /^metrics\//],
  ["discovery", ".", /^(advertise|discovery)\//],
  ["shard", "shard", /^shard\//],
  ["listen", "transport", /^transport\//],
  ["node", "membership", /^(gossip|membership)\//],
  ["cluster", ".", /^(cluster|coordination|store)\//],
].map(([name, entry, pattern]) => ({
  debugName: name,
  name: (id, context) =>
    pattern.test(id.slice(root.length)) && reaches(entry, id, context) && reaches(".", id, context)
      ? name
      : null,
}));

/** Bundles the entries with shared chunks, so that each class exists once. */
async function modules(format, folder) {
  const build = await rolldown({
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
    ...(format === "cjs" && { transform: { define: { "import.meta.main": "false" } } }),
    external: (id) => externals.some((name) => id === name || id.startsWith(`${name}/`)),
  });
  const { output } = await build.write({
    format,
    dir: root + folder,
    dynamicImportInCjs: false, // Jest has import() only behind a flag
    codeSplitting: { groups },
    entryFileNames: "[name].js",
    // `browser` in package.json names the client's chunk.
    chunkFileNames: ({ facadeModuleId }) =>
      facadeModuleId === join(root, "client/data/open.ts")
        ? "client/data.js"
        : "chunks/[name]-[hash].js",
    // Not minified: that saves no memory, and Node would print a whole file as an error's source
    // line.
    comments: false,
    sourcemap: true,
    sourcemapExcludeSources: true, // the package contains the sources
  });
  await build.close();
  return output.flatMap(({ moduleIds = [] }) => moduleIds);
}

/** Collects the licences of the bundled dependencies. */
async function licences(moduleIds) {
  const folders = new Set(
    moduleIds.map((id) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+\//.exec(id)?.[0]),
  );
  folders.delete(undefined);
  const texts = [...folders].sort().map(async (folder) => {
    const { name, version } = JSON.parse(await readFile(`${folder}package.json`, "utf8"));
    const file = (await readdir(folder)).find((file) => /^licen[cs]e/i.test(file));
    return `${name} ${version}\n\n${await readFile(folder + file, "utf8")}`;
  });
  return (await Promise.all(texts)).join(`\n${"-".repeat(80)}\n\n`);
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
await write("dist/LICENSES.txt", await licences(await modules("esm", "dist")));
// For Jest, for TypeScript that emits CommonJS, and for Node before it could require() a module.
await modules("cjs", "dist/cjs");
await write("dist/cjs/package.json", '{ "type": "commonjs", "sideEffects": false }\n');
for (const [path, text] of await declarations(entries)) {
  for (const folder of ["dist", "dist/cjs"]) await write(`${folder}/${path}`, text);
}
const kept = [
  "package.json",
  "README.md",
  "CHANGELOG.md",
  "migrate/migration.proto",
  "LICENSE",
  "dist",
  ...Object.values(bin),
];
await write(".npmignore", `${(await ignored([...kept, ...await reached(entries)])).join("\n")}\n`);
