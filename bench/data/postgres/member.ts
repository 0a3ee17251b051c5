/** A member on PostgreSQL, or a plain client of it. */
import { setTimeout } from "node:timers/promises";
import pg from "pg";
import { queue } from "../../../cluster/services/messaging.ts";
import { Cluster, postgres } from "../../../mod.ts";
import { serveCalls } from "../../../tests/support/remote.ts";
import { type Done, flatOut, VALUE } from "../load.ts";
import { type Data, loadOf, type Subject } from "../queue/load.ts";
import { graphileWorker, pgBoss } from "./queues.ts";

let cluster: Cluster, pool: pg.Pool, subject: Subject;

const QUEUES = {
  "`queue`"(): Subject {
    const tasks = queue<Data>(cluster, "load");
    return {
      add: (all) => Promise.all(all.map((one) => tasks.add(one))),
      work: (handler, concurrency) => tasks.work(({ data }) => handler(data), { concurrency }),
    };
  },
  "pg-boss": pgBoss,
  "graphile-worker": graphileWorker,
};

export type QueueName = keyof typeof QUEUES;

export const functions = {
  ...loadOf(() => subject),
  async openQueue(name: QueueName, url: string): Promise<void> {
    subject = await QUEUES[name](url);
  },
  async join(connectionString: string, persist: boolean, secret: string = ""): Promise<void> {
    pool = new pg.Pool({ connectionString, max: 13 });
    const coordination = postgres({ pool, persist });
    cluster = await Cluster.join({
      clusterName: `${persist}`,
      listen: "127.0.0.1:0",
      coordination,
      logger: false,
      ...secret && { secret },
    });
  },
  async settled(count: number): Promise<void> {
    const led = () => cluster.partitions.filter(({ leader }) => leader?.self).length;
    for (
      let tries = 0;
      cluster.health.reasons.length > 0 || Math.abs(led() - 64 / count) >= 1;
      await setTimeout(50)
    ) {
      if (++tries > 2_000) throw new Error(`not settled: ${cluster.health.reasons}`);
    }
  },
  version: (): number => cluster.version,
  run(kind: "set" | "get" | "upsert", callers: number, ms: number): Promise<Done> {
    const store = cluster.store("load");
    const upsert =
      "INSERT INTO plain VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = excluded.value";
    return flatOut(
      callers,
      ms,
      {
        set: (key: string) => store.set(key, VALUE),
        get: (key: string) => store.get(key),
        upsert: (key: string) => pool.query(upsert, [key, VALUE]),
      }[kind],
    );
  },
  async fill(count: number): Promise<void> {
    const store = cluster.store("load");
    await Promise.all(Array.from({ length: 2_000 }, async () => {
      while (count > 0) await store.set(`key:${--count}`, VALUE);
    }));
  },
  /** Resolves when every partition has served a read and a write, with the time since the load began. */
  async serves(): Promise<number> {
    const store = cluster.store("load");
    const dead = () => cluster.partitions.some(({ leader }) => !leader?.self);
    for (let tries = 0; dead() && tries < 6_000; tries++) await setTimeout(5);
    const sinceMs = performance.now();
    await Promise.all(Array.from({ length: 1_000 }, async (_, at) => {
      if (await store.get(`key:${at}`) !== VALUE) throw new Error(`key:${at} is lost`);
      await store.set(`key:${at}`, VALUE);
    }));
    return performance.now() - sinceMs;
  },
  /** The sum of the samples whose line matches. */
  async metric(pattern: string): Promise<number> {
    const lines = (await (await cluster.metricsRoutes().request("/metrics")).text()).split("\n");
    return lines.filter((line) => new RegExp(`^clusterkit_${pattern}`).test(line))
      .reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
  },
};
serveCalls(functions);
