// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { readdirSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { codeFiles, testFiles } from "../tasks/test_tiers.ts";
import { needs } from "./_needs.ts";

/**
 * Lowest first. Each entry is a whole folder, which imports only from earlier rows; type-only and
 * dynamic imports count. A file belongs to the longest path listed, and `*` makes each folder there
 * a module of its own.
 */
const LAYERS = [
  ["kit"],
  ["shard"],
  ["gossip", "transport", "discovery", "dashboard"],
  ["memconn", "advertise", "metrics"],
  ["membership"],
  ["raft"],
  ["cluster/coordination"],
  ["cluster/store"],
  ["cluster/member"],
  ["cluster/services/*"],
  ["cluster/client"],
  ["cluster"],
  ["adapters", "cli", "migrate"],
  ["sim"],
];
/** These files of exports gather several layers, so only other entry files may import them. */
const ENTRY_FILE =
  /^(engine|(metrics\/|cluster\/services\/\w+\/)?mod|cluster\/services\/messaging)\.ts$/;
/** Within `cluster/`, only the two tables and the client's public types may import a service. */
const MAY_IMPORT_SERVICES = /^cluster\/((client\/)?service_table|client\/(client|mod))\.ts$/;
/** Within a service, these folders import no later one. */
const SERVICE_PARTS = ["core", "engine", "api"];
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
const serviceOf = (file: string) => /^cluster\/services\/\w+(?=\/)/.exec(file)?.[0];
const moduleOf = (file: string) =>
  serviceOf(file) ? "cluster/services/*" : MODULES.find((path) => file.startsWith(`${path}/`));
const layerOf = (file: string) => LAYERS.findIndex((row) => row.includes(moduleOf(file)));
const partOf = (file: string) => SERVICE_PARTS.indexOf(file.split("/")[3]);

function mayImport(file: string, { target, typeOnly }) {
  if (layerOf(target) < 0 && !ENTRY_FILE.test(target)) return false;
  if (moduleOf(file) === "sim") return true;
  if (ENTRY_FILE.test(file)) return moduleOf(target) !== "sim";
  if (ENTRY_FILE.test(target)) return false;
  if (serviceOf(file) && serviceOf(file) === serviceOf(target)) {
    if (partOf(file) === 0) return partOf(target) === 0;
    return partOf(file) < 0 || partOf(target) <= partOf(file);
  }
  if (serviceOf(target) && file.startsWith("cluster/")) return MAY_IMPORT_SERVICES.test(file);
  // A service's public functions take a `Cluster`, and those in its `api` also a client.
  const isHost = target === "cluster/cluster.ts" ||
    (target === "cluster/client/client.ts" && file.split("/")[3] === "api");
  if (serviceOf(file) && isHost) {
    return typeOnly && !/\/(core|engine)\//.test(file);
  }
  return layerOf(target) < layerOf(file) || moduleOf(target) === moduleOf(file);
}

/** The files that are evaluated when one is imported. */
function loadedBy(sources: Sources, entry: string) {
  const files = new Set([entry]);
  for (const file of files) {
    const eager = sources[file].replace(/\bimport\(/g, "(");
    for (const { target, typeOnly } of importsOf(file, eager)) if (!typeOnly) files.add(target);
  }
  return [...files];
}

function violations(sources: Sources) {
  const found = [];
  for (const [file, source] of Object.entries(sources)) {
    if (layerOf(file) < 0 && !ENTRY_FILE.test(file)) found.push(`${file} is in no layer`);
    for (const one of importsOf(file, source)) {
      if (!mayImport(file, one)) found.push(`${file} imports ${one.target}`);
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

  // On Node, the package's name leads to the last build, which may be stale or absent.
  it("of the examples' tests reach the library by path, not by name", needs("read"), () => {
    const textOf = (file: string) => readFileSync(new URL(`../${file}`, import.meta.url), "utf8");
    const sources = Object.fromEntries(codeFiles().map((file) => [file, textOf(file)]));
    const loaded = testFiles().filter((file) => file.startsWith("examples/"))
      .flatMap((file) => loadedBy(sources, file));
    assert(loaded.includes("examples/cluster/story.ts"));
    const byName = /^import (?!type )[\w\s{},*$]+ from "@ck\/cluster/m;
    assertEquals([...new Set(loaded)].filter((file) => byName.test(sources[file])), []);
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
      const source = form.replace("%", '"../member/b.ts"');
      assertEquals(violations({ "cluster/store/a.ts": source }), [
        "cluster/store/a.ts imports cluster/member/b.ts",
      ]);
      assertEquals(violations({ "cluster/client/a.ts": source }), []);
    }
    assertEquals(violations({ "other/a.ts": "" }), ["other/a.ts is in no layer"]);
  });

  it("reach a service only through a table, and go from its api to its engine to its core", () => {
    const cases = [
      ["service_table", "services/a/service", true],
      ["client/service_table", "services/a/client/open", true],
      ["cluster", "services/a/service", false],
      ["member/x", "services/a/service", false],
      ["client/data/x", "services/a/client/open", false],
      ["services/b/x", "services/a/x", false],
      ["services/a/client/x", "client/data/x", false],
      ["services/a/api/x", "services/a/engine/x", true],
      ["services/a/engine/x", "services/a/core/x", true],
      ["services/a/engine/x", "services/a/api/x", false],
      ["services/a/core/x", "services/a/engine/x", false],
      ["services/a/core/x", "services/a/x", false],
      ["services/a/api/x", "cluster", true],
      ["services/a/api/x", "cluster", false, "import"],
      ["services/a/engine/x", "cluster", false],
      ["services/a/api/x", "client/client", true],
      ["services/a/api/x", "client/client", false, "import"],
      ["services/a/client/x", "client/client", false],
      ["services/a/api/x", "services/a/mod", false],
    ];
    for (const [from, to, isAllowed, keyword = "import type"] of cases) {
      const source = `${keyword} { A } from "./${posix.relative(`/${from}/..`, `/${to}`)}.ts";`;
      assertEquals(
        violations({ [`cluster/${from}.ts`]: source }).length === 0,
        isAllowed,
        `${from} → ${to}`,
      );
    }
  });

  it(
    "load no service with Cluster, no owner of objects with a member, and no engine with a client",
    needs("read"),
    () => {
      const sources = readSources();
      const loaded = (entry, pattern) =>
        loadedBy(sources, entry).filter((file) => pattern.test(file));
      assertEquals(loaded("mod.ts", /\/services\/|\/store\/policies\//), []);
      assertEquals(loaded("cluster/create_runtime.ts", /\/objects\/(service|owner|gateway)/), [
        "cluster/services/objects/service.ts",
      ]);
      assertEquals(
        loaded("cluster/client/data/open.ts", /\/engine\/|\/store\/(server|policies)\/|_runtime/),
        [],
      );
    },
  );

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
