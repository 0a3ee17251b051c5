// A shop that writes a receipt in the background for each order that commits.
import { Cluster, listen, postgres } from "@ck/cluster";
import { queue } from "@ck/cluster/messaging";
import { env } from "node:process";
import pg from "pg";
import { addTask, OUTBOX_SCHEMA, relayOutbox } from "./outbox.ts";

const CHECK_VIOLATION = "23514";
const connectionString = env.DATABASE_URL!;
const pool = new pg.Pool({ connectionString, allowExitOnIdle: true });
pool.on("error", console.error).on("connect", (client) => client.on("error", () => {}));
await pool.query(`SELECT pg_advisory_xact_lock(hashtext('shop schema')); ${OUTBOX_SCHEMA};
  CREATE TABLE IF NOT EXISTS orders (id uuid PRIMARY KEY, quantity integer CHECK (quantity > 0));
  CREATE TABLE IF NOT EXISTS receipts (task uuid PRIMARY KEY, order_id uuid NOT NULL)`);

const cluster = await Cluster.join({
  clusterName: "shop",
  coordination: postgres({ connectionString, persist: true }),
});
relayOutbox(cluster, pool);

// A task runs at least once, so its id is the idempotency key.
queue<string>(cluster, "receipts").work(async ({ id, data }) => {
  await pool.query("INSERT INTO receipts VALUES ($1, $2) ON CONFLICT DO NOTHING", [id, data]);
}, { concurrency: 4 });

async function placeOrder(request: Request): Promise<Response> {
  const quantity = new URL(request.url).searchParams.get("quantity") ?? "";
  if (request.method !== "POST" || !/^\d{1,6}$/.test(quantity)) {
    return new Response("Usage: POST /?quantity=N\n", { status: 400 });
  }
  const [id, client] = [crypto.randomUUID(), await pool.connect()];
  try {
    await client.query("BEGIN");
    await addTask(client, "receipts", id);
    await client.query("INSERT INTO orders VALUES ($1, $2)", [id, quantity]);
    await client.query("COMMIT");
    return new Response(`${id}\n`, { status: 201 });
  } catch (error) {
    await client.query("ROLLBACK");
    if ((error as { code?: string }).code !== CHECK_VIOLATION) throw error;
    return new Response("The order was rolled back\n", { status: 422 });
  } finally {
    client.release();
  }
}

const { addr } = await listen({ fetch: placeOrder, port: Number(env.PORT ?? 8000) });
console.log(`Accepting orders at http://${addr}`);
