/**
 * Checks that run the manual's recipes for SvelteKit and Nuxt, and the adapters under Vite.
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { once } from "node:events";
import { readFileSync, rmSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts } from "../../tests/_free_ports.ts";
import { manifest } from "../package_copy.ts";
import { type Project, until } from "./project.ts";
import { get } from "./servers.ts";

const PAGE = "guides/vite.md";

function edit(project: Project, file: string, from: string, to: string): void {
  project.write(file, readFileSync(`${project.folder}/${file}`, "utf8").replace(from, to));
}

/** Builds with the address of a seed in the environment, which nothing may dial. @returns The exit code and output. */
async function buildBesideProduction(
  project: Project,
  command: readonly string[],
): Promise<string> {
  let dials = 0;
  const seed = createServer((socket) => (dials++, socket.destroy()));
  await once(seed.listen(0, "127.0.0.1"), "listening");
  const CK_SEEDS = `127.0.0.1:${(seed.address() as AddressInfo).port}`;
  const { code, output } = await project.start(command, { CK_SEEDS }).ended;
  seed.close();
  assertEquals(dials, 0);
  return `${code} ${output}`;
}

/** Two copies form a cluster, and the first hands its data off on SIGTERM. */
async function assertHandsOff(project: Project, entry: string, path: string): Promise<void> {
  const ports = await freePorts(2);
  const visit = async (port: number) => {
    const { visits, members } = JSON.parse(await get(port, path));
    return [visits, members];
  };
  const copies = [];
  for (const [at, port] of ports.entries()) {
    const copy = project.start(["node", entry], { HOST: "127.0.0.1", PORT: String(port) });
    copies.push(copy);
    await until(() => /Listening/.test(copy.output));
    assertEquals(await visit(port), [at + 1, at + 1]);
  }
  process.kill(copies[0]!.pid, "SIGTERM");
  assertEquals((await copies[0]!.ended).code, 0);
  assertEquals(await visit(ports[1]!), [3, 1]);
  await copies[1]!.end();
}

/** A save that spares the module with the member replaces what the saved one has declared. */
async function assertRedeclares(project: Project, port: number): Promise<void> {
  const folder = "src/routes/split";
  for (const version of [1, 2, 3]) {
    project.write(
      `${folder}/+server.ts`,
      `import { channel, queue } from "@ck/cluster/messaging";
      import { objects, once } from "@ck/cluster/objects";
      import { services } from "../../lib/server/cluster";
      const { cluster } = await services();
      const [tasks, news] = [queue(cluster, "split", { keepResultMs: 60_000 }), channel(cluster, "news")];
      tasks.work(() => ${version});
      once(cluster, "report", "0 0 * * *", () => {});
      await news.subscribe(() => {});
      const carts = objects(cluster, "cart", () => ({ version: () => ${version} }));
      export async function GET() {
        const seen = new Set([${version}, await carts.get("a").version()]);
        for (let i = 0; i < 6; i++) seen.add(await tasks.result(await tasks.add()));
        return Response.json([[...seen], await news.subscriberCount()]);
      }`,
    );
    await until(async () => await get(port, "/split") === `[[${version}],1]`);
    await sleep(600); // as between two saves
  }
  rmSync(`${project.folder}/${folder}`, { recursive: true });
}

/** Each save keeps the data and runs only the new code, and no build joins. */
export async function sveltekit(project: Project): Promise<void> {
  const [route, mail] = ["src/routes/visits/+server.ts", "src/lib/server/mail.ts"];
  project.copy(PAGE, "src/lib/server/cluster.ts", "src/hooks.server.ts", mail, route);
  edit(project, "package.json", "{", '{ "type": "module",');
  project.write(
    "src/app.html",
    "<html><head>%sveltekit.head%</head><body><div>%sveltekit.body%</div></body></html>",
  );
  project.write("src/routes/+page.svelte", "Home");
  project.write("src/routes/+page.ts", "export const prerender = true;");
  project.write(
    "vite.config.js",
    `import adapter from "@sveltejs/adapter-node";
    import { sveltekit } from "@sveltejs/kit/vite";
    export default { plugins: [sveltekit({ adapter: adapter() })] };`,
  );
  const [port] = await freePorts(1) as [number];
  const dev = project.start(["vite", "dev", "--host=127.0.0.1", `--port=${port}`]);
  await until(() => /Local/.test(dev.output));
  let count = 0;
  const visit = async (): Promise<string> => {
    const { visits, members, ...rest } = JSON.parse(await get(port, "/visits"));
    assertEquals([visits, members], [++count, 1]);
    return JSON.stringify(rest);
  };
  assertMatch(await visit(), /sent to ada/);
  for (
    const [file, from, to] of [
      [mail, "sent to", "mailed to"],
      [route, "{ visits, ", "{ edited: 1, visits, "],
      [mail, "mailed to", "posted to"],
    ] as const
  ) {
    edit(project, file, from, to);
    const isNew = async () => (await visit()).includes(file === mail ? to : "edited");
    await until(isNew);
    for (let i = 0; i < 8; i++) assert(await isNew(), "old code runs");
  }
  await assertRedeclares(project, port);
  dev.signal("SIGINT");
  await dev.ended;
  assert(!/Error/.test(dev.output), dev.output);

  assertMatch(await buildBesideProduction(project, ["vite", "build"]), /^0 /);
  await assertHandsOff(project, "build", "/visits");
  edit(project, route, "export", "export const prerender = true;\nexport");
  assertMatch(await buildBesideProduction(project, ["vite", "build"]), /^1 [^]*must not join/);
}

/** Each save keeps the data, and a build that prerenders does not join. */
export async function nuxt(project: Project): Promise<void> {
  const route = "server/api/visits.ts";
  project.copy(PAGE, "server/utils/cluster.ts", "server/plugins/cluster.ts", route);
  project.write("app/app.vue", "<template>Home</template>");
  project.write(
    "nuxt.config.ts",
    `export default defineNuxtConfig({
      telemetry: false,
      devtools: { enabled: false },
      nitro: { prerender: { routes: ["/"] } },
    });`,
  );
  const [port] = await freePorts(1) as [number];
  const dev = project.start(["nuxt", "dev", "--host=127.0.0.1", `--port=${port}`]);
  const visit = async () => JSON.parse(await get(port, "/api/visits"));
  await until(visit);
  for (const name of ["edited", "again"]) {
    const { visits } = await visit();
    edit(project, route, "return { ", `return { ${name}: true, `);
    let first = 0;
    await until(async () => {
      const response = await visit();
      return response[name] && (first = response.visits);
    });
    assert(first > visits, "the data outlives the save");
  }
  dev.signal("SIGINT");
  await dev.ended;
  assert(!/Cannot/.test(dev.output), dev.output);

  assertMatch(await buildBesideProduction(project, ["nuxt", "build"]), /^0 [^]*Prerendered/);
  rmSync(`${project.folder}/node_modules`, { recursive: true }); // the output must be complete
  await assertHandsOff(project, ".output/server/index.mjs", "/api/visits");
}

/** Through 40 saves, every adapter keeps its data, runs only the new code and logs no error. */
export async function saves(project: Project): Promise<void> {
  project.copyTestdata("_harness_saves.mjs", "_harness_saved_app.mjs");
  const app = readFileSync(`${project.folder}/_harness_saved_app.mjs`, "utf8");
  const adapters = Object.keys((await manifest()).exports).filter((path) => /adapters/.test(path));
  assertEquals(adapters.filter((path) => !app.includes(`"@ck/cluster${path.slice(1)}"`)), []);
  project.write(
    "cluster.mjs",
    `import { Cluster } from "@ck/cluster";
    const logger = { debug() {}, info() {}, warn() {}, error: console.error };
    export const cluster = await Cluster.join({ listen: "127.0.0.1:0", logger });`,
  );
  assertEquals(await project.run(["node", "_harness_saves.mjs"]), "it works\n");
}
