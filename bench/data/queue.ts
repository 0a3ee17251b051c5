/** `queue` on three members, beside BullMQ in three processes on one Redis without replicas or persistence. */
import { setTimeout } from "node:timers/promises";
import { freePorts } from "../../tests/_free_ports.ts";
import { installPeers } from "../objects/peers/packages.ts";
import { startRedis } from "../objects/redis.ts";
import type { Bench, Rows } from "./harness.ts";
import type { functions as bullmq } from "./queue/bullmq.ts";
import type { functions as client } from "./queue/client.ts";
import type { loadOf } from "./queue/load.ts";
import type { functions as member } from "./queue/member.ts";
import { type Remote, startRemote } from "../../tests/support/remote.ts";

/** For each process. */
const TASKS = 20_000;
const WAITING = 334_000;
const KEYS = 100_000;
/** A run reaches neither, so it measures their bookkeeping. */
const LIMITS = { concurrency: 5, rate: { limit: 100, windowMs: 60_000 } };
const SLOW_TASKS = 1_000;

type Processes = readonly Remote<ReturnType<typeof loadOf>>[];

/** Callers, tasks in each call, and concurrency of each process. */
type Shape = readonly [callers: number, bulk: number, concurrency: number];
const SHAPES: Readonly<Record<string, Shape>> = {
  "concurrency 10": [10, 1, 10],
  "concurrency 200": [200, 1, 200],
  "concurrency 200, 500 in a call": [2, 500, 200],
};

const each = <T>(all: Processes, call: (one: Processes[number]) => Promise<T>) =>
  Promise.all(all.map(call));

/** Tasks a second, from the first `add` until as many are done. */
async function throughput(
  all: Processes,
  [callers, bulk, concurrency]: Shape,
  quota: number,
  workers: Processes = all,
) {
  const sinceMs = performance.now();
  await each(workers, (one) => one.call("work", concurrency, quota));
  await each(all, (one) => one.call("add", TASKS, callers, bulk));
  const done = async () => (await each(workers, (one) => one.call("done"))).reduce((a, b) => a + b);
  while (await done() < all.length * TASKS) await setTimeout(10);
  const perSecond = 1_000 * all.length * TASKS / (performance.now() - sinceMs);
  await each(workers, (one) => one.call("stop"));
  return perSecond;
}

async function measure(all: Processes): Promise<Record<string, number>> {
  const figures: Record<string, number> = {};
  const shapes = Object.entries(SHAPES);
  for (const [, shape] of shapes) await throughput(all, shape, 0); // warms the code
  for (const [name, shape] of shapes) {
    figures[`tasks a second, ${name}`] = await throughput(all, shape, 0);
  }
  await all[1]!.call("work", 10, 0);
  await all[0]!.call("addSlowly", SLOW_TASKS);
  const waitsMs = (await all[1]!.call("stop")).sort((a, b) => a - b);
  figures["from add to an idle worker, p50, µs"] = 1_000 * waitsMs[waitsMs.length >> 1]!;
  figures["from add to an idle worker, p99, µs"] = 1_000 * waitsMs.at(-SLOW_TASKS / 100)!;
  await each(all, (one) => one.call("add", WAITING, 2, 500));
  for (const [name, shape] of shapes) {
    figures[`with a million waiting, ${name}`] = await throughput(all, shape, TASKS);
  }
  return figures;
}

async function withProcesses<F extends typeof member | typeof client | typeof bullmq>(
  { command }: Bench,
  program: string,
  prepare: (all: readonly Remote<F>[]) => Promise<unknown>,
  run: typeof measure = measure,
): Promise<Record<string, number>> {
  const all = [0, 1, 2].map(() => startRemote<F>(command, new URL(program, import.meta.url)));
  try {
    await prepare(all);
    return await run(all as unknown as Processes);
  } finally {
    await Promise.all(all.map((one) => one.end()));
  }
}

/** One round of both. */
export async function besideBullmq(bench: Bench): Promise<Rows> {
  installPeers();
  const seeds = await freePorts(3);
  const ours = await withProcesses<typeof member>(bench, "./queue/member.ts", async (all) => {
    await Promise.all(all.map((one, i) => one.call("join", { port: seeds[i]!, seeds })));
    await Promise.all(all.map((one) => one.call("settled", all.length)));
  });
  await using redis = await startRedis(false);
  const theirs = await withProcesses<typeof bullmq>(
    bench,
    "./queue/bullmq.ts",
    (all) => Promise.all(all.map((one) => one.call("connect", redis.port))),
  );
  return { ...compared(ours, theirs), ...await clientWorkers(bench) };
}

/** Three processes add tasks, and three others run them. Ours are members and clients. */
export async function clientWorkers(bench: Bench): Promise<Rows> {
  installPeers();
  const addingAt = (producers: Processes) => async (workers: Processes) => {
    const shapes = Object.entries(SHAPES).filter(([, [, bulk]]) => bulk === 1);
    const figures: Record<string, number> = {};
    await throughput(producers, shapes.at(-1)![1], 0, workers); // warms the code
    for (const [name, shape] of shapes) {
      figures[`with client workers, ${name}`] = await throughput(producers, shape, 0, workers);
    }
    return figures;
  };
  const [seeds, secret] = [await freePorts(3), crypto.randomUUID()];
  const dial = (all: readonly Remote<typeof client>[]) =>
    Promise.all(all.map((one, i) => one.call("connect", seeds[i]!, secret)));
  const ours = await withProcesses<typeof member>(bench, "./queue/member.ts", async (all) => {
    await Promise.all(all.map((one, i) => one.call("join", { port: seeds[i]!, seeds, secret })));
    await Promise.all(all.map((one) => one.call("settled", all.length)));
  }, (members) => withProcesses(bench, "./queue/client.ts", dial, addingAt(members)));
  await using redis = await startRedis(false);
  const withBullmq = (run: typeof measure) =>
    withProcesses<typeof bullmq>(
      bench,
      "./queue/bullmq.ts",
      (all) => Promise.all(all.map((one) => one.call("connect", redis.port))),
      run,
    );
  return compared(ours, await withBullmq((producers) => withBullmq(addingAt(producers))));
}

function compared(ours: Rows[string], theirs: Rows[string]): Rows {
  return Object.fromEntries(
    Object.entries(ours).map(([name, figure]) => [
      name,
      { "`queue`": figure, BullMQ: theirs[name]!, ratio: figure / theirs[name]! },
    ]),
  );
}

/** A queue with keys alone and one with limits on them, each on new members. @param waiting For each process. */
export async function limitsPerKey(bench: Bench, waiting: number = WAITING): Promise<Rows> {
  const behindBacklog = async (all: Processes) => {
    const shapes = Object.entries(SHAPES).filter(([, [, bulk]]) => bulk === 1);
    const figures: Record<string, number> = {};
    await each(all, (one) => one.call("add", waiting, 2, 500));
    await throughput(all, shapes.at(-1)![1], TASKS); // warms the code
    for (const [name, shape] of shapes) figures[name] = await throughput(all, shape, TASKS);
    return figures;
  };
  const under = (perKey: typeof LIMITS | null) =>
    withProcesses<typeof member>(bench, "./queue/member.ts", async (all) => {
      const seeds = await freePorts(3);
      await Promise.all(all.map((one, i) => one.call("join", { port: seeds[i]!, seeds })));
      await Promise.all(all.map((one) => one.call("settled", all.length)));
      await Promise.all(all.map((one) => one.call("useKeys", KEYS, perKey)));
    }, behindBacklog);
  const [alone, limited] = [await under(null), await under(LIMITS)];
  return Object.fromEntries(
    Object.entries(limited).map(([name, figure]) => [
      `tasks a second, 100,000 keys and a million waiting, ${name}`,
      { "with limits": figure, "keys alone": alone[name]!, "%": 100 * figure / alone[name]! },
    ]),
  );
}
