/** `queue` on three members, beside BullMQ on one Redis without replicas or persistence. */
import { setTimeout } from "node:timers/promises";
import { freePorts } from "../../tests/_free_ports.ts";
import { startRedis } from "../../tests/support/redis.ts";
import { type Remote, startRemote } from "../../tests/support/remote.ts";
import { installPeers } from "../redis_packages/packages.ts";
import type { Bench, Rows } from "./harness.ts";
import type { functions } from "./queue_process.ts";

/** For each producer. */
const TASKS = 20_000;
/** The callers of each producer, and the concurrency of each worker. */
const CONCURRENCIES = [10, 200];

type Process = Remote<typeof functions>;
type Connect = (process: Process, index: number) => Promise<unknown>;

/** Three processes add tasks, and three others run them. Ours are members and clients. */
export async function clientWorkers(bench: Bench): Promise<Rows> {
  installPeers();
  const [seeds, secret] = [await freePorts(3), crypto.randomUUID()];
  const ours = await measure(
    bench,
    (one, i) => one.call("join", seeds[i]!, seeds, secret),
    (one, i) => one.call("connect", seeds[i]!, secret),
  );
  await using redis = await startRedis();
  const useBullmq: Connect = (one) => one.call("useBullmq", redis.connection);
  const theirs = await measure(bench, useBullmq, useBullmq);
  return Object.fromEntries(CONCURRENCIES.map((concurrency, i) => [
    `tasks a second, concurrency ${concurrency}`,
    { "`queue`": ours[i]!, BullMQ: theirs[i]!, ratio: ours[i]! / theirs[i]! },
  ]));
}

/** @returns The rate at each concurrency. */
async function measure({ command }: Bench, producer: Connect, worker: Connect): Promise<number[]> {
  await using cleanup = new AsyncDisposableStack();
  const program = new URL("./queue_process.ts", import.meta.url);
  const start = async (connect: Connect) => {
    const all = [0, 1, 2].map(() => cleanup.use(startRemote<typeof functions>(command, program)));
    await Promise.all(all.map(connect));
    return all;
  };
  const [producers, workers] = [await start(producer), await start(worker)];
  await throughput(producers, workers, CONCURRENCIES.at(-1)!); // warms the code
  const rates = [];
  for (const count of CONCURRENCIES) rates.push(await throughput(producers, workers, count));
  return rates;
}

/** Tasks a second, from the first `add` until all are done. */
async function throughput(producers: Process[], workers: Process[], concurrency: number) {
  const sinceMs = performance.now();
  await Promise.all(workers.map((one) => one.call("work", concurrency)));
  await Promise.all(producers.map((one) => one.call("add", TASKS, concurrency)));
  const done = async () =>
    (await Promise.all(workers.map((one) => one.call("done")))).reduce((a, b) => a + b);
  while (await done() < producers.length * TASKS) await setTimeout(10);
  const perSecond = 1_000 * producers.length * TASKS / (performance.now() - sinceMs);
  await Promise.all(workers.map((one) => one.call("stop")));
  return perSecond;
}
