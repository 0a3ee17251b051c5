// deno-lint-ignore-file no-console
/**
 * Checks that each export of the built package costs about as much as its sources, both in a
 * minified bundle and when imported. It runs on Bun, whose bundler did not make the build, and
 * keeps more unused code than the one that did.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { root } from "./imports.mjs";
import { exports, externals } from "./manifest.mjs";

/** The limit on a bundle from the build, as a multiple of the bundle from the sources. */
const MAX_RATIO = 1.2;
/** Limits on the code that an import loads, as a share of the main entry's. */
const MAX_LOADED_SHARES = [[/^\.\/adapters\//, 0.15], [/^\.\/(membership|raft)$/, 0.7]];
/** Single names, whose bundles must drop the rest of their export. */
const NAMES = [[".", "Node"], [".", "ring"], ["./membership", "Node"], ["./raft", "RaftNode"]];

const transpiler = new Bun.Transpiler();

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

/** The size of a built file and of the package's files that it imports statically. */
function loadedBytes(path) {
  const files = new Set([join(root, path)]);
  let bytes = 0;
  for (const file of files) {
    const code = readFileSync(file);
    bytes += code.length;
    for (const { kind, path } of transpiler.scanImports(code)) {
      if (kind === "import-statement" && path.startsWith(".")) files.add(join(dirname(file), path));
    }
  }
  return bytes;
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
  for (const [pattern, share] of MAX_LOADED_SHARES) {
    if (!pattern.test(label) || loaded <= share * mainBytes) continue;
    failures.push(
      `${label} loads ${kilobytes(loaded)} kB, and the limit is ${kilobytes(share * mainBytes)}`,
    );
  }
}
for (const failure of failures) console.error(failure);
if (failures.length > 0) process.exitCode = 1;
