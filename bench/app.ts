/**
 * `deno task bench:app [deno|bun|node] [--copies N] [--users N] [--seconds N] [--warmup SECONDS] [--soak MINUTES]`: requests a second of `examples/without-redis` and of
 * its Redis version, with three copies each, and with leader-confirmed and exact rate limits.
 * It prints the median of three rounds of 8 s after a warm-up of 40 s, with 1,000 users. Redis is one `redis-server`
 * without replicas or persistence. A round ends when all its tasks are done and all its broadcasts have arrived.
 *
 * `--soak` runs the cluster version under a steady load instead, prints each copy's heap after GC and its RSS, and fails if they grow by
 * 5 % and 10 % from the middle third to the last. Give it at least 5 minutes, since entries accumulate for the first one.
 *
 * @module
 */
import process from "node:process";
import { parseArgs } from "node:util";
import { median } from "../kit/pure/median.ts";
import { packages, runtime as pathOf, type RuntimeName } from "../tasks/runtimes.ts";
import { help, integerFlag, parseOrExit, usage } from "../tasks/usage.ts";
import { startCopies } from "../tests/support/app/copies.ts";
import { soak } from "./app/soak.ts";
import { CALLERS, Visitors } from "../tests/support/app/visitors.ts";
import { closedLoop } from "./objects/load.ts";
import { installPeers } from "./objects/peers/packages.ts";
import { endProgramsAtExit } from "../tests/support/program.ts";
import { type Redis, startRedis } from "./objects/redis.ts";
import { head, MIB, row, sum, timed } from "./objects/table.ts";
import type { Usage } from "../tests/support/remote.ts";

help(import.meta.url);
await packages();
const ACTION = "measure the example";
const NO_LIMITS = { API_LIMIT: "1e9", MESSAGE_LIMIT: "1e9" };
const { values, positionals } = parseOrExit(ACTION, () =>
  parseArgs({
    allowPositionals: true,
    options: {
      copies: { type: "string", default: "3" },
      users: { type: "string", default: "1000" },
      seconds: { type: "string", default: "8" },
      warmup: { type: "string", default: "40" },
      soak: { type: "string" },
    },
  }));
const [name = "deno", ...rest] = positionals;
if (!["deno", "bun", "node"].includes(name) || rest.length > 0) {
  usage(
    `Cannot ${ACTION} as the runtime must be deno, bun or node: current value is ${positionals}`,
  );
}
const copyCount = integerFlag(ACTION, "copies", values.copies, 1);
const users = integerFlag(ACTION, "users", values.users, 1);
const forMs = integerFlag(ACTION, "seconds", values.seconds, 1) * 1_000;
const warmupMs = integerFlag(ACTION, "warmup", values.warmup, 1) * 1_000;
const soakMs = values.soak === undefined ? 0 : integerFlag(ACTION, "soak", values.soak, 1) * 60_000;
const runtime = await pathOf(name as RuntimeName);
endProgramsAtExit();

/** Prints one version's row, and returns its requests a second. */
async function measure(title: string, env: Record<string, string>, redis?: Redis): Promise<number> {
  const settings = {
    ...NO_LIMITS,
    ...env,
    ...redis && { REDIS_URL: `redis://127.0.0.1:${redis.port}` },
  };
  await using copies = await startCopies(runtime, settings, copyCount);
  using visitors = new Visitors(copies.ports);
  await visitors.logIn(users);
  const used = async (field: keyof Usage) => {
    const usages = await Promise.all(copies.programs.map((one) => one.call<Usage>("usage")));
    return sum(usages.map((one) => one[field])) + (redis?.usage()[field] ?? 0);
  };
  async function round(forMs: number) {
    const cpuMs = await used("cpuMs");
    const { count, p50Ms, p99Ms } = await closedLoop(CALLERS, forMs, (i) => visitors.request(i));
    const tookMs = forMs + await timed(() => visitors.delivered());
    return [count / tookMs * 1_000, p50Ms, p99Ms, (await used("cpuMs") - cpuMs) / count * 1_000];
  }
  await round(warmupMs); // for the compilers
  const rounds = [await round(forMs), await round(forMs), await round(forMs)];
  const medians = rounds[0]!.map((_, column) => median(rounds.map((one) => one[column]!)));
  row(name, title, ...medians, await used("rssBytes") / MIB);
  return medians[0]!;
}

if (soakMs > 0) {
  await using copies = await startCopies(runtime, NO_LIMITS, copyCount);
  using visitors = new Visitors(copies.ports);
  await visitors.logIn(users);
  if (!await soak(copies, visitors, soakMs)) process.exitCode = 1;
} else {
  installPeers();
  await using redis = await startRedis(false);
  head(
    "runtime",
    "version",
    "requests a second",
    "median, ms",
    "p99, ms",
    "CPU a request, µs",
    "resident, MiB",
  );
  const ours = [
    await measure("cluster, leader-confirmed limits", {}),
    await measure("cluster, exact limits", { EXACT_LIMITS: "1" }),
  ];
  const theirs = await measure("Redis", {}, redis);
  const [fast, exact] = ours.map((rate) => (rate / theirs).toFixed(2));
  console.log(
    `\nThe cluster version serves ${fast} times the requests of the Redis version, and ${exact} with exact limits.`,
  );
}
