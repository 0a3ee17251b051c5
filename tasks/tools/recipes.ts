/**
 * The recipes of `tools:check`, each with the packages that it installs.
 *
 * @module
 */
import process from "node:process";
import { runtimePackages } from "../runtime_packages.ts";
import { adapters, fastify, keyvSuite } from "./adapters.ts";
import { bullBoard, nextBullmq, oldBullmq, sandboxes } from "./bullmq.ts";
import { bullmqCopy, bullmqParity } from "./bullmq_redis.ts";
import { haproxy } from "./haproxy.ts";
import { hono4, OLDEST_HONO } from "./hono4.ts";
import { bundles, logs, oldNode, packageShape, signals, tests, typescript } from "./libraries.ts";
import { betterAuth, flexible } from "./limiters.ts";
import { manualExamples, manualPrograms } from "./manual.ts";
import { nestBullmq, nestThrottler } from "./nest.ts";
import { OLD_DENO_PACKAGE, oldest, OLDEST_PACKAGES, oldRuntimes, websockets } from "./platforms.ts";
import type { Project } from "./project.ts";
import { next, nitro, pm2, tutorial } from "./servers.ts";
import { denoCompile, threadBundles, threadPrograms, threadSources } from "./thread.ts";
import { nuxt, saves, sveltekit } from "./vite.ts";
import { reinstall } from "./reinstall.ts";

const NEXT = [
  "next@16",
  "react@19",
  "react-dom@19",
  "typescript@7",
  "@types/node@26",
  "@types/react@19",
];

const OLDEST = ["pg@8", ...OLDEST_PACKAGES.map(({ specifier }) => specifier)];
const TYPES = ["typescript@7", "@types/node@26"];
const NEST = [
  "@nestjs/common@12",
  "@nestjs/core@12",
  "@nestjs/platform-express@12",
  "@nestjs/platform-socket.io@12",
  "@nestjs/websockets@12",
  "reflect-metadata@0.2",
  "rxjs@7",
  ...TYPES,
];

/** Each check has a project of its own, so that no tool's dependency hides a missing one. */
export const RECIPES: Readonly<
  Record<string, readonly [(project: Project) => Promise<void>, ...string[]]>
> = {
  package: [packageShape, "publint@0.3", "@arethetypeswrong/cli@0.18"],
  typescript: [typescript, "typescript@5.8", "@types/node@22"],
  tests: [tests, "jest@30", "vitest@5"],
  bundles: [bundles, "esbuild@0.28"],
  logs: [logs, "pino@10", "typescript@7", "@types/node@26"],
  "old-node": [
    oldNode,
    `node20@npm:${runtimePackages("node", process)[0]?.name}@20`,
  ],
  signals: [signals, "signal-exit@4", "signal-exit-3@npm:signal-exit@3"],
  tutorial: [tutorial],
  haproxy: [haproxy],
  pm2: [pm2, "pm2@7"],
  next: [next, ...NEXT],
  "thread-next": [(project) => next(project, true), ...NEXT],
  "thread-programs": [threadPrograms],
  "deno-compile": [denoCompile],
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
    "typescript@7",
    "@types/node@26",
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
    "typescript@7",
    "@types/node@26",
    "fastify@5",
    "@fastify/cookie@11",
    "@fastify/session@11",
    "express-session@1",
  ],
  "nest-bullmq": [nestBullmq, ...NEST, "@nestjs/bullmq@12", "bullmq@6"],
  "bull-board": [bullBoard, "@bull-board/api@9", "@bull-board/express@9", "bullmq@6", "express@5"],
  "bullmq-parity": [bullmqParity, "bullmq@6", "ioredis"],
  "bullmq-copy": [bullmqCopy, "bullmq@6", "ioredis"],
  "nest-throttler": [nestThrottler, ...NEST, "@nestjs/throttler@6", "socket.io-client@4"],
  "better-auth": [betterAuth, ...TYPES, "better-auth@1"],
  flexible: [flexible, ...TYPES],
  saves: [
    saves,
    "vite@8",
    "bullmq@6",
    "express-rate-limit@8",
    "express-session@1",
    "keyv@6",
    "rate-limiter-flexible@11",
    "socket.io@4",
    "unstorage@1",
  ],
  oldest: [oldest, ...OLDEST],
  "old-runtimes": [oldRuntimes, ...OLDEST, OLD_DENO_PACKAGE],
  reinstall: [reinstall, "bullmq@6"],
  hono4: [hono4, OLDEST_HONO, ...TYPES],
  websockets: [websockets, "@hono/node-server@2", "ws@8"],
  "manual-examples": [manualExamples],
  "manual-deno": [(project) => manualPrograms(project, "deno"), "hono4@npm:hono@4"],
  "manual-bun": [(project) => manualPrograms(project, "bun")],
  "manual-node": [(project) => manualPrograms(project, "node")],
};
