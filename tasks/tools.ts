/**
 * `deno task tools:check [NAME…]`: installs the packed package next to the real tools that web teams use, and runs the manual's recipes with
 * them. The names are `package`, `typescript`, `tests`, `bundles`, `logs`, `old-node`, `signals`, `tutorial`, `pm2`, `next`,
 * `thread-next`, `thread-programs`, `thread-bundles`, `thread-sources`, `sandboxes`, `next-bullmq`, `old-bullmq`,
 * `nitro`, `sveltekit`, `nuxt`, `adapters`, `keyv`, `fastify`, `nest-bullmq`, `bull-board`,
 * `bullmq-parity` and `bullmq-copy` (which need `redis-server`),
 * `nest-throttler`, `better-auth` and `flexible`; the default is all.
 * It downloads over 1,000 packages and takes minutes, so CI does not run it.
 *
 * @module
 */
import { packages, rootFolder, run, runtime } from "./runtimes.ts";
import { adapters, fastify, keyvSuite } from "./tools/adapters.ts";
import { bullBoard, nestBullmq, nextBullmq, oldBullmq, sandboxes } from "./tools/bullmq.ts";
import { bullmqCopy, bullmqParity } from "./tools/bullmq_redis.ts";
import {
  bundles,
  logs,
  oldNode,
  packageShape,
  signals,
  tests,
  typescript,
} from "./tools/libraries.ts";
import { betterAuth, flexible, nestThrottler } from "./tools/limiters.ts";
import { Project } from "./tools/project.ts";
import { next, nitro, pm2, tutorial } from "./tools/servers.ts";
import { threadBundles, threadPrograms, threadSources } from "./tools/thread.ts";
import { nuxt, sveltekit } from "./tools/vite.ts";
import { help, usage } from "./usage.ts";

help(import.meta.url);

const NEXT = [
  "next@16",
  "react@19",
  "react-dom@19",
  "typescript@5",
  "@types/node@24",
  "@types/react@19",
];

const TYPES = ["typescript@5", "@types/node@24"];
const NEST = [
  "@nestjs/common@12",
  "@nestjs/core@12",
  "@nestjs/platform-express@12",
  "reflect-metadata@0.2",
  "rxjs@7",
  ...TYPES,
];

/** Each check has a project of its own, so that no tool's dependency hides a missing one. */
const CHECKS: Readonly<
  Record<string, readonly [(project: Project) => Promise<void>, ...string[]]>
> = {
  package: [packageShape, "publint@0.3", "@arethetypeswrong/cli@0.18"],
  typescript: [typescript, "typescript@5.7", "@types/node@22"],
  tests: [tests, "jest@30", "vitest@5"],
  bundles: [bundles, "esbuild@0.28"],
  logs: [logs, "pino@10", "typescript@5", "@types/node@24"],
  "old-node": [
    oldNode,
    `node20@npm:node-${Deno.build.os}-${Deno.build.arch === "x86_64" ? "x64" : "arm64"}@20`,
  ],
  signals: [signals, "signal-exit@4", "signal-exit-3@npm:signal-exit@3"],
  tutorial: [tutorial],
  pm2: [pm2, "pm2@7"],
  next: [next, ...NEXT],
  "thread-next": [(project) => next(project, true), ...NEXT],
  "thread-programs": [threadPrograms],
  "thread-bundles": [threadBundles, "esbuild@0.28"],
  "thread-sources": [threadSources],
  sandboxes: [sandboxes, "bullmq@6"],
  "next-bullmq": [nextBullmq, ...NEXT, "bullmq@6"],
  "old-bullmq": [oldBullmq, "bullmq@5"],
  nitro: [nitro, "nitropack@2"],
  sveltekit: [
    sveltekit,
    "@sveltejs/kit@3",
    "@sveltejs/adapter-node@6",
    "@sveltejs/vite-plugin-svelte",
    "svelte@5",
    "vite@8",
  ],
  nuxt: [nuxt, "nuxt@4"],
  adapters: [
    adapters,
    "typescript@5",
    "@types/node@24",
    "keyv@6",
    "keyv5@npm:keyv@5",
    "unstorage@1",
    "express@5",
    "@types/express@5",
    "express-session@1",
    "@types/express-session@1",
    "express-rate-limit@8",
    "hono-rate-limiter@0.5",
  ],
  keyv: [keyvSuite, "--ignore-scripts", "@keyv/test-suite@2", "keyv@5", "vitest@4"],
  fastify: [
    fastify,
    "typescript@5",
    "@types/node@24",
    "fastify@5",
    "@fastify/cookie@11",
    "@fastify/session@11",
    "express-session@1",
  ],
  "nest-bullmq": [nestBullmq, ...NEST, "@nestjs/bullmq@12", "bullmq@6"],
  "bull-board": [bullBoard, "@bull-board/api@9", "@bull-board/express@9", "bullmq@6", "express@5"],
  "bullmq-parity": [bullmqParity, "bullmq@6", "ioredis"],
  "bullmq-copy": [bullmqCopy, "bullmq@6", "ioredis"],
  "nest-throttler": [nestThrottler, ...NEST, "@nestjs/throttler@6"],
  "better-auth": [betterAuth, ...TYPES, "better-auth@1"],
  flexible: [flexible, ...TYPES],
};

const names = Deno.args.length > 0 ? Deno.args : Object.keys(CHECKS);
const unknown = names.find((name) => !Object.hasOwn(CHECKS, name));
if (unknown !== undefined) usage(`There is no check ${unknown}: see --help`);

await packages();
const node = await runtime("node");
const tempDir = await Deno.makeTempDir({ prefix: "tools-" });
let failed = 0;
try {
  await run("npm", ["pack", "--silent", `--pack-destination=${tempDir}`], rootFolder);
  const tarball = `${tempDir}/${[...Deno.readDirSync(tempDir)][0]!.name}`;
  for (const name of names) {
    const [check, ...tools] = CHECKS[name]!;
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
