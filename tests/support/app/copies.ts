/**
 * Processes of `examples/without-redis`.
 *
 * @module
 */
import { freePorts } from "../../_free_ports.ts";
import { eventually, Program } from "../program.ts";

/** Running copies. Disposing kills them. */
export interface Copies extends AsyncDisposable {
  readonly programs: readonly Program[];
  readonly ports: readonly number[];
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
  program: string = "tests/support/app/copy.ts",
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
  const programs = ports.map((port, at) =>
    Program.of(
      new URL(program, project ?? new URL("../../../", import.meta.url)),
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
