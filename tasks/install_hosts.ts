/**
 * The parts of `install:check` about the user's own runtime and server.
 *
 * @module
 */
import process from "node:process";
import { OLDEST_RUNTIMES } from "../kit/runtime_version.ts";
import { runtimePackages } from "./runtime_packages.ts";
import { rootFolder, runtime, type RuntimeName } from "./runtimes.ts";

/** The functions of `install.ts`. */
export interface Steps {
  step(what: string, command: readonly string[], cwd: string, expected?: RegExp): Promise<boolean>;
  project(name: string, files: Readonly<Record<string, string>>): Promise<string>;
}

const TOO_OLD = { Deno: "2.8.0", Bun: "1.4.0", Node: "24.0.0" } as const;

/** Runs the tarball on the oldest runtimes, and in servers that need special care. */
export async function withOtherHosts({ step, project }: Steps, tarball: string): Promise<void> {
  const folder = await project("hosts", {
    "mounted.mjs": await Deno.readTextFile(`${rootFolder}tasks/testdata/mounted.mjs`),
    "refused.mjs": `import { Cluster } from "@ck/cluster";
      await Cluster.join({ listen: "127.0.0.1:0" }).then((one) => one.close(), console.log);`,
  });
  const install = ["npm", "install", "--ignore-scripts", "--no-bin-links"];
  const servers = [tarball, "hono@4", "elysia@1", "@hono/node-server@1"];
  if (!await step("other servers", [...install, ...servers], folder)) return;
  await step("Elysia", [await runtime("bun"), "mounted.mjs", "Elysia"], folder, /it works/);
  for (const name of ["Deno", "Bun", "Node"] as const) {
    const { name: packageName, executable } = runtimePackages(
      name.toLowerCase() as RuntimeName,
      process,
    )[0]!;
    for (
      const [version, program, expected] of [
        [OLDEST_RUNTIMES[name], "mounted.mjs", "it works"],
        [TOO_OLD[name], "refused.mjs", `or later: current version is ${TOO_OLD[name]}`],
      ] as const
    ) {
      const home = await project(`${name} ${version}`, {});
      if (!await step(`${name} ${version}`, [...install, `${packageName}@${version}`], home)) {
        continue;
      }
      const flags = name === "Deno" ? ["run", "-A"] : [];
      const runs = [`${home}/node_modules/${packageName}/${executable}`, ...flags, program, name];
      await step(`${name} ${version}: ${expected}`, runs, folder, new RegExp(expected));
    }
  }
  const measures = [await runtime("node"), "--expose-gc", "mounted.mjs", "Node", "--heap"];
  await step("@hono/node-server 1: a flat heap", measures, folder, /it works/);
}
