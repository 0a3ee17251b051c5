/**
 * Checks with compilers, bundlers, test runners and loggers.
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { codeBlock, type Project } from "./project.ts";

/** Uses a store, an object and the metrics over real sockets. Valid as JavaScript and as TypeScript. */
const PROGRAM = `
import { Cluster } from "@ck/cluster";
import { objects } from "@ck/cluster/objects";
async function main() {
  const cluster = await Cluster.join({ listen: "127.0.0.1:0", logger: false });
  const { value } = await cluster.store("visits").increment("all");
  const answer = await objects(cluster, "kind", () => ({ answer: () => 42 })).get("one").answer();
  const metrics = await (await fetch("http://" + cluster.self.addr + "/metrics")).text();
  console.log(value, answer, /^clusterkit_ready/m.test(metrics));
  await cluster.close();
}
main();
`;

/** `publint` and `attw` accept the package in every resolution mode. Like Hono 5, it has only ES modules. */
export async function packageShape(project: Project): Promise<void> {
  await project.run(["publint", "--strict", project.tarball]);
  await project.run(["attw", project.tarball, "--ignore-rules", "cjs-resolves-to-esm"]);
}

/** TypeScript finds the types when it emits CommonJS, and `require()` loads the package. */
export async function typescript(project: Project): Promise<void> {
  const misuse = "// @ts-expect-error\nconst wrong = () => Cluster.join({ replicas: '3' });";
  project.write("app.ts", PROGRAM + misuse);
  for (const module of ["commonjs", "nodenext"]) {
    await project.run([
      "tsc",
      "--strict",
      "--target",
      "es2022",
      "--module",
      module,
      "--esModuleInterop",
      "app.ts",
    ]);
    assertEquals(await project.run(["node", "app.js"]), "1 42 true\n");
  }
  const isShared =
    'import("@ck/cluster").then((m) => console.log(m.Cluster === require("@ck/cluster").Cluster))';
  assertEquals(await project.run(["node", "-e", isShared]), "true\n");
}

/** Jest and Vitest run the manual's test under fake timers, and Jest a member on real sockets. */
export async function tests(project: Project): Promise<void> {
  project.copy("guides/testing.md", "visits.test.js");
  project.write(
    "sockets.test.js",
    `const { Cluster, raft } = require("@ck/cluster");
    const { objects } = require("@ck/cluster/objects");
    const { Hono } = require("hono");
    test("two members with files share values and objects", async () => {
      const join = (name, seeds) =>
        Cluster.join({ listen: "127.0.0.1:0", name, seeds, coordination: raft({ dir: name }) });
      const a = await join("a", []), b = await join("b", [a.self.addr]);
      const value = { at: new Date(1), bytes: Uint8Array.of(1), map: new Map([[1, [2]]]) };
      await a.store("values").set("key", value);
      expect(await b.store("values").get("key")).toEqual(value);
      const kinds = [a, b].map((one) => objects(one, "kind", () => ({ echo: (x) => x })));
      for (const kind of kinds) expect(await kind.get("one").echo(value)).toEqual(value);
      await b.close();
      await a.close();
    }, 60_000);
    test("a member in a thread serves its routes in the application's Hono", async () => {
      const cluster = await Cluster.join({ listen: "127.0.0.1:0", thread: true });
      const app = new Hono().route("/cluster", cluster.api());
      expect((await app.request("/cluster/ready")).status).toBe(200);
      await cluster.close();
    }, 60_000);`,
  );
  const jest = ["env", ...codeBlock("guides/testing.md", "npx jest").trim().split(" ")];
  assertMatch(await project.run([...jest, "--testTimeout=60000"]), /3 passed, 3 total/);
  await project.run([
    ...jest,
    "--testTimeout=60000",
    '--config={"fakeTimers":{"enableGlobally":true}}',
    "visits",
  ]);
  const asModule = codeBlock("guides/testing.md", "// visits.test.js")
    .replaceAll(/const (.*) = require\((.*)\)/g, "import $1 from $2").replace("jest.", "vi.");
  project.write("module.test.mjs", asModule);
  assertMatch(
    await project.run(["vitest", "run", "--globals", "--testTimeout=60000", "module"]),
    /1 passed/,
  );
}

/** esbuild's bundles run without `node_modules`, metrics included. The client bundles for browsers. */
export async function bundles(project: Project): Promise<void> {
  project.write("app.js", PROGRAM);
  const files = { esm: "out.mjs", cjs: "out.cjs" };
  for (const [format, file] of Object.entries(files)) {
    await project.run([
      "esbuild",
      "app.js",
      "--bundle",
      "--minify",
      "--platform=node",
      `--format=${format}`,
      `--outfile=${file}`,
    ]);
  }
  project.write("page.js", 'export { createClient } from "@ck/cluster/client";');
  await project.run(["esbuild", "page.js", "--bundle", "--format=esm", "--outfile=page.out.js"]);
  await Deno.remove(`${project.folder}/node_modules`, { recursive: true });
  for (const file of Object.values(files)) {
    assertEquals(await project.run(["node", file]), "1 42 true\n");
  }
}

/** A pino logger type-checks as `logger`, and its lines contain the fields and the error. */
export async function logs(project: Project): Promise<void> {
  project.write(
    "app.mts",
    `import pino from "pino";
    import { Cluster, memory } from "@ck/cluster";
    import { once } from "@ck/cluster/objects";
    const coordination = memory();
    const cluster = await Cluster.join({ coordination, logger: pino({ level: "error" }).child({ app: "shop" }) });
    once(cluster, "invoices", "* * * * *", () => Promise.reject(new Error("database is down")));
    await coordination.advance(65_000);`,
  );
  await project.run(["tsc", "--strict", "--skipLibCheck", "--module", "nodenext", "app.mts"]);
  const [line] = (await project.run(["node", "app.mjs"])).split("\n");
  const { app, name, err, msg } = JSON.parse(line!);
  assertEquals([app, name, err.message], ["shop", "invoices", "database is down"]);
  assert(typeof msg === "string");
}

/** SIGTERM ends a server whose only listeners are those of `signal-exit`, which many packages load. */
export async function signals(project: Project): Promise<void> {
  project.write(
    "app.mjs",
    `import { onExit } from "signal-exit";
    import onExit3 from "signal-exit-3";
    import { Cluster, listen } from "@ck/cluster";
    for (const add of [onExit, onExit3]) add((_, signal) => console.log(signal));
    await Cluster.join({ listen: "127.0.0.1:0" });
    await listen({ fetch: () => new Response() });
    process.kill(process.pid, "SIGTERM");
    setTimeout(() => process.exit(1), 20_000);`,
  );
  const app = project.start(["node", "app.mjs"]);
  assertEquals([(await app.ended).code, app.output], ["SIGTERM", "SIGTERM\nSIGTERM\n"]);
}

/** On Node 20, the error names the required version. */
export async function oldNode(project: Project): Promise<void> {
  const node = "node_modules/node20/bin/node";
  project.write("app.mjs", PROGRAM);
  for (const args of [["app.mjs"], ["node_modules/@ck/cluster/cli/bin.mjs", "up"]]) {
    assertMatch(
      await project.run([node, ...args], 1),
      /needs Node 26 or later: current version is 20/,
    );
  }
}
