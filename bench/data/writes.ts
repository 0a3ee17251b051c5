import { freePorts } from "../../tests/_free_ports.ts";
import { type Remote, startRemote } from "../../tests/support/remote.ts";
import { alternate } from "../slices.ts";
import { type Bench, type Rows, SLICE_MS, together, turnsOf, WARM_MS } from "./bench.ts";
import type { Done } from "./load.ts";
import type { functions as model } from "./model.ts";
import { startRedis } from "./redis.ts";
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
  const sides: Record<string, Side> = { [OURS]: await join(current, 64) };
  if (!onDisk) sides["`set`, three partitions"] = await join(current, 3);
  for (const [name, project] of releases) sides[`\`set\` of ${name}`] = await join(project, 64);
  if (!onDisk) sides["model"] = await startModel(bench, cleanup);
  sides["Redis: `SET`, `WAIT 2`"] = cleanup.use(await startRedis(bench, onDisk)).clients;

  const rates = (processes: number, callers: number, turns: number) =>
    alternate(
      sides,
      turns,
      (side) =>
        together(side.slice(0, processes).map((one) => one.call("write", callers, SLICE_MS))),
    );
  await rates(3, bench.callers, WARM_MS / SLICE_MS);
  const rows: Rows = {};
  for (const [processes, callers] of [[3, bench.callers], [3, 8], [1, 1]] as const) {
    const means = await rates(processes, callers, turnsOf(bench));
    for (const [name, mean] of Object.entries(means)) {
      rows[`callers: ${processes * callers}, ${name}`] = {
        "a second": mean["a second"]!,
        [`${OURS} as a share of it, %`]: 100 * means[OURS]!["a second"]! / mean["a second"]!,
      };
    }
  }
  return rows;
}

async function startMembers(
  { command }: Bench,
  cleanup: AsyncDisposableStack,
  project: URL,
  partitions: number,
  onDisk: boolean,
): Promise<Side> {
  const dir = onDisk ? await Deno.makeTempDir() : undefined;
  if (dir !== undefined) cleanup.defer(() => Deno.remove(dir, { recursive: true }));
  const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const program = new URL("bench/data/writer.ts", project);
  const installed = command.filter((word) => word !== "--conditions=source");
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
