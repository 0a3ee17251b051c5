import { freePorts } from "../../tests/_free_ports.ts";
import { type Remote, startRemote } from "../../tests/support/remote.ts";
import { forInstalled } from "../commands.ts";
import { startedTogether } from "../slices.ts";
import { type Bench, ratesByCallers, type Rows } from "./harness.ts";
import type { Done } from "./load.ts";
import { startRedisClients } from "./redis.ts";
import type { functions as writer } from "./writer.ts";

/** Three processes that write. */
type Side = readonly Remote<{ write(callers: number, ms: number): Promise<Done> }>[];

const OURS = "`set`";
const PARTITIONS = 64;

/**
 * Three members that call themselves, beside earlier releases and three clients of Redis with two
 * replicas.
 */
export async function writes(bench: Bench, onDisk: boolean): Promise<Rows> {
  await using cleanup = new AsyncDisposableStack();
  const { current, releases } = await bench.projects();
  const join = (project: URL) => startMembers(bench, cleanup, project, onDisk);
  const starts: Record<string, Promise<Side>> = { [OURS]: join(current) };
  for (const [name, project] of releases) starts[`\`set\` of ${name}`] = join(project);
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
  onDisk: boolean,
): Promise<Remote<typeof writer>[]> {
  const dir = onDisk ? await Deno.makeTempDir() : undefined;
  if (dir !== undefined) cleanup.defer(() => Deno.remove(dir, { recursive: true }));
  const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const program = new URL("bench/data/writer.ts", project);
  const installed = forInstalled(command);
  const all = seeds.map(() => cleanup.use(startRemote<typeof writer>(installed, program)));
  await Promise.all(
    all.map((one, i) => one.call("join", seeds[i]!, seeds, PARTITIONS, dir && `${dir}/${i}`)),
  );
  return all;
}
