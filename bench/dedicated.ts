/**
 * `deno task bench:dedicated [deno|bun|node]…`: one client of three dedicated members, beside ioredis on one `redis-server`
 * without replicas or persistence. The route is that of `bench:requests`, with the default limiter and 300 visitors.
 * `large` reads one value of 100 kB again and again. `distinct` reads 200 of them in turn, so that each must be decoded.
 *
 * Both sides stay running and take turns in slices of 400 ms. Each figure is the median of three rounds, after three that
 * warm up. A runtime takes about a minute.
 *
 * @module
 */
import { median } from "../kit/pure/median.ts";
import { runtime as pathOf, type RuntimeName } from "../tasks/runtimes.ts";
import { help, usage } from "../tasks/usage.ts";
import { Connection } from "../tests/support/app/connection.ts";
import { startCopies } from "../tests/support/app/copies.ts";
import { Crowd } from "../tests/support/app/crowd.ts";
import { closedLoop, type Timing } from "../tests/support/load.ts";
import { endProgramsAtExit } from "../tests/support/program.ts";
import { startRedis } from "../tests/support/redis.ts";
import { installedProjects } from "./installed.ts";
import { alternate } from "./slices.ts";
import { head, row } from "./table.ts";

const RUNTIMES = ["deno", "bun", "node"];
const SLICE_MS = 400;
const TURNS = 2;
/** Each kind of work, with its number of callers. */
const WORK = [
  ["get", 50],
  ["get", 1],
  ["large", 4],
  ["distinct", 4],
  ["set", 50],
  ["route", 60],
] as const;

help(import.meta.url);
if (!Deno.args.every((name) => RUNTIMES.includes(name))) {
  usage(
    `Cannot measure a client as a runtime must be deno, bun or node: current value is ${Deno.args}`,
  );
}
const { current } = await installedProjects([]);
endProgramsAtExit();
for (const name of Deno.args.length > 0 ? Deno.args : RUNTIMES) await measure(name as RuntimeName);

async function measure(name: RuntimeName): Promise<void> {
  const runtime = await pathOf(name);
  await using cleanup = new AsyncDisposableStack();
  const shared = { CK_SECRET: crypto.randomUUID(), LIMITER: "{}" };
  const start = async (count: number, env: Record<string, string>) =>
    cleanup.use(
      await startCopies(runtime, { ...shared, ...env }, count, current, "bench/requests/copy.ts"),
    );

  async function startSide(env: Record<string, string>) {
    const { programs: [program], ports: [port] } = await start(1, env);
    await program!.call("fill");
    await program!.call("fillDistinct");
    const connections: Connection[] = [];
    const crowd = new Crowd(300);
    return async (work: string, callers: number): Promise<Timing> => {
      if (work !== "route") return await program!.call<Timing>("load", work, callers, SLICE_MS);
      while (connections.length < callers) connections.push(cleanup.use(new Connection(port!)));
      return await closedLoop(callers, SLICE_MS, async (caller) => {
        const { status } = await connections[caller]!.send(`/${crowd.next().id}`, "");
        if (status !== 200 && status !== 429) {
          throw new Error(`A request failed with status ${status}`);
        }
      });
    };
  }

  const { programs: [member] } = await start(3, {});
  const { port } = cleanup.use(await startRedis());
  const sides = {
    client: await startSide({ CLUSTER_ENDPOINTS: await member!.call<string>("address") }),
    redis: await startSide({ REDIS_URL: `redis://127.0.0.1:${port}` }),
  };
  head(`${name}: calls a second`, "callers", "client", "Redis", "client / Redis");
  for (const [work, callers] of WORK) {
    const round = (turns = TURNS) =>
      alternate(sides, turns, async (run) => ({ ...await run(work, callers) }));
    await round(3 * TURNS);
    const rounds = [await round(), await round(), await round()];
    row(
      work,
      callers,
      median(rounds.map(({ client }) => client.perSecond)),
      median(rounds.map(({ redis }) => redis.perSecond)),
      median(rounds.map(({ client, redis }) => client.perSecond / redis.perSecond)).toFixed(2),
    );
  }
}
