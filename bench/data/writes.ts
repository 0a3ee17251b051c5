import { freePorts } from "../../tests/_free_ports.ts";
import { type Remote, startRemote } from "../../tests/support/remote.ts";
import { forInstalled } from "../commands.ts";
import { startedTogether } from "../slices.ts";
import { type Bench, ratesByCallers, type Rows } from "./harness.ts";
import type { Done } from "./load.ts";
import type { functions as model } from "./model.ts";
import { startRedisClients } from "./redis.ts";
import type { functions as writer } from "./writer.ts";

/** Three processes that write. */
type Side = readonly Remote<{ write(callers: number, ms: number): Promise<Done> }>[];

const OURS = "`set`";

/**
 * Three members that call themselves, beside earlier releases and three clients of Redis with two
 * replicas. In memory, also beside three partitions and a model of the messages.
 */
export async function writes(bench: Bench, onDisk: boolean): Promise<Rows> {
  await using cleanup = new AsyncDisposableStack();
  const { current, releases } = await bench.projects();
  const join = (project: URL, partitions: number) =>
    startMembers(bench, cleanup, project, partitions, onDisk);
  const starts: Record<string, Promise<Side>> = { [OURS]: join(current, 64) };
  if (!onDisk) starts["`set`, three partitions"] = join(current, 3);
  for (const [name, project] of releases) starts[`\`set\` of ${name}`] = join(project, 64);
  if (!onDisk) starts["model"] = startModel(bench, cleanup);
  starts["Redis: `SET`, `WAIT 2`"] = startRedisClients(bench, onDisk)
    .then((redis) => cleanup.use(redis).clients);
  const sides = await startedTogether(starts);

  const all = await ratesByCallers(bench, sides, (one, ...load) => one.call("write", ...load));
  const rows: Rows = {};
  for (const [load, rates] of Object.entries(all)) {
    for (const [name, rate] of Object.entries(rates)) {
      rows[`${load}, ${name}`] = {
        "a second": rate,
        [`${OURS} as a share of it, %`]: 100 * rates[OURS]! / rate,
      };
    }
  }
  return rows;
}

/** Starts three members that have a secret, each in a process that runs a project's build. */
export async function startMembers(
  { command }: Pick<Bench, "command">,
  cleanup: AsyncDisposableStack,
  project: URL,
  partitions: number,
  onDisk: boolean,
): Promise<Remote<typeof writer>[]> {
  const dir = onDisk ? await Deno.makeTempDir() : undefined;
  if (dir !== undefined) cleanup.defer(() => Deno.remove(dir, { recursive: true }));
  const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const program = new URL("bench/data/writer.ts", project);
  const installed = forInstalled(command);
  const all = seeds.map(() => cleanup.use(startRemote<typeof writer>(installed, program)));
  await Promise.all(
    all.map((one, i) => one.call("join", seeds[i]!, seeds, partitions, dir && `${dir}/${i}`)),
  );
  return all;
}

async function startModel({ command }: Bench, cleanup: AsyncDisposableStack): Promise<Side> {
  const ports = await freePorts(3);
  const program = new URL("./model.ts", import.meta.url);
  const all = ports.map(() => cleanup.use(startRemote<typeof model>(command, program)));
  await Promise.all(all.map((one, i) => one.call("listen", i, ports[i]!)));
  await Promise.all(all.map((one) => one.call("connect", ports)));
  return all;
}
