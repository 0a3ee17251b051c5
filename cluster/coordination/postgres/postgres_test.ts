// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { randomBytes } from "node:crypto";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import process from "node:process";
import { after, describe, it } from "node:test";
import { systemClock } from "../../../kit/clock.ts";
import { Cluster, ClusterError, postgres } from "../../../mod.ts";
import { backendOf } from "../coordination.ts";
import { eventually, sideBySide } from "../etcd/client/_harness.ts";
import { Members, settled } from "../external/_harness.ts";
import { runFirstProgram } from "../external/_harness_manual.ts";
import { Relay } from "../external/_harness_relay.ts";
import { KeyValueError } from "../external/key_value.ts";
import { needsPostgres, sharedPool, startPostgres, type TestPostgres } from "./_harness.ts";
import { PostgresKeyValue } from "./mod.ts";

describe("postgres()", () => {
  const poolWith = (options = {}) => ({ connect() {}, totalCount: 0, options });
  const pool = poolWith({ password: "hunter2" });

  it("refuses wrong options by name, and shows no password", () => {
    for (
      const [options, text] of [
        [undefined, "'pool' must be a Pool"],
        ["postgres://app:hunter2@db/shop", "'pool' must be a Pool"],
        [pool, "'pool' must be a Pool"],
        [{ pool: { connect() {}, password: "hunter2" } }, "'pool' must be a Pool"],
        [{ pool: poolWith({ max: 1 }) }, "at least 2"],
        [{ connectionString: undefined }, "empty or undefined"],
        [{ connectionString: "host=db password=hunter2" }, "must be a URL"],
        [{ connectionString: "postgres:/app:hunter2@db/shop" }, "is malformed"],
        ...[..."/?#"].map((
          mark,
        ) => [{ connectionString: `postgres://app:a@hunter2${mark}b@db/shop` }, "is malformed"]),
        [{ pool, connectionString: "postgres://app:hunter2@db/shop" }, "exclude each other"],
        [{ pool, schema: "a" }, "no option 'schema'"],
        [{ pool, table: 'a"; DROP TABLE b' }, "'table'"],
        [{ pool, table: "a.b.c" }, "'table'"],
        [{ pool, table: "a".repeat(64) }, "'table'"],
        [{ pool, dir: "" }, "'dir'"],
        [{ pool, leaseMs: 499 }, "500 to 60000"],
        [{ pool, leaseMs: "600" }, "500 to 60000"],
      ]
    ) assert(!assertThrows(() => postgres(options), Error, text).message.includes("hunter2"));
    const unnamed = { advertiseAddr: ":1", coordination: postgres({ pool }) };
    assertThrows(
      () => new Cluster(unnamed),
      TypeError,
      "'clusterName' must be given with postgres",
    );
  });

  it("accepts an @ in the user, password, database and parameters of a URL", () => {
    const connectionString = "postgres://a@b:c@d@db.test/e@f?sslrootcert=/openssl@3/ca.pem";
    assertEquals(backendOf(postgres({ connectionString }))!.servers, ["db.test:5432"]);
  });

  it("knows whether the database is on another machine", () => {
    for (
      const [options, servers] of [
        [{ connectionString: "postgres://app:x@db.test/shop" }, ["db.test:5432"]],
        [{ connectionString: "postgresql://[2001:db8::1]:6432/shop" }, ["[2001:db8::1]:6432"]],
        [{ host: "192.0.2.1", port: 1 }, ["192.0.2.1:1"]],
        [{ connectionString: "postgres://localhost/shop", host: "db.test" }, []],
        [{ connectionString: "postgres://db.test/shop?host=/run/postgresql" }, []],
        [{ connectionString: "postgres://%2Frun%2Fpostgresql/shop" }, []],
        [{ host: "::1" }, []],
        [{ connectionString: "postgres://app:x@/shop?host=db.test&port=1" }, ["db.test:1"]],
        [{ connectionString: "postgres://app@/shop?host=/cloudsql/a:b:c" }, []],
        [{ connectionString: "socket:/run/postgresql?db=shop" }, []],
      ]
    ) assertEquals(backendOf(postgres({ pool: poolWith(options) }))!.servers, servers);
  });

  it("needs an sslmode for a remote database, unless the pool is the user's", async () => {
    const backendWith = (options, variables = {}) => {
      const { env } = process;
      process.env = variables;
      using _ = { [Symbol.dispose]: () => process.env = env };
      return backendOf(postgres(options))!;
    };
    const url = "postgres://app:hunter2@db.test/shop";
    for (
      const [connectionString, variables, isRefused] of [
        [url, {}, true],
        [`${url}?sslmode=`, { PGSSLMODE: "" }, true],
        [url, { PGSSLMODE: "allow" }, true],
        ["postgres://app:hunter2@/shop?host=db.test", {}, true],
        ["postgres:///shop", { PGHOST: "db.test" }, true],
        [`${url}?sslmode=disable`, {}, false],
        [`${url}?ssl=true`, {}, false],
        [`${url}?ssl=false`, {}, true],
        ["postgres://127.0.0.1/shop?ssl=require", { PGSSLMODE: "disable" }, true],
        [`${url}?ssl=false&sslmode=disable`, {}, false],
        [`${url}?sslrootcert=system`, {}, false],
        [url, { PGSSLMODE: "verify-full" }, false],
        ["postgres://127.0.0.1/shop", {}, false],
      ]
    ) {
      const { missingChoice, load } = backendWith({ connectionString }, variables);
      assertEquals(missingChoice !== undefined, isRefused, connectionString);
      if (!isRefused) continue;
      const { message } = await assertRejects(load, TypeError, "sslmode=verify-full");
      assert(!message.includes("hunter2"));
    }
    const own = poolWith({ connectionString: url });
    assertEquals(backendWith({ pool: own }).missingChoice, undefined);
  });
});

describe("on a real PostgreSQL", needsPostgres(), () => {
  const test = sideBySide();
  let shared: Promise<TestPostgres> | undefined;
  after(async () => await (await shared)?.close());
  const it = (name: string, run: (server: TestPostgres) => Promise<void>) =>
    test(name, async () => run(await (shared ??= startPostgres())));
  const { signal } = new AbortController();
  const clientOf = (pool, table: string, leaseMs = 60_000, prefix = "/") => {
    const client = new PostgresKeyValue({ pool, table, prefix, leaseMs, clock: systemClock() });
    return Object.assign(client, { [Symbol.dispose]: () => client.close() });
  };
  const bytes = (...all: number[]) => Uint8Array.from(all);

  it("one of concurrent swaps applies, whole, and a retry learns its outcome", async (server) => {
    const options = "-c default_transaction_isolation=serializable -c bytea_output=escape";
    const types = { getTypeParser: (oid: number) => (text: string) => oid === 25 ? text : "?" };
    const pool = await server.pool({ options, types });
    const clients = [0, 1, 2, 3].map(() => clientOf(pool, "public.Order"));
    const key = "/it's \\ $1 é/lock";
    let expected: Uint8Array | undefined;
    for (let round = 0; round < 10; round++) {
      const swaps = clients.map((_, at) => ({
        key,
        expected,
        value: bytes(round, at, 0, 39, 92),
        changes: clients.map((_, one) => [`/${one}`, one === at ? bytes(round) : undefined]),
      }));
      const attempt = () => Promise.all(clients.map((one, at) => one.swap(swaps[at], signal)));
      const won = await attempt();
      assertEquals([won.filter(Boolean).length, await attempt()], [1, won]);
      const found = await Promise.all(clients.map((one, at) => one.get(`/${at}`, signal)));
      assertEquals(found.map((value) => value?.[0]), won.map((one) => one ? round : undefined));
      expected = swaps[won.indexOf(true)].value;
    }
    for (const one of clients) one.close();
    assertEquals([pool.totalCount, pool.listenerCount("error")], [0, 0]);
  });

  it("a write is durable even if the database's default is not", async (server) => {
    using client = clientOf(await server.pool({ options: "-c synchronous_commit=off" }), "durable");
    const show = () => [["SELECT current_setting('synchronous_commit') AS setting"]];
    assertEquals(await client.queryData("data_write", show), [{ setting: "on" }]);
  });

  it("a short heartbeat has the outcome of a whole swap", async (server) => {
    const pool = await server.pool();
    using a = clientOf(pool, "beats");
    using b = clientOf(pool, "beats");
    const swap = (client, from, to) =>
      client.swap(
        { key: "/k", expected: from && bytes(from), value: bytes(to), changes: [] },
        signal,
      );
    const read = async (client) => (await client.get("/k", signal))?.[0];
    assertEquals(
      [await swap(a, undefined, 1), await swap(a, 1, 2), await read(a)],
      [true, true, 2],
    );
    assertEquals([await swap(a, 1, 9), await swap(a, 1, 2), await read(a)], [false, true, 2]);
    assertEquals([await swap(a, 2, 3), await swap(b, 3, 4)], [true, true]);
    assertEquals([await read(a), await swap(a, 3, 5), await read(b)], [4, false, 4]);
    await server.sql("UPDATE beats SET stamp = 0");
    assertEquals([await swap(b, 4, 6), await read(a)], [true, 6]);
    for (const statement of ["DELETE FROM beats", "DROP TABLE beats"]) {
      await server.sql(statement);
      assertEquals([await read(b), await swap(b, 6, 7)], [undefined, false]);
    }
  });

  it("a mirror has each heartbeat whole, and idle calls transfer only what changed", async (server) => {
    using relay = await Relay.to(server.url);
    using writer = clientOf(await server.pool({ connectionString: relay.url }), "idle");
    using reader = clientOf(await server.pool({ connectionString: relay.url }), "idle");
    let update, expected;
    const mirror = reader.mirror({
      // Only reload() starts a poll.
      clock: { now: () => 0, setTimer: () => () => {} },
      prefix: "/",
      heartbeatKey: "/k",
      quietMs: 1,
      onUpdate: () => update.resolve(),
      failed: (error) => update.reject(error),
    });
    using _ = { [Symbol.dispose]: () => mirror.close() };
    const bytesOf = async (act) => {
      const before = relay.bytes.up + relay.bytes.down;
      await act();
      return relay.bytes.up + relay.bytes.down - before;
    };
    async function beat(text) {
      const value = new TextEncoder().encode(text);
      const swap = { key: "/k", expected, value, changes: [] };
      const costs = [
        await bytesOf(async () => assert(await writer.swap(swap, signal))),
        await bytesOf(async () => assertEquals(await writer.get("/k", signal), value)),
        await bytesOf(() => {
          update = Promise.withResolvers();
          if (expected === undefined) mirror.run();
          else mirror.reload();
          return update.promise;
        }),
      ];
      assertEquals(new TextDecoder().decode(mirror.entries.get("/k")), text);
      expected = value;
      return costs;
    }
    const holder = (id, count) => `{"id":"${id}${"x".repeat(300)}","beat":${count}}`;
    for (const text of ["a", "b", "", "x".repeat(12), "x".repeat(13), "x".repeat(57)]) {
      await beat(text);
    }
    for (const [id, count] of [["a", 9], ["a", 10], ["b", 10], ["b", 999], ["b", 1_000]]) {
      await beat(holder(id, count));
    }
    const [swap, get, poll] = await beat(holder("b", 1_001));
    assert(swap < 800 && get < 350 && poll < 400, `${[swap, get, poll]} bytes`);
  });

  it("queries that wait for a lock time out on the server, and do not pile up", async (server) => {
    const pool = await server.pool({ application_name: "blocked" });
    using client = clientOf(pool, "locked", 500);
    const swap = { key: "/a", expected: undefined, value: bytes(1), changes: [] };
    await eventually(() => client.swap(swap, signal));
    const locker = await (await server.pool()).connect();
    await locker.query("BEGIN; LOCK TABLE locked");
    await eventually(() => assertRejects(() => client.get("/a", signal), KeyValueError, "a lock"));
    await eventually(async () =>
      assertEquals(
        await server.sql(`SELECT count(*) FROM pg_stat_activity
          WHERE application_name = 'blocked' AND wait_event_type = 'Lock'`),
        "0",
      )
    );
    locker.release(true);
    assertEquals([...await eventually(() => client.get("/a", signal))], [1]);
  });

  const write = (client, key) =>
    client.swap({ key, expected: undefined, value: bytes(1), changes: [] }, signal);
  const schemasOf = (server, table) =>
    server.sql(`SELECT string_agg(schemaname, ' ' ORDER BY schemaname) FROM pg_tables
      WHERE tablename = '${table}' AND schemaname !~ 'pg_temp'`);
  /** A pool whose two connections were released after a query. */
  async function usedPool(server, text, config = {}) {
    const pool = await server.pool(config);
    const clients = [await pool.connect(), await pool.connect()];
    for (const client of clients) await client.query(text).catch(() => {});
    for (const client of clients) client.release();
    return sharedPool(pool);
  }

  it("ignores what the application left on a connection", async (server) => {
    await server.sql("CREATE SCHEMA tenant; CREATE ROLE weak; CREATE TABLE drafts (id int)");
    const leftovers = [
      "SET search_path TO tenant",
      "SET search_path TO ''",
      "BEGIN; INSERT INTO drafts VALUES (1)",
      "BEGIN; SELECT 1/0",
      "BEGIN ISOLATION LEVEL SERIALIZABLE READ ONLY; SELECT 1",
      "SET default_transaction_read_only = on",
      "SET ROLE weak",
      "SET SESSION AUTHORIZATION weak",
      "CREATE TEMP TABLE leftover (key text, value bytea, stamp bigint)",
    ];
    for (const [i, text] of leftovers.entries()) {
      using client = clientOf(await usedPool(server, text), "leftover");
      assert(await write(client, `/${i}`), text);
      assert(await client.get("/0", signal), text);
    }
    assertEquals(
      await server.sql("SELECT count(*), (SELECT count(*) FROM drafts) FROM public.leftover"),
      `${leftovers.length}|0`,
    );
    assertEquals(await schemasOf(server, "leftover"), "public");
  });

  it("finds the table that holds its cluster, and refuses to choose between two", async (server) => {
    await server.sql(`CREATE SCHEMA "it's ""é"""; CREATE SCHEMA staging;
      CREATE TABLE "it's ""é""".found (key text COLLATE "C" PRIMARY KEY, value bytea, stamp bigint);
      INSERT INTO "it's ""é""".found VALUES ('/old/key', 'x', 1)`);
    const pool = await usedPool(server, "SET client_encoding = 'LATIN1'");
    using old = clientOf(pool, "found", 60_000, "/old/");
    using fresh = clientOf(pool, "found", 60_000, "/fresh/");
    assert(await old.get("/old/key", signal));
    await write(fresh, "/fresh/key");
    assertEquals(await schemasOf(server, "found"), `it's "é" public`);
    using staging = clientOf(
      await server.pool({ options: "-c search_path=staging" }),
      "found",
      60_000,
      "/old/",
    );
    assert(await write(staging, "/old/key"));
    assertEquals(String(await old.get("/old/key", signal)), "x");
    await using members = new Members({ pool, table: "found" }, postgres);
    const error = await assertRejects(
      () => members.join("a", { clusterName: "old" }),
      ClusterError,
      `"staging.found"): set 'table'`,
    );
    assertEquals(error.reason, "postgresRefused");
    using explicit = clientOf(pool, "staging.found", 60_000, "/old/");
    assertEquals([...await explicit.get("/old/key", signal)], [1]);
  });

  it("keeps a role or a table that the login needs for access", async (server) => {
    await server.sql(
      `CREATE ROLE maker; CREATE USER plain NOINHERIT PASSWORD 'hunter2' IN ROLE maker;
      CREATE SCHEMA made AUTHORIZATION maker; GRANT USAGE ON SCHEMA made TO plain`,
    );
    const connectionString = server.url.replace("app:", "plain:");
    using bySet = clientOf(
      await usedPool(server, "SET ROLE maker", { connectionString }),
      "made.a",
    );
    using byOption = clientOf(await server.pool({ options: "-c role=maker" }), "made.b");
    for (const client of [bySet, byOption]) assert(await write(client, "/key"));
    assertEquals(
      await server.sql("SELECT tableowner FROM pg_tables WHERE schemaname = 'made'"),
      "maker\nmaker",
    );
    await server.sql(
      "CREATE TABLE made.c (LIKE made.a INCLUDING ALL); GRANT ALL ON made.c TO plain",
    );
    using granted = clientOf(await server.pool({ connectionString }), "c");
    assert(await write(granted, "/key"));
  });

  it("replaces connections to a standby and to a read-only server", async (server) => {
    await using other = await startPostgres();
    const pools = [
      await server.pool(),
      await other.pool(),
      await other.pool({ options: "-c default_transaction_read_only=on" }),
    ];
    const [primary, standby, readOnly] = pools.map((pool) => pool.on("error", () => {}));
    let target = readOnly; // where the host name leads
    const pool = { connect: () => target.connect(), on() {}, off() {} };
    using client = clientOf(pool, "moved", 500);
    await eventually(() => assertRejects(() => write(client, "/a"), KeyValueError, "read-only"));
    assertEquals(await eventually(() => client.get("/a", signal)), undefined);
    target = primary;
    await eventually(() => write(client, "/a"));
    await eventually(async () => assert(await client.get("/a", signal)));

    await other.backUp();
    await other.stop();
    await other.restore({ standby: true });
    await other.start();
    using second = clientOf(pool, "moved");
    await second.get("/a", signal);
    using third = clientOf(pool, "moved");
    target = standby; // which lacks the table
    const calls = [() => write(second, "/b"), () => third.get("/a", signal)];
    for (const call of calls) await assertRejects(call, KeyValueError, "is a standby");
    target = primary;
    for (const call of calls) assert(await call());
  });

  it("members keep their leases while the application exhausts a shared pool", async (server) => {
    const pool = await server.pool({ max: 3 });
    await using members = new Members({ pool: sharedPool(pool), leaseMs: 5_000 }, postgres);
    const a = await members.join("a", { partitions: 4 });
    const { signal } = a.leadership(0)!;
    const hogs = [0, 1, 2].map(() => pool.query("SELECT pg_sleep(6)").catch(() => {}));
    await a.setting("changes").set(true);
    await Promise.race(hogs);
    assertEquals([signal.aborted, a.health.reasons], [false, []]);
    const metrics = await (await a.metricsRoutes().request("/metrics")).text();
    assertMatch(metrics, /clusterkit_postgres_operations_total\{op="swap"\} [1-9]/);
    assert(!/clusterkit_etcd\w+\{/.test(metrics));
  });

  it("ending a shared pool first is reported, and does not hang", async (server) => {
    const pool = await server.pool();
    await using members = new Members({ pool: sharedPool(pool) }, postgres);
    await members.join("a", { partitions: 4, drainTimeoutMs: 1_000 });
    await pool.end();
    await members.logged(/call pool.end\(\) only after cluster.close\(\)/);
  });

  it("a join that is denied fails with the remedy; the manual's grants suffice", async (server) => {
    await server.sql("CREATE USER guest PASSWORD 'hunter2'; CREATE TABLE taken (id int)");
    const guest = server.url.replace("app:", "guest:");
    for (
      const [connectionString, table, text] of [
        [server.url.replace("hunter2", "hunter2x"), "t", "refuses the user"],
        [server.bouncerUrl.replace("hunter2", "hunter2x"), "t", "refuses the user"],
        [`${server.url}x`, "t", "no such database"],
        [`${server.bouncerUrl}x`, "t", "no such database"],
        [`${server.url}?sslmode=verify-full`, "t", "TLS: correct sslmode in the URL"],
        [`${server.url}?sslrootcert=system`, "t", "whether to use TLS"],
        [`${server.url}?sslrootcert=/none/ca.pem`, "t", "correct sslrootcert"],
        [`${server.url}?sslrootcert=system&sslkey=/`, "t", "not readable"],
        [`${server.url}?sslnegotiation=none`, "t", "refuses the settings"],
        [`${server.url}?options=-c%20none%3D1`, "t", "refuses a parameter"],
        [`${server.url}?options=-c%20work_mem%3Dx`, "t", "refuses a parameter"],
        [`${server.bouncerUrl}?statement_timeout=5`, "t", "refuses a parameter"],
        [server.url.replace("hunter2", "hunter2#/"), "t", "percent-encode"],
        [server.url, "none.t", "has no schema"],
        [server.url, "taken", "other columns"],
        [guest, "t", "grant CREATE"],
      ]
    ) {
      await using members = new Members({ connectionString, table }, postgres);
      const error = await assertRejects(() => members.join("a"), ClusterError, text);
      assertEquals(error.reason, "postgresRefused");
      assert(!`${error} ${members.log}`.includes("hunter2"));
    }
    const manual = await readFile(new URL("../../../docs/operating/postgres.md", import.meta.url));
    const [, ddl] = /```sql\n(CREATE[^]*?)```/.exec(String(manual))!;
    await server.sql(ddl!.replaceAll("ck_cluster", "granted").replace("TO app", "TO guest"));
    const pool = await server.pool({ connectionString: guest });
    await using members = new Members({ pool, table: "granted" }, postgres);
    await members.join("a");
  });

  it("the manual's program runs and ends by itself, and its queries work", async (server) => {
    const page = "docs/operating/postgres.md";
    const printed = await runFirstProgram(
      page,
      (program) => program.replace("process.env.DATABASE_URL", `"${server.url}"`),
    );
    assertMatch(printed, /led by 127\.0\.0\.1:\d+/);
    const manual = await readFile(new URL(`../../../${page}`, import.meta.url), "utf8");
    const [show, remove] = /```sql\n(SELECT[^]*?)```/.exec(manual)![1]!.split("\n");
    assertMatch(await server.sql(show!), /"beat":\d+/);
    await server.sql(remove!);
    assertEquals(await server.sql(show!), "");
  });

  it("clusters share a table, and a deleted setting is written back", async (server) => {
    await using members = new Members({ pool: await server.pool() }, postgres);
    const a = await members.join("a", { partitions: 4 });
    const other = await members.join("a", { clusterName: `${members.clusterName}/settings'` });
    const large = randomBytes(700_000).toString("base64");
    await a.setting("large").set(large);
    const b = await members.join("b");
    await server.sql(`DELETE FROM ck_cluster WHERE key LIKE '/${members.clusterName}/settings/%'`);
    await members.logged(/wrote the newest state that a member knew back to PostgreSQL/);
    const c = await members.join("c");
    await settled([a, b, c]);
    assert(c.setting("large").value === large);
    assertEquals([other.members.length, other.setting("large").value], [1, undefined]);
  });

  it("with 'dir' a store outlives a stop of all members and a dropped table", async (server) => {
    const dir = await mkdtemp(`${tmpdir()}/ck-members-`);
    try {
      await using members = new Members({ pool: await server.pool(), table: "dropped" }, postgres);
      const start = () =>
        Promise.all(
          ["a", "b"].map((name) =>
            members.join(name, { partitions: 2 }, { dir: `${dir}/${name}` })
          ),
        );
      const before = await start();
      await before[0]!.store("s").set("key", "kept");
      await Promise.all(before.map((one) => one.close()));
      await server.sql("DROP TABLE dropped");
      for (const one of await start()) assertEquals(await one.store("s").get("key"), "kept");
    } finally {
      await rm(dir, { recursive: true });
    }
  });
});
