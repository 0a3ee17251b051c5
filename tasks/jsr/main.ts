/**
 * `deno task jsr:check` rehearses a release. It runs `deno publish` against a registry on loopback,
 * adds the package from there with an empty cache, and runs the published README's programs, the CLI,
 * a thread, and the adapters on their oldest libraries. The stand-ins take the place of `@std`, so it
 * needs only an npm registry, PostgreSQL and PgBouncer.
 *
 * @module
 */
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { assertEquals, assertMatch } from "@std/assert";
import { freePorts } from "../../tests/_free_ports.ts";
import { copyPackage, manifest } from "../package_copy.ts";
import { publishingDeno, rootFolder } from "../runtimes.ts";
import { Project, until } from "../tools/project.ts";
import { withThread } from "../tools/thread.ts";
import { help } from "../usage.ts";
import { withOldestLibraries } from "./libraries.ts";
import { serveRegistry } from "./registry.ts";

help(import.meta.url);

const DENO = Deno.execPath();
const RUN = [DENO, "run", "-A", "--quiet"];
const { name, version, links, imports } = await manifest();

const tempDir = await Deno.makeTempDir({ prefix: "jsr-" });
using _tempDir = { [Symbol.dispose]: () => rmSync(tempDir, { recursive: true }) };
await using registry = serveRegistry(`${tempDir}/registry`);
await using project = new Project({ folder: `${tempDir}/app`, node: "node", tarball: "" });
rmSync(`${project.folder}/package.json`);
const env = { JSR_URL: `http://127.0.0.1:${registry.addr.port}/`, DENO_DIR: `${tempDir}/cache` };

const run = (...command: string[]): Promise<string> => project.run(command, 0, env);
const get = async (port: number, path = "/"): Promise<string> =>
  await (await fetch(`http://127.0.0.1:${port}${path}`)).text();
const published = (path: string): string =>
  readFileSync(`${tempDir}/registry/${name}/${version}/${path}`, "utf8");
const program = (containing: string): string =>
  published("README.md").match(/(?<=^```ts.*\n)[^]*?(?=^```)/gm)!
    .find((code) => code.includes(containing))!;

async function publish(): Promise<void> {
  // The dry run of `deno task ok` checks the types.
  const flags = ["--token=none", "--no-provenance", "--allow-dirty", "--no-check"];
  const publisher = await publishingDeno();
  const upload = (folder: string): Promise<string> =>
    run(publisher, "publish", ...flags, `--config=${folder}/deno.json`);
  for (const link of links) {
    const folder = `${tempDir}/${link}`;
    cpSync(`${rootFolder}${link}/mod.ts`, `${folder}/mod.ts`);
    const config = JSON.parse(readFileSync(`${rootFolder}${link}/deno.json`, "utf8"));
    writeFileSync(
      `${folder}/deno.json`,
      JSON.stringify({ ...config, license: "Apache-2.0", imports }),
    );
    await upload(folder);
  }
  await copyPackage(`${tempDir}/package`, { std: "jsr" });
  await upload(`${tempDir}/package`);
  rmSync(env.DENO_DIR, { recursive: true });
}

async function install(): Promise<void> {
  await run(DENO, ...published("README.md").match(/^deno (add .*?) +#/m)![1]!.split(" "));
  const { jsr, npm } = JSON.parse(readFileSync(`${project.folder}/deno.lock`, "utf8"));
  console.log(`The lock file has ${Object.keys(npm).length} npm packages.`);
  const [section] = published("docs/installation.md").match(/^## From JSR[^]*?^## /m)!;
  const { dependencies } = JSON.parse(readFileSync(`${rootFolder}package.json`, "utf8"));
  const unmentioned = (jsr[`${name}@${version}`].dependencies as string[])
    .flatMap((specifier) => specifier.match(/^npm:(@?[^@]+)/)?.[1] ?? [])
    .filter((name) => !(name in dependencies) && !section.includes(`\`${name}\``));
  assertEquals(unmentioned, ["hono"]); // The install line has it.
}

async function oldestLibraries(): Promise<void> {
  await using app = new Project({ folder: `${tempDir}/oldest`, node: "node", tarball: "" });
  rmSync(`${app.folder}/package.json`);
  await withOldestLibraries(app, env);
}

async function membership(): Promise<void> {
  const ports = await freePorts(2);
  const code = program("node.routes()").replaceAll(/300([01])/g, (_, i) => `${ports[i]}`);
  project.write("node.mts", code);
  await run(DENO, "check", "node.mts");
  const nodes = ports.map((port) =>
    project.start([...RUN, "node.mts"], { ...env, PORT: `${port}` })
  );
  const ownerAt = async (port: number): Promise<string> =>
    JSON.parse(await get(port, "/owner/ada"))[0].name;
  await until(async () => new Set(await Promise.all(ports.map(ownerAt))).size === 1);
  await Promise.all(nodes.map((node) => node.end()));
}

/** @param visits Those of the earlier runs, which `up` has kept. */
async function counter(code: string, visits: number): Promise<void> {
  project.write("app.mts", code);
  await run(DENO, "check", "app.mts");
  const cli = [...RUN, published("README.md").match(/deno run -A (\S+) up/)![1]!];
  const up = project.start([...cli, "up", "app.mts", "--port=0", "--json"], env);
  await until(() => /^{.*\n/m.test(up.output));
  const [a, , c] = JSON.parse(up.output.match(/^{.*/m)![0]).members;
  assertMatch(await run(...cli, "status", "--wait"), /is healthy/);
  for (const { port } of [a, c]) await until(() => get(port, "/missing"));
  assertEquals(await get(c.port), `visit ${visits + 1}, served by c\n`);
  Deno.kill(c.pid, "SIGKILL");
  assertEquals(await get(a.port), `visit ${visits + 2}, served by a\n`);
  up.signal("SIGINT");
  assertEquals((await up.ended).code, 0);
}

const steps = {
  "deno publish": publish,
  "deno add downloads what the manual says": install,
  "the README's two nodes": membership,
  "the README's counter, under the CLI": () => counter(program("visits"), 0),
  "the same with a thread": () => counter(withThread(program("visits")), 2),
  "each adapter on the application's own, oldest library": oldestLibraries,
  // The output is not run, so Deno itself stands in for the runtime that it would download.
  "deno compile": () =>
    project.run([DENO, "compile", "-A", "node.mts"], 0, { ...env, DENORT_BIN: DENO }),
};
for (const [what, step] of Object.entries(steps)) {
  await step();
  console.log(`ok     ${what}`);
}
console.log(`jsr: ${Object.keys(steps).length} passed, 0 failed`);
