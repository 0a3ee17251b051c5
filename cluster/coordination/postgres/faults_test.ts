// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { after, describe } from "node:test";
import { systemClock } from "../../../kit/clock.ts";
import { postgres } from "../../../mod.ts";
import { Program, thisRuntime } from "../../../tests/support/program.ts";
import { eventually, sideBySide } from "../etcd/client/_harness.ts";
import { Members } from "../external/_harness.ts";
import { Relay } from "../external/_harness_relay.ts";
import { KeyValueError } from "../external/key_value.ts";
import { needsPostgres, sharedPool, startPostgres, type TestPostgres } from "./_harness.ts";
import { PostgresKeyValue } from "./mod.ts";
import { slowTransactions } from "./statements.ts";

describe("connections to a real PostgreSQL", needsPostgres(), () => {
  const test = sideBySide();
  let shared: Promise<TestPostgres> | undefined, tables = 0;
  after(async () => await (await shared)?.close());
  const it = (name: string, run: (server: TestPostgres, table: string) => Promise<void>) =>
    test(name, async () => run(await (shared ??= startPostgres()), `t${++tables}`));
  const { signal } = new AbortController();
  const clientOf = (pool, table: string, leaseMs = 2_500) => {
    const client = new PostgresKeyValue({ pool, table, leaseMs, clock: systemClock() });
    return Object.assign(client, { [Symbol.dispose]: () => client.close() });
  };
  const write = (client, value = "first") =>
    client.swap({ key: "/a", expected: undefined, value: Buffer.from(value), changes: [] }, signal);
  const sessions = (server, name) =>
    server.sql(`SELECT count(*) FROM pg_stat_activity WHERE application_name = '${name}'`);

  it(
    "members work while the application holds its whole pool, and after it ends",
    async (server, table) => {
      const pool = await server.pool({ max: 1, application_name: table });
      const held = await pool.connect();
      await using members = new Members({ pool, table, persist: true }, postgres);
      const [a, b] = [await members.join("a", { partitions: 2 }), await members.join("b")];
      await a.store("s").increment("n");
      await a.close();
      assertEquals([pool.totalCount, pool.waitingCount], [1, 0]);
      held.release();
      await pool.end();
      assertEquals((await b.store("s").increment("n")).value, 2);
      await b.close();
      await eventually(async () => assertEquals(await sessions(server, table), "0"));
      assert(!members.log.join().includes("borrows"));
    },
  );

  it("private connections have the pool's password, options and hooks", async (server, table) => {
    await server.sql(
      `CREATE ROLE maker; CREATE USER plain NOINHERIT PASSWORD 'hunter2' IN ROLE maker;
      CREATE SCHEMA made AUTHORIZATION maker`,
    );
    const calls = [];
    const pool = await server.pool({
      connectionString: undefined,
      host: "127.0.0.1",
      port: new URL(server.url).port,
      user: "plain",
      database: "postgres",
      password: () => Promise.resolve("hunter2"),
      options: "-c search_path=made",
      pipeline: true,
      query_timeout: 600_000,
      onConnect: () => calls.push("onConnect"),
      verify: (_, done) => (calls.push("verify"), done()),
    });
    pool.on("connect", (client) => (calls.push("connect"), client.query("SET ROLE maker")));
    using client = clientOf(pool, table, 60_000);
    assert(await write(client));
    assertEquals([calls.slice(0, 3), pool.totalCount], [["onConnect", "connect", "verify"], 0]);
    assertEquals(await server.sql(`SELECT count(*) FROM made.${table}`), "1");
    pool.once("connect", () => assert(false, "a bug in a listener"));
    using second = clientOf(pool, table, 60_000);
    await assertRejects(() => write(second), KeyValueError, "a bug in a listener");
    assert(await write(second));
  });

  it("a pool with its own connect() is shared, with a warning", async (server, table) => {
    const [pool, inner] = [await server.pool(), await server.pool()];
    pool.connect = sharedPool(inner, { textOnly: true }).connect;
    await using members = new Members({ pool, table, persist: true }, postgres);
    const a = await members.join("a", { partitions: 1, clusterName: "it's \\ $1" });
    await a.store("s").set("k", 1);
    await members.logged(/borrows up to three/);
    await eventually(() => assert(inner.totalCount > 0));
  });

  for (const url of ["url", "bouncerUrl"]) {
    it(
      `a failed write leaves no key or value in the server's log (${url})`,
      async (server, table) => {
        await using members = new Members(
          { connectionString: server[url], table, persist: true },
          postgres,
        );
        const store = (await members.join("a", { partitions: 1 })).store("sessions");
        await store.set("first", 1);
        await server.sql(
          `CREATE FUNCTION ${table}() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''fails in ${table}''; END';
        CREATE TRIGGER fails BEFORE INSERT ON ${table}_data FOR EACH ROW WHEN (NEW.position > 0) EXECUTE FUNCTION ${table}()`,
        );
        const writing = store.set("confidential-id", "confidential-token");
        await eventually(() =>
          assertMatch(server.log, RegExp(`fails in ${table}[^]*STATEMENT[^]*fails in ${table}`))
        );
        await server.sql(`DROP TRIGGER fails ON ${table}_data`);
        await writing;
        assertEquals(
          server.log.match(/confidential|EXECUTE|can only be used|prepared statement/g),
          null,
        );
      },
    );

    it(`a paused process holds no lock (${url})`, async (server, table) => {
      const program = new URL("./_harness_writer.ts", import.meta.url);
      await using writer = new Program([...thisRuntime(), program, server[url], table]);
      const pool = await server.pool({ lock_timeout: 30_000 });
      for (let round = 0; round < 30; round++) {
        const { length } = writer.out;
        writer.signal("SIGCONT");
        await writer.waitFor("it writes", () => writer.out.length > length);
        for (let trip = round % 6; trip > 0; trip--) await pool.query("SELECT 1");
        writer.signal("SIGSTOP");
        await pool.query(`BEGIN; LOCK ${table}, ${table}_data; COMMIT`);
      }
    });
  }

  it("a transaction whose Sync is lost does not block other members", async (server, table) => {
    using relay = await Relay.to(server.url);
    using lost = clientOf(await server.pool({ connectionString: relay.url }), table, 60_000);
    using other = clientOf(await server.pool(), table);
    await write(lost);
    await server.sql(`DELETE FROM ${table}`);
    relay.passes = (chunk) => chunk.toString("latin1").replace(/S\0\0\0.$/, "").length;
    write(lost, "second").catch(() => {});
    const locks =
      `SELECT count(*) FROM pg_locks WHERE relation = '${table}'::regclass AND mode = 'RowExclusiveLock'`;
    await eventually(async () =>
      assert(await server.sql(locks) === "1" || /due to administrator/.test(server.log))
    );
    assert(await eventually(() => write(other, "third")));
  });

  for (const [kind, share] of [["private", (pool) => pool], ["shared", sharedPool]]) {
    it(`the server reports a lock wait as work (${kind} pool)`, async (server, table) => {
      const pool = await server.pool();
      using waiter = clientOf(share(pool), table, 60_000);
      using observer = clientOf(share(pool), table, 60_000);
      const found = async (ageMs) =>
        (await observer.queryData("data_read", () => slowTransactions(ageMs))).length;
      await write(waiter);
      await write(observer);
      const holder = await pool.connect();
      await holder.query(`BEGIN; LOCK ${table}`);
      const waiting = waiter.queryData("data_read", () => [[`TABLE ${table}`]]);
      await eventually(async () => assertEquals(await found(500), 1));
      assertEquals(await found(3_600_000), 0);
      holder.release(true);
      await waiting;
    });
  }

  it("a member replaces silent connections, and attempts that hang", async (server, table) => {
    using relay = await Relay.to(server.url);
    const pool = await server.pool({ connectionString: relay.url });
    await using members = new Members({ pool, table, persist: true }, postgres);
    const a = await members.join("a", { partitions: 1 });
    await a.store("s").increment("n");
    relay.isPartitioned = true;
    relay.forget();
    const { accepted } = relay;
    await eventually(() => assert(relay.accepted > accepted));
    relay.isPartitioned = false;
    assertEquals((await a.store("s").increment("n")).value, 2);
    assert(!members.log.join().includes("no connection within"));
  });

  it(
    "the dead idle connections of a shared pool do not cost a timeout each",
    async (server, table) => {
      using relay = await Relay.to(server.url);
      const pool = await server.pool({
        connectionString: relay.url,
        max: 12,
        idleTimeoutMillis: 0,
      });
      await Promise.all(Array.from({ length: 12 }, () => pool.query("SELECT 1")));
      using client = clientOf(sharedPool(pool.on("error", () => {})), table);
      await eventually(() => client.get("/a", signal));
      relay.forget();
      let attempts = 0;
      await eventually(() => (attempts++, client.get("/a", signal)));
      assert(attempts < 10, `${attempts} attempts`);
    },
  );

  it("a lock wait keeps its connection", async (server, table) => {
    using relay = await Relay.to(server.url);
    using client = clientOf(await server.pool({ connectionString: relay.url }), table, 20_000);
    await write(client);
    const { accepted } = relay;
    const locker = await (await server.pool()).connect();
    await locker.query(`BEGIN; LOCK ${table}`);
    await assertRejects(() => client.get("/a", signal), KeyValueError, "a lock").finally(() =>
      locker.release(true)
    );
    assertEquals([String(await client.get("/a", signal)), relay.accepted], ["first", accepted]);
  });
});
