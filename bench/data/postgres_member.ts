/** A member on PostgreSQL, or a plain client of it. */
import process from "node:process";
import pg from "pg";
import { postgres } from "../../mod.ts";
import { serveCalls } from "../../tests/support/remote.ts";
import { cluster, member } from "../../tests/support/store_member.ts";
import { type Done, flatOut, VALUE } from "./load.ts";

let pool: pg.Pool;

export const functions = {
  async join(connectionString: string, secret: string = ""): Promise<void> {
    pool = new pg.Pool({ connectionString, max: 13 });
    const coordination = postgres({ pool, persist: true });
    const options = { name: `member-${process.pid}`, clusterName: "bench", coordination };
    await member.join({ port: 0, seeds: [], options, ...secret && { secret } });
  },
  settled: member.settled,
  version: (): number => cluster.version,
  run(kind: "set" | "upsert", callers: number, ms: number): Promise<Done> {
    const store = cluster.store("load");
    const upsert =
      "INSERT INTO plain VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = excluded.value";
    return flatOut(
      callers,
      ms,
      {
        set: (key: string) => store.set(key, VALUE),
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
  /** The sum of the samples whose line matches. */
  async metric(pattern: string): Promise<number> {
    const lines = (await (await cluster.metricsRoutes().request("/metrics")).text()).split("\n");
    return lines.filter((line) => new RegExp(`^clusterkit_${pattern}`).test(line))
      .reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
  },
};
serveCalls(functions);
