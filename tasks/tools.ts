/**
 * `deno task tools:check [NAME…]`: installs the packed package next to the real tools that web teams use, and runs the manual's recipes with
 * them. The names are `package`, `typescript`, `tests`, `bundles`, `logs`, `old-node`, `signals`, `tutorial`, `pm2`, `next`,
 * `thread-next`, `thread-programs`, `thread-bundles`, `thread-sources`, `sandboxes`, `next-bullmq`, `old-bullmq`,
 * `nitro`, `sveltekit`, `nuxt`, `adapters`, `keyv`, `fastify`, `nest-bullmq`, `bull-board`,
 * `haproxy` (a rolling restart, which needs Debian's `haproxy`),
 * `bullmq-parity` and `bullmq-copy` (which need `redis-server`),
 * `nest-throttler`, `better-auth`, `flexible`, `saves`, `deno-compile`, `oldest`, `websockets`, `hono4`,
 * `old-runtimes`, `reinstall`, `manual-examples`, `manual-deno`, `manual-bun` and `manual-node`; the default is all.
 * It downloads over 1,000 packages and takes minutes, so CI runs only `oldest`, `websockets` and `hono4`.
 *
 * @module
 */
import { packed } from "./packed.ts";
import { packages, runtime } from "./runtimes.ts";
import { Project } from "./tools/project.ts";
import { RECIPES } from "./tools/recipes.ts";
import { help, usage } from "./usage.ts";

help(import.meta.url);

const names = Deno.args.length > 0 ? Deno.args : Object.keys(RECIPES);
const unknown = names.find((name) => !Object.hasOwn(RECIPES, name));
if (unknown !== undefined) usage(`There is no check ${unknown}: see --help`);

await packages();
const node = await runtime("node");
const tempDir = await Deno.makeTempDir({ prefix: "tools-" });
let failed = 0;
try {
  const tarball = await packed();
  for (const name of names) {
    const [check, ...tools] = RECIPES[name]!;
    const sinceMs = performance.now();
    try {
      await using project = new Project({ folder: `${tempDir}/${name}`, node, tarball });
      await project.install(tools);
      await check(project);
      console.log(`ok     ${name} (${Math.round((performance.now() - sinceMs) / 1_000)} s)`);
    } catch (error) {
      failed++;
      console.log(`FAILED ${name}:`, error);
    }
  }
} finally {
  await Deno.remove(tempDir, { recursive: true });
}
console.log(`tools: ${names.length - failed} passed, ${failed} failed`);
Deno.exit(failed > 0 ? 1 : 0);
