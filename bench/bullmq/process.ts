/**
 * A process of `bench:bullmq`: a member, a program that uses BullMQ, or both. It uses only the
 * public interface, so it also runs on the release that `--release` names.
 *
 * @module
 */
import {
  type BackendFactory,
  createPostgresBackend,
  Queue,
  setDefaultBackendFactory,
  Worker,
} from "bullmq";
import process from "node:process";
import { Cluster, postgres } from "@ck/cluster";
import { bullmqBackend } from "@ck/cluster/adapters/bullmq";
import { createClient } from "@ck/cluster/client";
import { serveCalls } from "../../tests/support/remote.ts";

const SECRET = "a secret of the benchmark";
const BULK_JOBS = 1_000;
const PROBE_MS = 2;

let cluster: Cluster;
let connection: object = {};
let longestTurn = { wallMs: 0, cpuMs: 0 };
const queues = new Map<string, Queue>();

function queueOf(name: string): Queue {
  if (!queues.has(name)) queues.set(name, new Queue(name, { connection }));
  return queues.get(name)!;
}

async function timed(act: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await act();
  return performance.now() - startMs;
}

/** Of the whole process, if the runtime does not tell threads apart. */
function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage?.() ?? process.cpuUsage();
  return (user + system) / 1_000;
}

/** The functions that the parent calls. */
export const functions = {
  async join(listen: string, seeds: string[], connectionString: string | null): Promise<void> {
    const options = { listen, secret: SECRET, maxDataBytes: 2 ** 31 };
    cluster = await Cluster.join(
      connectionString === null ? { ...options, seeds } : {
        ...options,
        clusterName: "bench",
        coordination: postgres({ connectionString, persist: true }),
      },
    );
    setDefaultBackendFactory(bullmqBackend(cluster));
  },
  isSettled: (key: string, count: number): boolean =>
    cluster.members.length === count && cluster.health.status === "healthy" &&
    cluster.health.ready && cluster.replicas(key).length === count,
  isLeader: (key: string): boolean => cluster.leader(key)?.name === cluster.self.name,
  async useClient(endpoints: string[]): Promise<void> {
    const client = await createClient({ endpoints, secret: SECRET });
    setDefaultBackendFactory(bullmqBackend(client));
  },
  useRedis(port: number): void {
    connection = { host: "127.0.0.1", port };
  },
  usePostgres(connectionString: string): void {
    connection = { connectionString, migrate: true };
    setDefaultBackendFactory(createPostgresBackend as unknown as BackendFactory);
  },
  async add(name: string, count: number, removeOnComplete: boolean): Promise<void> {
    for (let from = 0; from < count; from += BULK_JOBS) {
      await queueOf(name).addBulk(
        Array.from({ length: Math.min(BULK_JOBS, count - from) }, (_, i) => ({
          name: "mail",
          data: { to: `user-${from + i}@example.com` },
          opts: { removeOnComplete },
        })),
      );
    }
  },
  /** Resolves to the ms from the first job's start to the last one's completion. */
  async work(name: string, count: number, concurrency: number): Promise<number> {
    let startMs: number | undefined;
    const run = () => Promise.resolve(void (startMs ??= performance.now()));
    const worker = new Worker(name, run, { connection, concurrency });
    await new Promise((resolve, reject) => {
      worker.on("completed", () => --count === 0 && resolve(0)).on("error", reject);
    });
    const ms = performance.now() - startMs!;
    await worker.close();
    return ms;
  },
  /** Resolves to the ms of each round of an add, a read, a count and a removal. */
  async operate(name: string, rounds: number): Promise<number> {
    const queue = queueOf(name);
    return await timed(async () => {
      for (let i = 0; i < rounds; i++) {
        const job = await queue.add("mail", {}, { lifo: i % 2 === 0 });
        await Promise.all([queue.getJobs("waiting", 0, 9), queue.getJobCounts()]);
        await job.remove();
      }
    }) / rounds;
  },
  count: (name: string): Promise<number> => queueOf(name).count(),
  clean: (name: string, limit: number): Promise<number> =>
    timed(() => queueOf(name).clean(0, limit, "wait")),
  obliterate: (name: string): Promise<number> => timed(() => queueOf(name).obliterate()),
  watchTurns(): void {
    let lastMs = performance.now(), lastCpuMs = threadCpuMs();
    setInterval(() => {
      const nowMs = performance.now(), cpuMs = threadCpuMs();
      longestTurn.wallMs = Math.max(longestTurn.wallMs, nowMs - lastMs - PROBE_MS);
      longestTurn.cpuMs = Math.max(longestTurn.cpuMs, cpuMs - lastCpuMs);
      [lastMs, lastCpuMs] = [nowMs, cpuMs];
    }, PROBE_MS);
  },
  /** Since the last call. */
  longestTurn(): typeof longestTurn {
    const turn = longestTurn;
    longestTurn = { wallMs: 0, cpuMs: 0 };
    return turn;
  },
};

serveCalls(functions);
