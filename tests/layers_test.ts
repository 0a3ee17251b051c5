// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { readdirSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { needs } from "./_needs.ts";

/**
 * Lowest first. A module imports only from earlier rows; type-only and dynamic imports count. A file
 * belongs to the longest path listed.
 *
 * A feature's `core` is pure, its `engine` runs in the member, and its `api` takes a `Cluster`.
 */
const LAYERS = [
  ["kit"],
  ["shard"],
  ["gossip", "transport", "discovery", "dashboard"],
  ["memconn", "advertise", "metrics"],
  ["membership"],
  ["raft"],
  ["coordination"],
  ["store"],
  [
    "cluster/services/jobs/core",
    "cluster/services/queues/core",
    "cluster/services/bullmq/core",
    "adapters/rate-limit/core",
  ],
  ["cluster/services/jobs/engine"],
  // Both use the paced loads of jobs.
  ["cluster/services/queues/engine", "cluster/services/bullmq/engine"],
  ["cluster/services/channels/engine"],
  ["cluster"],
  ["cluster/services/jobs/api", "cluster/services/queues/api", "cluster/services/channels/api"],
  ["cluster/services/jobs/mod.ts", "cluster/services/messaging.ts"],
  ["objects", "migrate"],
  ["client"],
  // The entry point `@ck/cluster/metrics` re-exports Raft's metrics, so no module may import it.
  ["adapters", "cli", "mod.ts", "engine.ts", "metrics/mod.ts"],
  ["sim"],
];
const NOT_LIBRARY =
  /^(\..*|bench|dist|docs|examples|node_modules|tasks|tests|testdata)$|_test\.ts$|^_(harness|conformance)/;
const NO_CYCLES = /^(kit|raft\/core)\//;
const MAX_CYCLE_FILES = 4;

type Sources = Record<string, string>;

function readSources(folder = "", sources: Sources = {}) {
  const root = fileURLToPath(new URL("../", import.meta.url));
  for (const entry of readdirSync(root + folder, { withFileTypes: true })) {
    if (NOT_LIBRARY.test(entry.name)) continue;
    const path = folder + entry.name;
    if (entry.isDirectory()) readSources(`${path}/`, sources);
    else if (path.endsWith(".ts")) sources[path] = readFileSync(root + path, "utf8");
  }
  return sources;
}

function importsOf(file: string, source: string) {
  const code = source.replace(/^\s*(\/?\*|\/\/).*$/gm, "");
  return [
    ...code.matchAll(/^(?:import|export) (type )?(?:[\w\s{},*$]+ from )?"(\.[^"]+)"/gm),
    ...code.matchAll(/(typeof )?\bimport\(\s*"(\.[^"]+)"/g),
  ].map(([, type, name]) => ({ target: posix.join(posix.dirname(file), name!), typeOnly: !!type }));
}

/** Groups of files that all reach each other. */
function cycles(sources: Sources, withTypes: boolean) {
  const edges = new Map(
    Object.entries(sources).map(([file, source]) => [
      file,
      importsOf(file, source).filter(({ typeOnly }) => withTypes || !typeOnly).map(({ target }) =>
        target
      ),
    ]),
  );
  const reachable = new Map([...edges].map(([file, targets]) => {
    const seen = new Set(targets);
    for (const next of seen) edges.get(next)?.forEach((target) => seen.add(target));
    return [file, seen];
  }));
  return [...reachable].flatMap(([file, seen]) => {
    const group = [...seen].filter((other) => reachable.get(other)?.has(file)).sort();
    return group[0] === file ? [group] : [];
  });
}

const MODULES = LAYERS.flat().sort((a, b) => b.length - a.length);
const moduleOf = (file: string) =>
  MODULES.find((path) => `${file.replace(/^compat\//, "")}/`.startsWith(`${path}/`));
const layerOf = (file: string) => LAYERS.findIndex((row) => row.includes(moduleOf(file)));

function violations(sources: Sources) {
  const found = [];
  for (const [file, source] of Object.entries(sources)) {
    if (layerOf(file) < 0) found.push(`${file} is in no layer`);
    for (const { target } of importsOf(file, source)) {
      const isBelow = layerOf(target) >= 0 && layerOf(target) < layerOf(file);
      if (!isBelow && moduleOf(target) !== moduleOf(file)) found.push(`${file} imports ${target}`);
    }
  }
  for (const group of cycles(sources, false)) found.push(`runtime cycle: ${group}`);
  for (const group of cycles(sources, true)) {
    if (group.length > MAX_CYCLE_FILES || group.some((file) => NO_CYCLES.test(file))) {
      found.push(`cycle: ${group}`);
    }
  }
  return found;
}

describe("imports", () => {
  it("point to lower layers and form only small cycles of types", needs("read"), () => {
    const sources = readSources();
    assert("cluster/cluster.ts" in sources);
    assertEquals(violations(sources), []);
  });

  it("go through loadModule() if they are late, under the module's name", needs("read"), () => {
    const late = /(?:loadModule\(\s*"(.*?)",\s*\(\) =>\s*)?(?<!typeof )\bimport\(\s*"(.*?)"/g;
    const others = Object.entries(readSources()).filter(([file]) => !/^(cli|sim)\//.test(file))
      .flatMap(([file, source]) =>
        [...source.matchAll(late)].filter(([, name, path]) =>
          name !== (path[0] === "." ? posix.join(posix.dirname(file), path.slice(0, -3)) : path)
        ).map(([, , path]) => path)
      );
    // The first fails createClient(). The others are optional, and loadModule() gets them through a `try` block.
    assertEquals(others.sort(), ["./data/open.ts", "pg", "ws"]);
  });

  it("are reported in every syntax when they point upward", () => {
    for (
      const form of [
        "import type {\n  A,\n} from %;",
        "export * from %;",
        "import %;",
        "await import(%);",
      ]
    ) {
      const source = form.replace("%", '"../jobs/engine/b.ts"');
      assertEquals(violations({ "store/a.ts": source }), ["store/a.ts imports jobs/engine/b.ts"]);
      assertEquals(violations({ "cluster/a.ts": source }), []);
    }
    assertEquals(violations({ "store/a.ts": 'import "../compat/store/b.ts";' }), []);
    assertEquals(violations({ "other/a.ts": "" }), ["other/a.ts is in no layer"]);
  });

  it("go from a feature's api to its engine to its core, and only the api sees the cluster", () => {
    for (const feature of ["jobs", "cluster/services/queues"]) {
      const order = [`${feature}/core`, `${feature}/engine`, "cluster", `${feature}/api`];
      for (const [i, from] of order.entries()) {
        for (const [j, to] of order.entries()) {
          const source = `import "./${posix.relative(from, `${to}/b.ts`)}";`;
          const expected = j > i ? [`${from}/a.ts imports ${to}/b.ts`] : [];
          assertEquals(violations({ [`${from}/a.ts`]: source }), expected);
        }
      }
      assertEquals(violations({ [`${feature}/a.ts`]: "" }), [`${feature}/a.ts is in no layer`]);
    }
  });

  it("are reported when they form a runtime cycle or a large cycle", () => {
    const ring = (length: number, keyword: string) =>
      violations(Object.fromEntries(
        Array.from(
          { length },
          (_, i) => [`cluster/store/${i}.ts`, `${keyword} { A } from "./${(i + 1) % length}.ts";`],
        ),
      )).length;
    assertEquals([ring(2, "import"), ring(4, "import type"), ring(5, "import type")], [1, 0, 1]);
  });
});
