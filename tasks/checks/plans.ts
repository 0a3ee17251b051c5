/**
 * The jobs of CI and of the release check. Within a lane, jobs start in the order given here, so
 * those that wait longest come first.
 *
 * @module
 */
import { scenarioNamed, scenarioNames } from "../../sim/cluster/scenario.ts";
import { RELEASES, upgradesOf } from "../../tests/released/releases.ts";
import { NAMED } from "../network/schedules.ts";
import { type RuntimeName, RUNTIMES } from "../runtimes.ts";
import { testTask } from "../test_runners.ts";
import {
  alternatesRuntimes,
  batchesOf,
  canDifferByRuntime,
  isAcceptance,
  isQuick,
  kindOf,
  mayReadMarkdown,
  needsQuietMachine,
  runsThroughClients,
  testFiles,
  THREADED,
  THROUGH_CLIENTS,
} from "../test_tiers.ts";
import { RECIPES } from "../tools/recipes.ts";
import type { Job, Lane } from "./job.ts";

/** Jobs by the name of their part. */
export type Plan = Readonly<Record<string, readonly Job[]>>;

const MINUTE_MS = 60_000;
const TIMEOUTS_MS: Readonly<Record<Lane, number>> = {
  exclusive: 6 * MINUTE_MS,
  realtime: 20 * MINUTE_MS,
  compute: 10 * MINUTE_MS,
  background: 80 * MINUTE_MS, // it may get no processor time until the others have ended
};
/** The main acceptance test of each feature. */
const THREADED_IN_CI =
  /\/(acquire|api|backup|call_order|callbacks|calls|channel|cluster|cluster_metrics|elect|exclusive|full_member|hooks|local_reads|queue|storage|store|user_code)_test/;
const IGNORES_MARKDOWN = /^(etcd:failures|network|released|sim:ci)\b/;
/** These recipes load all cores, or link the repository with its `dist/`. */
const EXCLUSIVE_RECIPES = /haproxy|next|nitro|nuxt|sveltekit|saves|thread-sources/;
const ONLINE = { online: true };
const RELEASE_TIMEOUT_FACTOR = 4;
const RELEASE_CLUSTER_SEEDS = 100;
const RELEASE_BUG_SEEDS = 1_000;
const RELEASE_NETWORK_SEEDS = 10;

function task(lane: Lane, args: string, options: Partial<Job> = {}): Job {
  const ignoresMarkdown = options.test
    ? !options.test.files.some(mayReadMarkdown)
    : IGNORES_MARKDOWN.test(args);
  return {
    name: `deno task ${args}`,
    lane,
    ignoresMarkdown,
    timeoutMs: TIMEOUTS_MS[lane],
    ...options,
  };
}

/** With `each`, every file has its own process and its own recorded time. */
function tests(runtime: RuntimeName, all: readonly string[], { each }: { each: boolean }): Job[] {
  const batches = batchesOf(all);
  return (each ? batches.flat().map((file) => [file]) : batches).map((files) => {
    const shared = kindOf(files[0]!) === "io" ? "realtime" : "compute";
    const lane = files.some(needsQuietMachine) ? "exclusive" : shared;
    return task(lane, testTask(runtime, files), { test: { runtime, files } });
  });
}

/** Every file, in the batches that CI has, so that its results count. */
function allTests(runtime: RuntimeName): Job[] {
  const groups = Map.groupBy(
    testFiles(),
    (file) => runtime === "deno" || `${canDifferByRuntime(file)} ${alternatesRuntimes(file)}`,
  );
  return [...groups.values()].flatMap((files) => tests(runtime, files, { each: false }));
}

/** The same tests with `thread: true` and through clients, in virtual time. */
function threaded(runtime: RuntimeName, files: readonly string[]): Job[] {
  return [
    ...batchesOf(files.filter(isAcceptance)).map((batch) => [THREADED, ...batch]),
    ...batchesOf(files.filter(runsThroughClients)).map((batch) => [THROUGH_CLIENTS, ...batch]),
  ].map((files) => task("compute", testTask(runtime, files), { test: { runtime, files } }));
}

/**
 * The checks of every commit. `quick` holds the files that `deno task test` runs.
 *
 * @param seed Decides which quarter of the alternating batches runs on Bun, and which on Node.
 */
export function ciPlan(seed: number, options: { each: boolean } = { each: false }): Plan {
  const files = testFiles();
  const always = files.filter((file) => canDifferByRuntime(file) && !alternatesRuntimes(file));
  const alternating = batchesOf(files.filter(alternatesRuntimes));
  const share = (runtime: RuntimeName, quarter: number): Job[] =>
    [...alternating.filter((_, i) => (seed + i) % 4 === quarter), always]
      .flatMap((group) => tests(runtime, group, options));
  const last = `--release ${RELEASES.at(-1)!.name} --allow-shallow`;
  // Its commands have a timeout, which idle time alone may not meet.
  const build = task("realtime", `released build ${last}`, ONLINE);
  return {
    failures: [
      task("realtime", "etcd:failures"),
      task("realtime", "network --sample", ONLINE),
    ],
    released: [
      build,
      ...RELEASES.map(({ name }) => task("realtime", `released stored --release ${name}`)),
      ...["directories", "levels"].map((kind) =>
        task("realtime", `released upgrade ${last} --only ${kind}`, { after: build.name })
      ),
      task("background", "released surface", ONLINE),
    ],
    static: [
      task("realtime", "ok --only examples --together", ONLINE),
      ...staticJobs("background"),
    ],
    // Packing rewrites `dist/`.
    packed: [
      task("realtime", "tools:check oldest websockets hono4", {
        ...ONLINE,
        after: "deno task build",
      }),
    ],
    simulation: [task("background", "sim:ci")],
    node: share("node", 0),
    bun: share("bun", 2),
    deno: tests("deno", files.filter((file) => !isQuick(file)), options),
    threaded: threaded("deno", files.filter((file) => THREADED_IN_CI.test(file))),
    quick: tests("deno", files.filter(isQuick), options),
  };
}

/** The checks before a release, which include those of CI. */
export async function releasePlan(seed: number): Promise<Plan> {
  const plan: Plan = {
    released: releasedJobs(),
    // The first install packs for all, which rewrites `dist/`, so the build must not overlap it.
    static: [
      task("realtime", "ok --only examples", ONLINE),
      ...staticJobs("exclusive"),
      task("exclusive", "ok --only go", ONLINE),
    ],
    install: [
      task("exclusive", "install:check", ONLINE),
      task("exclusive", "jsr:check", ONLINE),
      ...Object.keys(RECIPES).map((name) =>
        task(EXCLUSIVE_RECIPES.test(name) ? "exclusive" : "realtime", `tools:check ${name}`, ONLINE)
      ),
    ],
    plain: [task("exclusive", "plain:check", ONLINE)],
    docs: [task("background", "docs", ONLINE)],
    demos: [
      ...["demo", "demo:registry", "demo:raft", "demo:page"].map((name) => `${name} --once`),
      "demo:data --small",
      "demo:cluster",
    ].map((args) => task("exclusive", args)),
    interop: ["interop --seconds 30 --nodes 50", "interop:grpc"].map((args) =>
      task("exclusive", args, ONLINE)
    ),
    failures: [
      "etcd:failures",
      "postgres:failures",
      "bullmq:failures",
      "zones:failures",
      "disks:failures",
      ...RUNTIMES.map((name) => `memory:failures --runtime ${name}`),
      "soak:data",
      "trials:objects --short",
    ]
      .map((args) => task("exclusive", args, ONLINE)),
    security: ["noise", "memory", "exit", "proxy Node", "proxy RaftNode", "proxy Cluster"].map((
      args,
    ) => task("exclusive", `security ${args}`, ONLINE)),
    containers: ["deno", "bun"].map((name) =>
      task("exclusive", `containers:check ${name}`, ONLINE)
    ),
    kubernetes: [task("exclusive", "kubernetes:check", ONLINE)],
    windows: ["tutorial failover dir backup", "test", "quick demo"]
      .map((parts) => task("exclusive", `windows:check ${parts}`, ONLINE)),
    // `--all` and `--random N`, one schedule at a time so that a run can resume.
    network: [
      ...Object.keys(NAMED),
      ...Array.from({ length: RELEASE_NETWORK_SEEDS }, (_, i) => `--random 1 --seed ${seed + i}`),
    ].map((args) => task("exclusive", `network ${args}`, ONLINE)),
    ...Object.fromEntries(RUNTIMES.map((name) => [name, allTests(name)])),
    threaded: RUNTIMES.flatMap((name) => threaded(name, testFiles())),
    ...await simulationParts(seed),
  };
  return Object.fromEntries(
    Object.entries(plan).map(([part, jobs]) => [
      part,
      jobs.map((job) => ({ ...job, timeoutMs: RELEASE_TIMEOUT_FACTOR * job.timeoutMs })),
    ]),
  );
}

function staticJobs(buildLane: Lane): Job[] {
  return [
    task(buildLane, "build"),
    task("background", "ok --only static", ONLINE),
  ];
}

function releasedJobs(): Job[] {
  const last = RELEASES.at(-1)!;
  const build = task("realtime", `released build --release ${last.name}`, ONLINE);
  return [
    ...RUNTIMES.map((name) => task("realtime", `released stored --runtime ${name}`)),
    build,
    ...upgradesOf(last).map((kind) =>
      task("realtime", `released upgrade --release ${last.name} --only ${kind}`, {
        after: build.name,
      })
    ),
    task("background", "released surface", ONLINE),
  ];
}

async function simulationParts(seed: number): Promise<Plan> {
  const simulation = [
    task("background", `sim:ci --full --seed ${seed}`),
    task("background", "sim:agreement"),
  ];
  const planted = [task("background", "sim:agreement --planted")];
  for (const [i, scenario] of (await scenarioNames()).entries()) {
    const simulate = (flags: string): Job =>
      task("background", `sim:cluster --scenario ${scenario} ${flags}`);
    simulation.push(
      simulate(`--from ${seed + i * RELEASE_CLUSTER_SEEDS} --seeds ${RELEASE_CLUSTER_SEEDS}`),
    );
    for (const { name } of (await scenarioNamed(scenario)).bugs ?? []) {
      planted.push(simulate(`--planted --bug ${name} --seeds ${RELEASE_BUG_SEEDS}`));
    }
  }
  return { simulation, planted };
}
