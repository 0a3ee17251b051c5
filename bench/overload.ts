/**
 * `deno task bench:overload TRIAL [deno|bun|node]… [--redis|--thread] [--mounted] [--rounds N]`: three
 * copies of an application that together can serve 600 requests a second, under open-loop load.
 *
 * - `crash`: 200 requests a second, and one copy is killed. With `--redis`, the server also pauses
 *   for 3 s, like a failover.
 * - `spike`: 1,800 a second for 20 s, then 180.
 * - `guarded`: the same spike, with 503 while `cluster.isOverloaded`.
 * - `block`: no requests. All copies block for `--block-ms` (300) in every turn, and one is killed.
 *
 * The killed copy is the controller, unless `--kill follower` is given. `--postgres URL` coordinates
 * through an empty database. `--logs` prints the copies' output. Each round takes about a minute, and
 * prints one line of JSON. Service is normal once 90 % of the requests are served within 2 s.
 *
 * @module
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { RUNTIMES } from "../tasks/runtimes.ts";
import { help, usage } from "../tasks/usage.ts";
import { freePorts } from "../tests/_free_ports.ts";
import { endProgramsAtExit, eventually, Program } from "../tests/support/program.ts";
import { startRedis } from "../tests/support/redis.ts";
import { type Remote, startRemote } from "../tests/support/remote.ts";
import { commands } from "./commands.ts";
import { Balancer, type Tally } from "./overload/balancer.ts";
import type { functions, Losses } from "./overload/copy.ts";

const TRIALS = ["crash", "spike", "guarded", "block"];
const SPIKE = { perSecond: 1_800, durationMs: 20_000 };
const PERIOD_MS = 2_000;
/** The observation ends after this many normal periods, or after the maximum. */
const NORMAL_PERIODS = 4, MAX_PERIODS = 30;

type Copy = Remote<typeof functions>;

help(import.meta.url);
const { values: flags, positionals: [trial = "", ...runtimes] } = parseArgs({
  args: Deno.args,
  allowPositionals: true,
  options: {
    redis: { type: "boolean", default: false },
    thread: { type: "boolean", default: false },
    mounted: { type: "boolean", default: false },
    logs: { type: "boolean", default: false },
    postgres: { type: "string" },
    kill: { type: "string", default: "controller" },
    rounds: { type: "string", default: "1" },
    "block-ms": { type: "string", default: "300" },
  },
});
if (!TRIALS.includes(trial) || (flags.redis && trial !== "crash" && trial !== "spike")) {
  usage(
    `Cannot measure as the trial must be one of ${
      TRIALS.join(", ")
    }, and for Redis one of the first two: current value is ${trial}`,
  );
}
endProgramsAtExit();
for (let round = 0; round < Number(flags.rounds); round++) {
  for (const runtime of runtimes.length > 0 ? runtimes : RUNTIMES) {
    console.log(JSON.stringify({ trial, runtime, ...await measure(runtime) }));
  }
}

async function measure(runtime: string): Promise<object> {
  await using cleanup = new AsyncDisposableStack();
  const command = await commands.get(runtime)!();
  const ports = await freePorts(3);
  const copies: Copy[] = ports.map(() =>
    cleanup.use(startRemote(command, new URL("./overload/copy.ts", import.meta.url)))
  );
  if (flags.logs) {
    cleanup.defer(() => copies.forEach(({ output }, i) => console.log(`copy ${i}\n${output}`)));
  }
  const redis = flags.redis ? cleanup.use(await connect(copies, ports)) : undefined;
  if (redis === undefined) await join(copies, ports);
  const isController = await Promise.all(copies.map((copy) => !redis && copy.call("isController")));
  const victim = Math.max(0, isController.indexOf(flags.kill === "controller"));
  const survivors = copies.filter((_, i) => i !== victim);
  if (trial === "block") return await blockAll(copies, victim);

  const balancer = cleanup.use(new Balancer(ports));
  const perSecond = trial === "crash" ? 200 : 180;
  await balancer.send(perSecond / 2, 3_000);
  await balancer.send(perSecond, 3_000);
  let spike: Tally | undefined;
  if (trial === "crash") {
    copies[victim]!.signal("SIGKILL");
    balancer.remove(ports[victim]!);
    redis?.signal("SIGSTOP");
    setTimeout(() => redis?.signal("SIGCONT"), 3_000);
  } else spike = await balancer.send(SPIKE.perSecond, SPIKE.durationMs);
  const normalAfterS = await recovery(balancer, perSecond);
  return {
    ...(spike && { servedPerSecond: Math.round(spike.served / SPIKE.durationMs * 1_000) }),
    normalAfterS,
    ...(!redis && { lost: await lossesOf(trial === "crash" ? survivors : copies) }),
  };
}

async function connect(copies: readonly Copy[], ports: readonly number[]): Promise<Program> {
  const server = await startRedis();
  const options = { isMounted: flags.mounted, refusesOverload: false };
  await Promise.all(
    copies.map((copy, i) => copy.call("connect", { ...options, port: ports[i]! }, server.port)),
  );
  return server;
}

async function join(copies: readonly Copy[], ports: readonly number[]): Promise<void> {
  const seeds = (flags.mounted ? ports : await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  await Promise.all(copies.map((copy, i) =>
    copy.call(
      "join",
      { port: ports[i]!, isMounted: flags.mounted, refusesOverload: trial === "guarded" },
      { listen: seeds[i]!, seeds, thread: flags.thread },
      flags.postgres ?? null,
    )
  ));
  for (const copy of copies) await eventually("the cluster settles", () => copy.call("isSettled"));
  await Promise.all(copies.map((copy) => copy.call("hold")));
}

/** The seconds after which service stayed normal, or `null`. */
async function recovery(balancer: Balancer, perSecond: number): Promise<number | null> {
  const periods: Tally[] = [];
  while (periods.length < MAX_PERIODS) {
    periods.push(await balancer.send(perSecond, PERIOD_MS));
    // The responses of the last period may still arrive.
    const complete = periods.slice(0, -1);
    const abnormal = complete.findLastIndex(({ sent, served }) => served < 0.9 * sent) + 1;
    if (complete.length - abnormal >= NORMAL_PERIODS) return abnormal * PERIOD_MS / 1_000;
  }
  return null;
}

async function blockAll(copies: readonly Copy[], victim: number): Promise<object> {
  await Promise.all(copies.map((copy) => copy.call("writeEverywhere")));
  await sleep(3_000);
  for (const copy of copies) {
    await eventually("the lease is the usual one", async () => !await copy.call("hasLongerLease"));
  }
  await Promise.all(copies.map((copy) => copy.call("keepBlocking", Number(flags["block-ms"]))));
  await sleep(20_000);
  const lostBefore = await lossesOf(copies);
  const survivors = copies.filter((_, i) => i !== victim);
  const killedMs = performance.now();
  copies[victim]!.signal("SIGKILL");
  const failoverS = await Promise.all(survivors.map((copy) => copy.call("writeEverywhere")))
    .then(() => Math.round((performance.now() - killedMs) / 100) / 10, () => null);
  await sleep(5_000);
  return { lostBefore, failoverS, lost: await lossesOf(survivors) };
}

async function lossesOf(copies: readonly Copy[]): Promise<Losses> {
  const all = await Promise.all(copies.map((copy) => copy.call("losses")));
  const sum = (kind: keyof Losses) => all.reduce((total, one) => total + one[kind], 0);
  return { leases: sum("leases"), locks: sum("locks"), jobRuns: sum("jobRuns") };
}
