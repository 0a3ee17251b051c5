// A transactional outbox: a task commits or rolls back with the application's own rows.
import type { Cluster } from "@ck/cluster";
import { queue } from "@ck/cluster/messaging";
import { elect } from "@ck/cluster/jobs";
import { setTimeout as sleep } from "node:timers/promises";

const BATCH = 500;
const POLL_MS = 100;

/** A pool or a client of the package `pg` fits. */
export interface Database {
  query(sql: string, values: unknown[]): Promise<{ rows: unknown[] }>;
}

type Row = { id: string; queue: string; data: unknown };

// The checks fail the transaction of a task that a queue would refuse.
export const OUTBOX_SCHEMA = `CREATE TABLE IF NOT EXISTS outbox (
  position bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  id uuid NOT NULL UNIQUE DEFAULT gen_random_uuid(),
  queue text NOT NULL CHECK (octet_length(queue) BETWEEN 1 AND 200),
  data json NOT NULL CHECK (octet_length(data::text) <= 65536))`;

/** Adds a task if the transaction commits. Pass the client that began it, not the pool. */
export async function addTask(transaction: Database, name: string, data: unknown): Promise<void> {
  const sql = "INSERT INTO outbox (queue, data) VALUES ($1, $2)";
  await transaction.query(sql, [name, JSON.stringify(data ?? null)]);
}

/** Moves committed rows to their queues. Call it on every member; `elect` restarts it after an error. */
export function relayOutbox(cluster: Cluster, pool: Database): void {
  elect(cluster, "outbox", async ({ signal }) => {
    while (!signal.aborted) {
      // No cursor, because a lower position can commit later.
      const sql = "SELECT id, queue, data FROM outbox ORDER BY position LIMIT $1";
      const rows = (await pool.query(sql, [BATCH])).rows as Row[];
      // A crash before the deletion repeats these adds, with the same ids.
      const adds = await Promise.allSettled(
        rows.map((row) => queue(cluster, row.queue).add(row.data, { id: row.id, signal })),
      );
      const ids = adds.flatMap((add) => add.status === "fulfilled" ? add.value : []);
      if (ids.length > 0) await pool.query("DELETE FROM outbox WHERE id = ANY($1)", [ids]);
      const failure = adds.find((add) => add.status === "rejected");
      if (failure && !signal.aborted) throw failure.reason;
      if (rows.length < BATCH) await sleep(POLL_MS);
    }
  });
}
