// deno-lint-ignore-file no-console
/**
 * Checks that each export of the built package costs about as much as its sources, both in a
 * minified bundle and when imported. It runs on Bun, whose bundler did not make the build, and
 * keeps more unused code than the one that did. It also checks that the toolkit's exports stay independent.
 *
 * @module
 */
import { existsSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { root } from "./imports.mjs";
import { exports, externals } from "./manifest.mjs";
import { directoriesOf, limitsOf } from "./limits.mjs";

/** The limit on a bundle from the build, as a multiple of the bundle from the sources. */
const MAX_RATIO = 1.2;
/** Single names, whose bundles must drop the rest of their export. */
const NAMES = [[".", "Node"], [".", "ring"], ["./membership", "Node"], ["./raft", "RaftNode"]];

const transpiler = new Bun.Transpiler({ loader: "ts" });

async function bundleBytes(path, name) {
  const entry = `${root}entry.mjs`;
  const clause = name === undefined ? "* as used" : `{ ${name} as used }`;
  const { outputs } = await Bun.build({
    entrypoints: [entry],
    files: { [entry]: `import ${clause} from ${JSON.stringify(join(root, path))}; alert(used);` },
    target: "node",
    minify: true,
    external: externals,
  });
  return outputs[0].size;
}

/** A file and the package's files that it imports at run time; with `isLazy`, by `import()` too. */
function loadedFiles(path, isLazy = false) {
  const files = new Set([join(root, path)]);
  for (const file of files) {
    for (const { kind, path } of transpiler.scanImports(readFileSync(file))) {
      if (!isLazy && kind !== "import-statement") continue;
      if (path.startsWith(".")) files.add(join(dirname(file), path));
    }
  }
  return [...files];
}

const loadedBytes = (path) => loadedFiles(path).reduce((sum, file) => sum + statSync(file).size, 0);

/** The library's sources of a built file. One that only re-exports has no source map. */
function sourcesOf(file) {
  if (!existsSync(`${file}.map`)) return [];
  return JSON.parse(readFileSync(`${file}.map`, "utf8")).sources
    .filter((source) => !/\/(node_modules|tasks\/links)\//.test(source))
    .map((source) => join(dirname(file), source));
}

/** The directories that a built export loads, at once or later, although its sources do not. */
function strayDirectories({ source, default: built }) {
  return new Set([false, true].flatMap((isLazy) => {
    const loaded = directoriesOf(loadedFiles(built, isLazy).flatMap(sourcesOf));
    return [...loaded.difference(directoriesOf(loadedFiles(source, isLazy)))];
  }));
}

const kilobytes = (bytes) => (bytes / 1_000).toFixed(1);
const mainBytes = loadedBytes(exports["."].default);
const failures = [];
console.log("| export | bundle from source, kB | from the build, kB | ratio | loaded, kB |");
console.log(`| --- |${" ---: |".repeat(4)}`);
for (const [path, name] of [...Object.keys(exports).map((path) => [path]), ...NAMES]) {
  const label = name === undefined ? path : `${name} from ${path}`;
  const source = await bundleBytes(exports[path].source, name);
  const built = await bundleBytes(exports[path].default, name);
  const loaded = loadedBytes(exports[path].default);
  const ratio = (built / source).toFixed(2);
  console.log(
    `| ${[label, kilobytes(source), kilobytes(built), ratio, kilobytes(loaded)].join(" | ")} |`,
  );
  if (built > MAX_RATIO * source) {
    failures.push(`${label} bundles to ${ratio} times its sources, and the limit is ${MAX_RATIO}`);
  }
  const { maxLoadedShare, isIndependent } = limitsOf(label);
  const maxBytes = maxLoadedShare * mainBytes;
  if (loaded > maxBytes) {
    failures.push(
      `${label} loads ${kilobytes(loaded)} kB, and the limit is ${kilobytes(maxBytes)}`,
    );
  }
  const stray = isIndependent ? [...strayDirectories(exports[path])].join(", ") : "";
  if (stray !== "") failures.push(`${label} loads ${stray}, which its sources do not import`);
}
for (const failure of failures) console.error(failure);
if (failures.length > 0) process.exitCode = 1;
