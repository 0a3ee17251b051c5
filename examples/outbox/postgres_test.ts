// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { createClient } from "../../cluster/client/mod.ts";
import { needsPostgres, startPostgres } from "../../cluster/coordination/postgres/_harness.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { eventually, Program } from "../../tests/support/program.ts";

const BLOCKED = "FROM pg_stat_activity WHERE wait_event = 'advisory'";

describe("the outbox example", needsPostgres(), () => {
  it("runs every committed task and no other, under kills", { timeout: 300_000 }, async () => {
    await using server = await startPostgres();
    const [pool, ports, secret] = [
      await server.pool({ max: 1, idleTimeoutMillis: 0 }),
      await freePorts(4),
      crypto.randomUUID(),
    ];
    const column = async (text) => (await pool.query({ text, rowMode: "array" })).rows.flat();
    const [shops, accepted] = [[], []];
    const killAll = () => Promise.all(shops.map((shop) => shop.end()));
    await using _shops = { [Symbol.asyncDispose]: killAll };
    function start(at) {
      const env = {
        DATABASE_URL: server.url,
        CK_SECRET: secret,
        CK_LISTEN: `127.0.0.1:${ports[2 + at]}`,
        PORT: `${ports[at]}`,
      };
      shops[at] = Program.of(new URL("shop.ts", import.meta.url), { env });
      return shops[at].writes("out", "Accepting orders");
    }
    async function order(at, quantity) {
      const response = await fetch(`http://127.0.0.1:${ports[at]}/?quantity=${quantity}`, {
        method: "POST",
      });
      const id = (await response.text()).trim();
      if (response.ok) accepted.push(id);
      return response.status;
    }
    const blocked = (sql) =>
      eventually(
        `${sql} blocks`,
        async () =>
          (await column(`SELECT query ${BLOCKED}`)).some((query) => query.startsWith(sql)),
      );

    // The only process dies in a transaction, in a handler, and between an add and its deletion.
    await start(0);
    await pool.query(`SELECT pg_advisory_lock(1);
      CREATE FUNCTION block() RETURNS trigger LANGUAGE plpgsql
        AS 'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN NULL; END';
      CREATE TRIGGER block AFTER INSERT ON receipts EXECUTE FUNCTION block();
      CREATE TRIGGER block AFTER INSERT ON orders FOR EACH ROW WHEN (NEW.quantity = 7)
        EXECUTE FUNCTION block()`);
    assertEquals([await order(0, 1), await order(0, 0)], [201, 422]);
    await blocked("INSERT INTO receipts");
    await eventually(
      "only the queue has the task",
      async () => (await column("TABLE outbox")).length === 0,
    );
    await pool.query("CREATE TRIGGER block AFTER DELETE ON outbox EXECUTE FUNCTION block()");
    await order(0, 1);
    await blocked("DELETE FROM outbox");
    await eventually(
      "its task runs",
      async () => (await column(`SELECT 1 ${BLOCKED}`)).length >= 3,
    );
    await order(0, 1);
    const unfinished = order(0, 7).catch(() => "killed");
    await blocked("INSERT INTO orders");
    await killAll();
    assertEquals(await unfinished, "killed");
    await eventually(
      "its statements are rolled back",
      async () => (await column(`SELECT pg_terminate_backend(pid) ${BLOCKED}`)).length === 0,
    );
    await pool.query("SELECT pg_advisory_unlock(1)");

    // One of two dies under load.
    await Promise.all([start(0), start(1)]);
    const orders = Array.from({ length: 120 }, (_, i) => order(i % 2, i % 3).catch(() => {}));
    await orders[40];
    await shops[0].end();
    await Promise.all(orders);

    await using client = await createClient({
      endpoints: [`127.0.0.1:${ports[3]}`],
      secret,
      timeoutMs: 60_000,
      logger: false,
    });
    await eventually(
      "the outbox and the queue are empty",
      async () =>
        (await column("TABLE outbox")).length === 0 &&
        Object.values(await client.queue("receipts").stats()).every((count) => count === 0),
    );
    const committed = await column("SELECT id FROM orders ORDER BY 1");
    assert(accepted.length >= 43 && accepted.every((id) => committed.includes(id)));
    assertEquals(await column("SELECT order_id FROM receipts ORDER BY 1"), committed);
  });
});
