/**
 * `deno task bench:sets [deno|bun|node]… [--release NAME] [--caller member|thread|client] [--only list|clearNone|clearThree]`: `list` and `clear` of one
 * user's three keys among 30,000, beside `SMEMBERS` and `DEL` through ioredis on one `redis-server` without replicas or persistence.
 *
 * Three members with a secret run the built package, and one process has 32 callers. All sides stay running and take turns in slices of 400 ms.
 * Each figure is the median of three rounds, after two that warm up. With one release, a runtime takes under a minute.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { median } from "../kit/pure/median.ts";
import { runtime as pathOf, type RuntimeName } from "../tasks/runtimes.ts";
import { help, parseOrExit, usage } from "../tasks/usage.ts";
import { startCopies } from "../tests/support/app/copies.ts";
import { endProgramsAtExit, type Program } from "../tests/support/program.ts";
import { installedProjects, releasesNamed } from "./installed.ts";
import { startRedis } from "./objects/redis.ts";
import { head, row } from "./objects/table.ts";
import { alternate } from "./slices.ts";

const ACTION = "measure sets";
const RUNTIMES = ["deno", "bun", "node"];
const SLICE_MS = 400;
const TURNS = 2;
const WORK = {
  list: "`list` of three keys",
  clearNone: "`clear` of no keys",
  clearThree: "`clear` of three keys",
};

help(import.meta.url);
const { values: { release, caller, only }, positionals } = parseOrExit(ACTION, () =>
  parseArgs({
    allowPositionals: true,
    options: {
      release: { type: "string", multiple: true, default: [] },
      caller: { type: "string", default: "member" },
      only: { type: "string" },
    },
  }));
if (!positionals.every((name) => RUNTIMES.includes(name))) {
  usage(`Cannot ${ACTION} as a runtime must be deno, bun or node: current value is ${positionals}`);
}
if (!["member", "thread", "client"].includes(caller)) {
  usage(
    `Cannot ${ACTION} as 'caller' must be member, thread or client: current value is ${caller}`,
  );
}
if (only !== undefined && !Object.hasOwn(WORK, only)) {
  usage(
    `Cannot ${ACTION} as 'only' must be list, clearNone or clearThree: current value is ${only}`,
  );
}
const { current, releases } = await installedProjects(releasesNamed(ACTION, release));
endProgramsAtExit();
for (const name of positionals.length > 0 ? positionals : RUNTIMES) {
  await measure(name as RuntimeName);
}

async function measure(name: RuntimeName): Promise<void> {
  const runtime = await pathOf(name);
  await using cleanup = new AsyncDisposableStack();
  const start = async (project: URL, count: number, env: Record<string, string>) =>
    cleanup.use(await startCopies(runtime, env, count, project, "bench/sets/copy.ts")).programs[0]!;
  const startCluster = async (project: URL) => {
    const env = { CK_SECRET: crypto.randomUUID() };
    const member = await start(project, 3, { ...env, THREAD: `${caller === "thread"}` });
    if (caller !== "client") return member;
    return await start(project, 1, {
      ...env,
      CLUSTER_ENDPOINTS: await member.call<string>("address"),
    });
  };

  const sides: Record<string, Program> = { current: await startCluster(current) };
  for (const [title, project] of releases) sides[title] = await startCluster(project);
  const { port } = cleanup.use(await startRedis(false));
  sides.Redis = await start(current, 1, { REDIS_URL: `redis://127.0.0.1:${port}` });
  for (const side of Object.values(sides)) await side.call("fill");

  const titles = Object.keys(sides);
  head(`${name}, ${caller}: calls a second`, ...titles, "current / Redis");
  for (const [work, title] of Object.entries(WORK)) {
    if (only !== undefined && work !== only) continue;
    const round = (turns = TURNS) =>
      alternate(sides, turns, (side) => side.call<{ perSecond: number }>(work, SLICE_MS));
    await round(2 * TURNS);
    const rounds = [await round(), await round(), await round()];
    row(
      title,
      ...titles.map((side) => median(rounds.map((one) => one[side]!.perSecond))),
      median(rounds.map((one) => one.current!.perSecond / one.Redis!.perSecond)).toFixed(2),
    );
  }
}
