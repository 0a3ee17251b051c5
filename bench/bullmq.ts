/**
 * `deno task bench:bullmq [speed|postgres|million] [deno|bun|node]… [--rounds N] [--release NAME]…`: BullMQ on three members of the built package.
 *
 * - `speed`: the jobs that one worker completes and removes in a second, in a member that does not lead
 *   them and in a client, beside one Redis without replicas. The sides take turns, after a warm-up.
 *   For each `--release`, it also prints a member's rate as a share of that release's.
 * - `postgres`: the same with persistence in PostgreSQL, beside BullMQ's own backend for it.
 * - `million`: the time of operations with a thousand and a million waiting jobs, and the members'
 *   longest turns of the event loop during the adds, a failover, `clean` and `obliterate`.
 *   A turn's processor time leaves out the time for which other processes had the cores.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { placementOf } from "../cluster/services/bullmq/core/records.ts";
import { startPostgres } from "../cluster/coordination/postgres/_harness.ts";
import { median } from "../kit/pure/median.ts";
import { RUNTIMES } from "../tasks/runtimes.ts";
import { help, usage } from "../tasks/usage.ts";
import { freePorts } from "../tests/_free_ports.ts";
import { endProgramsAtExit, eventually } from "../tests/support/program.ts";
import { startRedis } from "../tests/support/redis.ts";
import { type Remote, startRemote } from "../tests/support/remote.ts";
import type { functions } from "./bullmq/process.ts";
import { commands, forInstalled } from "./commands.ts";
import { installedProjects, releasesNamed } from "./installed.ts";
import { alternate, startedTogether } from "./slices.ts";

type Process = Remote<typeof functions>;
type Start = (project?: URL) => Process;

const PARTS = ["speed", "postgres", "million"];
/** The jobs of a slice in memory, by concurrency. With PostgreSQL it has a fifth. */
const SLICE_JOBS = new Map([[1, 1_000], [10, 3_000], [200, 6_000]]);
const MILLION = 1_000_000;

help(import.meta.url);
const { values: { rounds, release }, positionals: [part = "speed", ...runtimes] } = parseArgs({
  args: Deno.args,
  allowPositionals: true,
  options: {
    rounds: { type: "string", default: "3" },
    release: { type: "string", multiple: true, default: [] },
  },
});
if (!PARTS.includes(part)) {
  usage(`Cannot measure as the part must be one of ${PARTS.join(", ")}: current value is ${part}`);
}
if (part !== "speed" && release.length > 0) {
  usage(`Cannot measure as 'release' needs the part speed: current value is ${part}`);
}
const { current, releases } = await installedProjects(releasesNamed("measure", release));
endProgramsAtExit();
for (const runtime of runtimes.length > 0 ? runtimes : RUNTIMES) {
  await using cleanup = new AsyncDisposableStack();
  const command = forInstalled(await commands.get(runtime)!());
  const start: Start = (project = current) =>
    cleanup.use(startRemote(command, new URL("bench/bullmq/process.ts", project)));
  const report = (figures: object) => console.log(JSON.stringify({ part, runtime, ...figures }));
  if (part === "million") await measureMillion(start, report);
  else await measureSpeed(start, cleanup, report);
}

async function startCluster(start: Start, database: string | null) {
  const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const members = seeds.map(() => start());
  const key = placementOf("");
  await Promise.all(members.map((member, i) => member.call("join", seeds[i]!, seeds, database)));
  const client = start();
  await client.call("useClient", seeds);
  await client.call("count", "jobs");
  for (const member of members) {
    await eventually("it settles", () => member.call("isSettled", key, 3));
  }
  const leads = await Promise.all(members.map((member) => member.call("isLeader", key)));
  const followers = members.filter((_, i) => !leads[i]);
  return { client, leader: members[leads.indexOf(true)]!, followers };
}

async function measureSpeed(
  start: Start,
  cleanup: AsyncDisposableStack,
  report: (figures: object) => void,
): Promise<void> {
  const peer = start();
  let database: string | null = null;
  if (part === "postgres") {
    const server = await startPostgres({ fsync: true });
    cleanup.defer(() => server.close());
    await peer.call("usePostgres", database = server.url);
  } else {
    await peer.call("useRedis", cleanup.use(await startRedis()).port);
  }
  const { ours, ...earlier } = await startedTogether({
    ours: startCluster(start, database),
    ...Object.fromEntries(
      releases.entries().map(([name, project]) => [name, startCluster(() => start(project), null)]),
    ),
  });
  const { client, followers } = ours!;
  const sides: Record<string, Process> = { member: followers[0]!, client, peer };
  for (const [name, { followers }] of Object.entries(earlier)) sides[name] = followers[0]!;
  const round = (concurrency: number) =>
    alternate(sides, 2, async (side) => {
      const count = SLICE_JOBS.get(concurrency)! / (database === null ? 1 : 5);
      await side.call("add", "jobs", count, true);
      return { rate: 1_000 * count / await side.call("work", "jobs", count, concurrency) };
    });
  for (const concurrency of SLICE_JOBS.keys()) await round(concurrency);
  for (const concurrency of SLICE_JOBS.keys()) {
    const all: Awaited<ReturnType<typeof round>>[] = [];
    while (all.length < Number(rounds)) all.push(await round(concurrency));
    const figuresOf = (side: string, base = "peer") => [
      Math.round(median(all.map((one) => one[side]!.rate))),
      Number(median(all.map((one) => one[side]!.rate / one[base]!.rate)).toFixed(2)),
    ];
    report({
      concurrency,
      member: figuresOf("member"),
      client: figuresOf("client"),
      peer: figuresOf("peer")[0],
      ...Object.fromEntries(
        releases.keys().map((name) => [`of ${name}`, figuresOf("member", name)[1]]),
      ),
    });
  }
}

async function measureMillion(start: Start, report: (figures: object) => void): Promise<void> {
  const { client, leader, followers } = await startCluster(start, null);
  await client.call("add", "few", 1_000, true);
  await Promise.all(followers.map((member) => member.call("watchTurns")));
  const phase = async (name: string, act: () => Promise<unknown>) => {
    const startMs = performance.now();
    await act();
    const ms = Math.round(performance.now() - startMs);
    const turns = await Promise.all(followers.map((member) => member.call("longestTurn")));
    const longest = (key: "wallMs" | "cpuMs") =>
      Math.round(Math.max(...turns.map((one) => one[key])));
    report({
      phase: name,
      ms,
      longestTurnMs: longest("wallMs"),
      longestTurnCpuMs: longest("cpuMs"),
    });
  };
  await phase("add", async () => {
    for (let i = 0; i < 10; i++) await client.call("add", "many", MILLION / 10, true);
  });
  const operate = () =>
    alternate({ few: "few", many: "many" }, 6, async (name) => ({
      ms: await client.call("operate", name, 200),
    }));
  await operate();
  const { few, many } = await operate();
  report({ thousandMs: few.ms.toFixed(2), millionMs: many.ms.toFixed(2) });

  await phase("failover", async () => {
    leader.signal("SIGKILL");
    if (await client.call("count", "many") !== MILLION) throw new Error("Jobs were lost");
  });
  await phase("clean half", () => client.call("clean", "many", MILLION / 2));
  await phase("obliterate", () => client.call("obliterate", "many"));
}
