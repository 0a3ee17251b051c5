// @ts-nocheck: test code
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { readFile } from "node:fs/promises";
import { after, before, describe, it } from "node:test";
import { startCommand } from "../../../cli/_harness.ts";
import { summary } from "../../../dashboard/page/summary.ts";
import { systemClock } from "../../../kit/clock.ts";
import { postgres } from "../../../mod.ts";
import { Members } from "../external/_harness.ts";
import { needsPostgres, sharedPool, startPostgres } from "./_harness.ts";
import { PostgresKeyValue, PostgresStorage } from "./mod.ts";

const COLUMNS = "(key text PRIMARY KEY, value bytea, stamp bigint)";

describe("public grants on a real PostgreSQL", { ...needsPostgres(), timeout: 180_000 }, () => {
  let server;
  before(async () => {
    server = await startPostgres();
    // `authenticated` is missing until a test creates it.
    await server.sql(`CREATE ROLE anon LOGIN PASSWORD 'hunter2'; CREATE ROLE backup;
      CREATE ROLE "Odd ""user" LOGIN PASSWORD 'hunter2'; CREATE ROLE readers ROLE anon;
      GRANT CREATE ON SCHEMA public TO PUBLIC;
      ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO PUBLIC, anon, backup`);
  });
  after(() => server?.close());

  const poolAs = (user) =>
    server.pool({ connectionString: server.url.replace("app:", `${encodeURIComponent(user)}:`) });
  function clientOf(pool, table) {
    const options = { pool, table, persists: true, leaseMs: 60_000, clock: systemClock() };
    const client = new PostgresKeyValue(options);
    return Object.assign(client, { [Symbol.dispose]: () => client.close() });
  }
  async function createAndWrite(client) {
    const swap = { key: `/${crypto.randomUUID()}`, value: Uint8Array.of(1), changes: [] };
    await new PostgresStorage(client, "shop").open();
    assert(await client.swap(swap, new AbortController().signal));
  }
  const granteesOf = (table) =>
    server.sql(
      `SELECT string_agg(DISTINCT grantee::regrole::text, ' ') FROM pg_class, aclexplode(relacl)
      WHERE relname = '${table}'`,
    );
  const remedyOf = (warning) => warning.split("run: ")[1];

  it("members that create the tables together revoke only the public grants", async () => {
    const pools = {
      direct: await server.pool(),
      pooled: await server.pool({ connectionString: server.bouncerUrl }),
      Text: sharedPool(await server.pool({ max: 20 }), { textOnly: true }),
    };
    for (const [table, pool] of Object.entries(pools)) {
      const clients = [0, 1, 2, 3].map(() => clientOf(pool, table));
      using _ = { [Symbol.dispose]: () => clients.forEach((client) => client.close()) };
      await Promise.all(clients.map(createAndWrite));
      for (const one of [table, `${table}_data`]) assertEquals(await granteesOf(one), "app backup");
      assertEquals(await clients[0].exposures(), []);
      if (table !== "direct") continue;
      await server.sql(`CREATE ROLE authenticated;
        ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO authenticated`);
    }
  });

  it("a member that is second to create a table leaves its grants", async () => {
    await server.sql(`CREATE TABLE late_data ${COLUMNS}`);
    const grantees = await granteesOf("late_data");
    using client = clientOf(await server.pool(), "late");
    await client.createDataTable(COLUMNS);
    assertEquals(await granteesOf("late_data"), grantees);
  });

  it("a member keeps its own access", async () => {
    await server.sql(
      `ALTER DEFAULT PRIVILEGES FOR ROLE "Odd ""user" REVOKE ALL ON TABLES FROM "Odd ""user";
      ALTER DEFAULT PRIVILEGES FOR ROLE "Odd ""user" GRANT ALL ON TABLES TO PUBLIC`,
    );
    for (const [table, user] of [["as_anon", "anon"], ["as_odd", 'Odd "user']]) {
      using client = clientOf(await poolAs(user), table);
      await createAndWrite(client);
      assertEquals(await client.exposures(), []);
    }
  });

  const SECURED = "GRANT ALL ON t TO anon; ALTER TABLE t ENABLE ROW LEVEL SECURITY;";
  const cases = [
    ["GRANT SELECT ON t TO anon, backup", "anon"],
    ["GRANT INSERT ON t TO PUBLIC", "anon, authenticated, PUBLIC"],
    ["GRANT SELECT (value) ON t TO authenticated", "authenticated"],
    ["GRANT SELECT ON t TO readers", "anon"],
    [
      "GRANT ALL ON t TO backup WITH GRANT OPTION; SET ROLE backup; GRANT ALL ON t TO anon",
      "anon",
    ],
    [
      "GRANT ALL ON t TO anon WITH GRANT OPTION; SET ROLE anon; GRANT SELECT ON t TO backup",
      "anon",
    ],
    [`${SECURED} CREATE POLICY p ON t TO readers USING (true)`, "anon"],
    [`${SECURED} CREATE POLICY p ON t USING (true)`, "anon"],
    [`${SECURED} ALTER ROLE anon BYPASSRLS`, "anon"],
    [`${SECURED} CREATE POLICY p ON t TO backup USING (true)`],
    [`${SECURED} CREATE POLICY p ON t AS RESTRICTIVE USING (true)`],
    ["GRANT ALL ON t TO backup"],
    ["GRANT ALL ON t TO anon; REVOKE USAGE ON SCHEMA SCHEMA_NAME FROM PUBLIC"],
  ];
  it("an existing table is reported if a public role has access, until the SQL is run", async () => {
    for (const [at, [grant, roles]] of cases.entries()) {
      const schema = `"it's ""$1"" ${at}"`;
      await server.sql(
        `ALTER ROLE anon NOBYPASSRLS; CREATE SCHEMA ${schema}; SET search_path = ${schema};
        GRANT USAGE ON SCHEMA ${schema} TO PUBLIC; CREATE TABLE t ${COLUMNS};
        INSERT INTO t VALUES ('/${at}/key'); ${grant.replace("SCHEMA_NAME", () => schema)}`,
      );
      const pool = await server.pool();
      const client = new PostgresKeyValue({
        pool: at % 2 === 0 ? pool : sharedPool(pool, { textOnly: true }),
        table: "t",
        prefix: `/${at}/`,
        leaseMs: 60_000,
        clock: systemClock(),
      });
      using _ = { [Symbol.dispose]: () => client.close() };
      const warnings = await client.exposures();
      assertEquals(warnings.length, roles === undefined ? 0 : 1, grant);
      if (roles === undefined) continue;
      assertStringIncludes(warnings[0], `the table ${schema}.t to ${roles}, so`);
      await server.sql(remedyOf(warnings[0]));
      assertEquals(await client.exposures(), [], grant);
    }
  });

  it("the SQL keeps the access of a member that does not own the table", async () => {
    await server.sql(`CREATE TABLE lent ${COLUMNS}; GRANT SELECT ON lent TO "Odd ""user"`);
    using client = clientOf(await poolAs('Odd "user'), "lent");
    const [warning] = await client.exposures();
    assertStringIncludes(warning, "As app, run: GRANT");
    await server.sql(remedyOf(warning));
    await createAndWrite(client);
    assertEquals(await client.exposures(), []);
  });

  it("the manual's SQL for Supabase leaves no public grant", async () => {
    const page = new URL("../../../docs/operating/postgres.md", import.meta.url);
    const blocks = (await readFile(page, "utf8")).match(/^CREATE TABLE[^`]*/gm).join("");
    await server.sql(blocks.replace(/FROM PUBLIC; -- on Supabase: (.*)/g, "$1;"));
    for (const table of ["ck_cluster", "ck_cluster_data"]) {
      assertEquals(await granteesOf(table), "app backup");
    }
  });

  it("a data API's visitors get no grant on a new table, and lose theirs on an existing one", async () => {
    const all = 'anonymous, web_anon, "Web user", indirect, service_role, root';
    await server.sql(
      `CREATE ROLE authenticator NOINHERIT; CREATE ROLE anonymous; CREATE ROLE web_anon;
      CREATE ROLE "Web user" ROLE authenticator; CREATE ROLE indirect ROLE "Web user";
      CREATE ROLE service_role BYPASSRLS ROLE authenticator; CREATE ROLE root SUPERUSER ROLE authenticator;
      ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO ${all}`,
    );
    using client = clientOf(await server.pool(), "neon");
    await createAndWrite(client);
    const kept = async () => {
      for (const table of ["neon", "neon_data"]) {
        assertEquals(await granteesOf(table), "app backup root service_role");
      }
    };
    await kept();
    assertEquals(await client.revokeExposures(), []);

    await server.sql(`GRANT ALL ON neon, neon_data TO ${all}; GRANT SELECT (key) ON neon TO anon;
      ALTER TABLE neon_data ENABLE ROW LEVEL SECURITY`);
    using other = clientOf(await server.pool(), "neon");
    const revoked = await Promise.all([client.revokeExposures(), other.revokeExposures()]);
    assertEquals(new Set(revoked.flat()).size, 9);
    await kept();
    assertEquals(await client.exposures(), []);
    await server.sql(`ALTER DEFAULT PRIVILEGES IN SCHEMA public REVOKE ALL ON TABLES FROM ${all};
      DROP ROLE authenticator`);
  });

  it("a new table grants nothing to a role that a visitor inherits from", async () => {
    const inherited = 'readers, "All readers"';
    await server.sql(`CREATE ROLE "All readers" ROLE readers;
      ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO ${inherited}`);
    using client = clientOf(await server.pool(), "inherited");
    await createAndWrite(client);
    await server.sql(
      `ALTER DEFAULT PRIVILEGES IN SCHEMA public REVOKE ALL ON TABLES FROM ${inherited}`,
    );
    for (const table of ["inherited", "inherited_data"]) {
      assertEquals(await granteesOf(table), "app backup");
    }
    assertEquals(await client.exposures(), []);
  });

  it("a member revokes no grant that its own login needs, and none on another's table", async () => {
    await server.sql(`CREATE ROLE shop LOGIN PASSWORD 'hunter2' IN ROLE authenticated;
      CREATE TABLE needed ${COLUMNS}; ALTER TABLE needed OWNER TO shop;
      REVOKE ALL ON needed FROM shop, PUBLIC, backup; CREATE TABLE foreign_one ${COLUMNS}`);
    const pool = await poolAs("shop");
    using client = clientOf(pool, "needed");
    assertEquals(await client.revokeExposures(), [
      "revoked the grants of anon on the table public.needed",
    ]);
    await createAndWrite(client);
    const [warning] = await client.exposures();
    assertStringIncludes(warning, "to authenticated, so");

    await server.sql("GRANT ALL ON needed TO shop");
    assertEquals((await client.revokeExposures()).length, 1);
    assertEquals(await granteesOf("needed"), "shop");
    using borrower = clientOf(pool, "foreign_one");
    assertEquals(await borrower.revokeExposures(), []);
  });

  it("a grant that stays makes health degraded, with the SQL that ends it", async () => {
    const connectionString = server.bouncerUrl;
    using earlier = clientOf(await server.pool(), "open");
    await createAndWrite(earlier);
    await server.sql("GRANT ALL ON open, open_data TO anon; GRANT SELECT ON open_data TO PUBLIC");
    await using members = new Members({ connectionString, table: "open", persist: true }, postgres);
    const member = await members.join("a", { partitions: 1 });
    await members.logged(/revoked the grants of anon on the table public.open_data/);
    await members.logged(/grants the table public.open_data/);
    assertEquals(await granteesOf("open"), "app backup");
    const status = async () =>
      JSON.parse(
        (await startCommand(["status", "--json", "--url", member.self.addr], { cwd: "." }).ended)
          .out,
      );
    const { health } = await status();
    assertEquals([health.status, health.ready, health.reasons.length], ["degraded", true, 1]);
    assertEquals(remedyOf(health.reasons[0]), "REVOKE ALL ON public.open_data FROM PUBLIC;");
    assertStringIncludes(JSON.stringify(summary(await status())), remedyOf(health.reasons[0]));

    await server.sql(remedyOf(health.reasons[0]));
    await members.logged(/no longer grants/);
    assertEquals((await status()).health.status, "healthy");
    assertEquals(members.log.filter((line) => line.includes("REVOKE")).length, 1);
  });
});
