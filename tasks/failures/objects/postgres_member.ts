/** A member with the accounts of the PostgreSQL recipe, which can stop itself just before a query. */
import process from "node:process";
import pg from "pg";
import { accounts, SCHEMA } from "../../../examples/objects/postgres.ts";
import { Cluster, raft } from "../../../mod.ts";
import type { Settings } from "./fleet.ts";
import { eventually } from "../../../tests/support/program.ts";
import { serveCalls } from "../../../tests/support/remote.ts";

const { name, listen, seeds, databaseUrl }: Settings = JSON.parse(process.env.SETTINGS!);
const pool = new pg.Pool({ connectionString: databaseUrl });
const cluster = await Cluster.join({ name, listen, seeds, coordination: raft({ leaseMs: 1_000 }) });
let woke: ((changedRows: number) => void) | undefined;
const account = accounts(cluster, {
  async query(sql, values) {
    const report = sql.startsWith("UPDATE") ? woke : undefined;
    if (report !== undefined) {
      woke = undefined;
      process.kill(process.pid, "SIGSTOP");
    }
    const result = await pool.query(sql, values);
    report?.(result.rowCount!);
    return result;
  },
}).get("it's mine");

serveCalls({
  settled: () =>
    eventually(
      "all lead, and PostgreSQL answers",
      () =>
        cluster.partitions.filter(({ leader }) => leader?.self).length >= 21 &&
        cluster.health.status === "healthy" && pool.query(SCHEMA),
    ),
  owner: () => cluster.leader("it's mine")?.name,
  add: (amount: number) => account.add(amount),
  addAfterPause: (amount: number) =>
    new Promise((resolve) => {
      woke = resolve;
      account.add(amount).catch(() => {});
    }),
});
