/**
 * Processes of `examples/without-redis`.
 *
 * @module
 */
import { basename } from "node:path";
import { freePorts } from "../../_free_ports.ts";
import { eventually, Program } from "../program.ts";

const COPY = "tests/support/app/copy.ts";

/** Running copies. Disposing kills them. */
export interface Copies extends AsyncDisposable {
  readonly programs: readonly Program[];
  readonly ports: readonly number[];
}

/** Fills Deno's cache for a copy. With a cold one, Deno can deadlock in Express's `require()`. */
export async function cacheCopy(runtime: string, copy: URL, backend: string): Promise<void> {
  if (!basename(runtime).startsWith("deno")) return;
  const server = new URL(`../../../examples/without-redis/with-${backend}.ts`, copy);
  const { code, output } = await new Program([runtime, "cache", copy, server]).ended;
  if (code !== 0) throw new Error(`Cannot start a copy as 'deno cache' failed:\n${output}`);
}

/**
 * Resolves when all serve and, in a cluster, each leads its share. `REDIS_URL` selects the Redis version,
 * and `CLUSTER_ENDPOINTS` the one on clients.
 *
 * @param project A folder with the example and an installed package, to run instead of the sources.
 * @param program Another server than the example, relative to the project.
 */
export async function startCopies(
  runtime: string,
  settings: Readonly<Record<string, string>>,
  count: number = 3,
  project?: URL,
  program: string = COPY,
): Promise<Copies> {
  const free = await freePorts(2 * count);
  const [ports, addrs] = [
    free.slice(0, count),
    free.slice(count).map((port) => `127.0.0.1:${port}`),
  ];
  const BACKEND = "REDIS_URL" in settings
    ? "redis"
    : "CLUSTER_ENDPOINTS" in settings
    ? "client"
    : "cluster";
  const shared = { BACKEND, NODE_ENV: "production", SESSION_SECRET: crypto.randomUUID() };
  const module = new URL(program, project ?? new URL("../../../", import.meta.url));
  if (program === COPY) await cacheCopy(runtime, module, BACKEND);
  const programs = ports.map((port, at) =>
    Program.of(
      module,
      {
        runtime,
        isInstalled: project !== undefined,
        env: {
          ...shared,
          PORT: `${port}`,
          CK_LISTEN: addrs[at],
          CK_SEEDS: addrs.join(),
          ...settings,
        },
      },
    )
  );
  const end = async () => void await Promise.all(programs.map((program) => program.end()));
  try {
    await Promise.all(programs.map((program) => program.call("usage")));
    for (const addr of BACKEND === "cluster" ? addrs : []) {
      await eventually("each copy leads its share", async () => {
        const metrics = await (await fetch(`http://${addr}/metrics`)).text();
        const shares = [...metrics.matchAll(/^clusterkit_partitions_leader.* (\d+)$/gm)];
        return shares.filter(([, led]) => Math.abs(Number(led) - 64 / count) < 1).length === count;
      });
    }
  } catch (error) {
    await end();
    throw error;
  }
  return { programs, ports, [Symbol.asyncDispose]: end };
}
