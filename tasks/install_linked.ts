/**
 * The part of `install:check` that follows the README's instructions for Deno, with an empty cache.
 *
 * @module
 */
import { readdirSync, statSync } from "node:fs";
import type { Steps } from "./install_hosts.ts";
import { rootFolder } from "./runtimes.ts";

/** For the copy and the downloads together. Deno's compilation caches depend on its version. */
const MAX_INSTALLED_BYTES = 25e6;

/** A project that links a copy of the package checks its sources with the project's options. */
export async function withLinkedCopy({ step, project }: Steps, clone: string): Promise<void> {
  const readme = await Deno.readTextFile(`${rootFolder}README.md`);
  const pages = readme + await Deno.readTextFile(`${rootFolder}docs/overview.md`);
  const programs = [...pages.matchAll(/^```ts.*\n([^]*?)^```/gm)].map(([, code], i) =>
    [`app${i}.mts`, code!] as const
  );
  const folder = await project("deno linked", {
    ...Object.fromEntries(programs),
    "deno.json": /^echo '(.*)' > deno\.json$/m.exec(readme)![1]!,
    "user_test.ts": `import { Cluster } from "@ck/cluster";
      for (const thread of [false, true]) {
        Deno.test("counts", { sanitizeOps: !thread, sanitizeResources: !thread }, async () => {
          await using cluster = await Cluster.join({ listen: "127.0.0.1:0", thread });
          await cluster.store<number>("visits").increment("all");
        });
      }`,
  });
  await Deno.remove(`${folder}/package.json`);
  const cache = `${folder}-cache`;
  // The shell shows warnings to the patterns.
  const deno = ["sh", "-c", 'exec "$@" 2>&1', "sh", "env", `DENO_DIR=${cache}`, Deno.execPath()];
  const run = [...deno, "run", "-A"];
  const vendor = [...run, "--no-config", `${clone}/tasks/vendor.ts`, "../cluster"];
  if (!await step("Deno, linked: the copy", vendor, folder, /^Copied .*\n$/)) return;
  await step(
    "Deno, linked: the cron job prints no warning",
    [...run, "first.ts"],
    folder,
    /^(?![^]*Warning)[^]*writes the report/,
  );
  const bytes = bytesIn(`${folder}/../cluster`) + bytesIn(`${cache}/npm`);
  console.log(`The copy and the downloads take ${(bytes / 1e6).toFixed(1)} MB.`);
  await step(
    `Deno, linked: at most ${MAX_INSTALLED_BYTES / 1e6} MB`,
    ["test", `${bytes}`, "-le", `${MAX_INSTALLED_BYTES}`],
    folder,
  );
  await step(
    "Deno, linked: one Hono",
    ["grep", "-oE", '^    "hono@[^"]+', "deno.lock"],
    folder,
    /^ +"hono@5\S+\n$/,
  );
  const cli = [...run, "../cluster/cli/mod.ts", "help"];
  await step("Deno, linked: the command line", cli, folder, /^Usage: ck-cluster/m);
  const check = [...deno, "check", "all.ts", ...programs.map(([name]) => name)];
  await step("Deno, linked: deno check", check, folder);
  await step("Deno, linked: deno test", [...deno, "test", "-A"], folder, /2 passed/);
}

function bytesIn(folder: string): number {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .reduce((sum, { parentPath, name }) => sum + statSync(`${parentPath}/${name}`).size, 0);
}
