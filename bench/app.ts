/**
 * `deno task bench:app [deno|bun|node] [--copies N] [--users N] [--seconds N] [--warmup SECONDS] [--release NAME]… [--soak MINUTES]`: requests a second of
 * `examples/without-redis` on the built package, with the adapters' defaults and with the manual's recipes, of the same example in
 * each `--release`, and of its Redis version. Each has three copies, and those of a cluster share a secret. Redis is one
 * `redis-server` without replicas or persistence.
 *
 * Visitors log in, make a few requests and go, 300 at a time unless `--users` says otherwise. The limits are so high that no
 * request is refused.
 *
 * The versions take turns in slices of a second. Each warms up for 40 s, and then runs three rounds of 8 s, whose medians are printed.
 * With `--warmup 16 --seconds 4` a run takes about two minutes. A slice ends when all its tasks are done and all its broadcasts have arrived.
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
import { Crowd } from "../tests/support/app/crowd.ts";
import { soak } from "./app/soak.ts";
import { CALLERS, Visitors } from "../tests/support/app/visitors.ts";
import { closedLoop } from "../tests/support/load.ts";
import { installedProjects, releasesNamed } from "./installed.ts";
import { endProgramsAtExit } from "../tests/support/program.ts";
import { startRedis, type TestRedis } from "../tests/support/redis.ts";
import { alternate } from "./slices.ts";
import type { Usage } from "../tests/support/remote.ts";
import { installPeers } from "./redis_packages/packages.ts";
import { head, MIB, row, sum, timed } from "./table.ts";

help(import.meta.url);
await packages();
const ACTION = "measure the example";
/** Longer than leaders keep counts in memory, and too short for servers to close idle connections. */
const SLICE_MS = 1_000;
const NO_LIMITS = { API_LIMIT: "1e9", MESSAGE_LIMIT: "1e9" };
const { values, positionals } = parseOrExit(ACTION, () =>
  parseArgs({
    allowPositionals: true,
    options: {
      copies: { type: "string", default: "3" },
      users: { type: "string", default: "300" },
      seconds: { type: "string", default: "8" },
      warmup: { type: "string", default: "40" },
      release: { type: "string", multiple: true, default: [] },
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
const releases = releasesNamed(ACTION, values.release);
const runtime = await pathOf(name as RuntimeName);
endProgramsAtExit();

/** The running copies of one version. */
interface Version {
  readonly visitors: Visitors;
  readonly crowd: Crowd;
  used(field: keyof Usage): Promise<number>;
}

async function start(
  cleanup: AsyncDisposableStack,
  env: Record<string, string>,
  backend: URL | TestRedis,
): Promise<Version> {
  const [project, redis] = backend instanceof URL ? [backend] : [undefined, backend];
  const settings = {
    ...NO_LIMITS,
    CK_SECRET: crypto.randomUUID(),
    ...env,
    ...redis && { REDIS_URL: `redis://127.0.0.1:${redis.port}` },
  };
  const copies = cleanup.use(await startCopies(runtime, settings, copyCount, project));
  const visitors = cleanup.use(new Visitors(copies.ports));
  await visitors.logIn(1);
  return {
    visitors,
    crowd: new Crowd(users),
    async used(field) {
      const usages = await Promise.all(copies.programs.map((one) => one.call<Usage>("usage")));
      if (redis) usages.push({ cpuMs: redis.cpuMs, rssBytes: 1e6 * redis.residentMb });
      return sum(usages.map((one) => one[field]));
    },
  };
}

async function slice({ visitors, crowd, used }: Version) {
  const beforeMs = await used("cpuMs");
  const { count, perSecond, p50Ms, p99Ms } = await closedLoop(
    CALLERS,
    SLICE_MS,
    (i) => visitors.visit(i, crowd.next()),
  );
  const tookMs = count / perSecond * 1_000 + await timed(() => visitors.delivered());
  const cpuUs = (await used("cpuMs") - beforeMs) / count * 1_000;
  return { perSecond: count / tookMs * 1_000, p50Ms, p99Ms, cpuUs };
}

if (soakMs > 0) {
  await using copies = await startCopies(runtime, NO_LIMITS, copyCount);
  using visitors = new Visitors(copies.ports);
  await visitors.logIn(users);
  if (!await soak(copies, visitors, soakMs)) process.exitCode = 1;
} else {
  installPeers();
  const projects = await installedProjects(releases);
  await using cleanup = new AsyncDisposableStack();
  const versions: Record<string, Version> = {
    "cluster, defaults": await start(cleanup, { ADAPTER_DEFAULTS: "1" }, projects.current),
    "cluster, recipes": await start(cleanup, {}, projects.current),
  };
  for (const [name, project] of projects.releases) {
    versions[`cluster of ${name}`] = await start(cleanup, {}, project);
  }
  versions["Redis"] = await start(cleanup, {}, cleanup.use(await startRedis()));
  await alternate(versions, warmupMs / SLICE_MS, slice); // for the compilers
  const round = async () => {
    const all = await alternate(versions, forMs / SLICE_MS, slice);
    row("round", ...Object.entries(all).flatMap(([title, { perSecond }]) => [title, perSecond]));
    return all;
  };
  const rounds = [await round(), await round(), await round()];
  head(
    "runtime",
    "version",
    "requests a second",
    "share of Redis",
    "median, ms",
    "p99, ms",
    "CPU a request, µs",
    "resident, MiB",
  );
  for (const [title, { used }] of Object.entries(versions)) {
    const figures = rounds.map((all) => {
      const { perSecond, p50Ms, p99Ms, cpuUs } = all[title]!;
      return [perSecond, perSecond / all["Redis"]!.perSecond, p50Ms, p99Ms, cpuUs];
    });
    const medians = figures[0]!.map((_, column) => median(figures.map((one) => one[column]!)));
    row(name, title, ...medians, await used("rssBytes") / MIB);
  }
}
