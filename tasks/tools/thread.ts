/**
 * `thread: true` from each form of the package, and with the manual's recipes for bundlers.
 *
 * @module
 */
import process from "node:process";
import { assert, assertEquals, assertMatch } from "@std/assert";
import { readFileSync, rmSync } from "node:fs";
import { freePorts } from "../../tests/_free_ports.ts";
import { packAsJsr } from "../publish.ts";
import { rootFolder, runtime } from "../runtimes.ts";
import { codeBlock, type Project, until } from "./project.ts";

const PAGE = "operating/thread.md";
const COUNT = `import { Cluster } from "@ck/cluster";
  const cluster = await Cluster.join({ thread: true, listen: "127.0.0.1:0" });
  console.log((await cluster.store("visits").increment("all")).value);
  await cluster.close();`;
const DENO = [process.execPath, "run", "-A", "--quiet"];

export function withThread(code: string): string {
  const changed = code.replace(
    /Cluster\.join\((?:\)|\{)/,
    (call) => `Cluster.join({ thread: true${call.endsWith(")") ? " })" : ","}`,
  );
  assert(changed !== code, "the program calls Cluster.join()");
  return changed;
}

/** Two copies of the overview's programs on each runtime, and CommonJS. */
export async function threadPrograms(project: Project): Promise<void> {
  project.write("job.mjs", withThread(codeBlock("overview.md", "once(")));
  project.write("cart.mts", withThread(codeBlock("overview.md", "objects(")));
  for (const command of [DENO, [await runtime("bun")], ["node"]]) {
    const jobs = [0, 1].map(() => project.start([...command, "job.mjs"]));
    await until(() => jobs.some(({ output }) => /writes the report/.test(output)));
    await Promise.all(jobs.map((job) => job.end()));
    const carts = [];
    for (const port of await freePorts(2)) {
      carts.push(project.start([...command, "cart.mts"], { PORT: `${port}` }));
      await until(async () => await (await fetch(`http://127.0.0.1:${port}`)).text());
      const response = await fetch(`http://127.0.0.1:${port}/carts/ada`, {
        method: "POST",
        body: "tea",
      });
      assertEquals(await response.json(), { items: carts.length });
    }
    await Promise.all(carts.map((cart) => cart.end()));
  }
  project.write(
    "count.cjs",
    `(async () => { ${COUNT.replace(/import (.*) from (".*")/, "const $1 = require($2)")} })();`,
  );
  assertEquals(await project.run(["node", "count.cjs"]), "1\n");
}

export async function threadBundles(project: Project): Promise<void> {
  const bun = await runtime("bun");
  project.copy(PAGE, "app.js", "engine.js");
  project.write("count.mjs", COUNT);
  await project.run(["sh", "-ec", codeBlock(PAGE, "esbuild app.js")]);
  await project.run(["sh", "-ec", codeBlock(PAGE, "bun build").replace("bun", bun)]);
  await project.run([
    "esbuild",
    "count.mjs",
    "--bundle",
    "--platform=node",
    "--format=esm",
    "--outfile=out/count.mjs",
  ]);
  rmSync(`${project.folder}/node_modules`, { recursive: true });
  rmSync(`${project.folder}/engine.js`);
  assertMatch(await project.run(["node", "out/app.js"]), /^1$/m);
  assertEquals(await project.run([`${project.folder}/server`]), "1\n");
  assertMatch(
    await project.run(["node", "out/count.mjs"], 1),
    /thread did not start.*engineFile.*runEngine/,
  );
}

/** The output is not run, so Deno itself stands in for the runtime that it would download. */
export async function denoCompile(project: Project): Promise<void> {
  const deno = process.execPath;
  const env = { DENORT_BIN: deno };
  project.write("app.mts", codeBlock("../README.md", "visits"));
  await project.run([deno, "compile", "-A", "app.mts"], 0, env);
  project.copy(PAGE, "app.js", "engine.js");
  const command = codeBlock(PAGE, "deno compile").replace("deno", deno);
  assertMatch(await project.run(["sh", "-ec", command], 0, env), /── engine\.js/);
}

/** A linked clone, JSR's npm form, and remote modules, which is how Deno loads JSR. */
export async function threadSources(project: Project): Promise<void> {
  const { folder } = project;
  project.write("count.mjs", COUNT);
  assert(await packAsJsr(`${folder}/jsr.tgz`));
  await project.run(["npm", "install", "./jsr.tgz"]);
  await Deno.symlink(`${rootFolder}tasks/links`, `${folder}/node_modules/@std`);
  for (const command of ["node", await runtime("bun")]) {
    assertEquals(await project.run([command, "count.mjs"]), "1\n");
  }

  await Deno.remove(`${folder}/node_modules/@std`);

  const config = `--config=${rootFolder}deno.json`;
  await using server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    ({ url }) => new Response(readFileSync(rootFolder + new URL(url).pathname.slice(1))),
  );
  project.write(
    "remote.mjs",
    COUNT.replace("@ck/cluster", `http://127.0.0.1:${server.addr.port}/mod.ts`),
  );
  assertEquals(await project.run([...DENO, config, "--no-lock", "remote.mjs"]), "1\n");

  await project.run(["npm", "install", "--ignore-scripts", rootFolder]);
  assertEquals(await project.run(["node", "count.mjs"]), "1\n");
}
