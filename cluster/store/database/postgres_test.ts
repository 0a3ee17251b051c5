// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { randomBytes } from "node:crypto";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { after, describe, it, it as test } from "node:test";
import { rateLimitStore } from "../../../adapters/rate-limit.ts";
import { internalsOf } from "../../member/internals.ts";
import { eventually } from "../../coordination/etcd/client/_harness.ts";
import { Members, settled } from "../../coordination/external/_harness.ts";
import { needsPostgres, sharedPool, startPostgres } from "../../coordination/postgres/_harness.ts";
import { PostgresKeyValue, PostgresStorage } from "../../coordination/postgres/mod.ts";
import { systemClock } from "../../../kit/clock.ts";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";
import { lists } from "../../services/collections/mod.ts";
import { objects } from "../../services/objects/mod.ts";
import { assertControls, useControls } from "../../services/queues/api/_harness_controls.ts";
import { Cluster, ClusterError, postgres, raft } from "../../../mod.ts";
import { Tables } from "../../../sim/cluster/database/tables.ts";
import { MIB, usageOf } from "../_harness.ts";
import { reclaimerOf } from "../policies/reclaimer.ts";
import { HIT_LIMIT } from "../caller/arguments.ts";

const ODD = [
  "",
  "a\0b",
  "a\tb",
  "\ud800",
  "\udc00",
  "é😀",
  "$$; --",
  "it's \\",
  "~",
  "~~",
  "\n",
  "NULL",
  randomBytes(2_000).toString("hex"),
];

/** Members with this budget load at most 150 % of it, as in a process with little memory. */
function withoutSpareMemory(maxDataBytes) {
  const { start } = Cluster.prototype;
  Cluster.prototype.start = function (...args) {
    if (this.config.maxDataBytes === maxDataBytes) {
      internalsOf(this, "test").onStart(({ data }) => data.budget.processLimitBytes = () => 0);
    }
    return start.apply(this, args);
  };
  return { [Symbol.dispose]: () => void (Cluster.prototype.start = start) };
}

describe("postgres({ persist })", () => {
  it("refuses options that it cannot work with", () => {
    const pool = { connect() {}, totalCount: 0 };
    for (
      const [options, text] of [
        [{ persist: "yes" }, "'persist'"],
        [{ table: "a".repeat(59) }, "58"],
        [{ pool: { ...pool, options: { max: 2 } } }, "at least 3"],
      ]
    ) assertThrows(() => postgres({ pool, persist: true, ...options }), Error, text);
    const options = {
      clusterName: "a",
      advertiseAddr: ":1",
      coordination: postgres({ pool, persist: true }),
    };
    const cluster = new Cluster(options);
    assertEquals(cluster.config.minReplicas, 1);
    assertThrows(() => cluster.store("a", { persist: 1 }), TypeError, "'persist'");
  });
});

// Side by side, these would block each other's event loop for a lease, and use nearly all connections.
describe("persistence in a real PostgreSQL", needsPostgres(), () => {
  let shared, tables = 0;
  after(async () => await (await shared)?.close());
  const it = (name, run) =>
    test(name, { timeout: 180_000 }, async () => {
      const server = await (shared ??= startPostgres());
      const [pool, table] = [await server.pool(), `t${++tables}`];
      await using members = new Members({ pool, table, persist: true }, postgres);
      const sql = async (text) => (await pool.query(text.replaceAll("DATA", `${table}_data`))).rows;
      const join = (name, options = {}, more = {}) =>
        members.join(name, { partitions: 4, ...options }, more);
      const rows = async (like = "") =>
        (await sql(`SELECT FROM DATA WHERE id LIKE '%/%/%/e${like}%'`)).length;
      await run({ server, table, members, sql, join, rows });
    });
  const fill = (store, count, value = 1) =>
    Promise.all(Array.from({ length: count }, (_, at) => store.set(`${at}`, value)));
  const size = async (store) => (await Array.fromAsync(store.list())).length;
  const reports = (cluster, pattern) =>
    eventually(() => assertMatch(cluster.health.reasons.join(), pattern));
  const metric = async (cluster, name) => {
    const text = await (await cluster.metricsRoutes().request("/metrics")).text();
    return Number(new RegExp(`^clusterkit_persist_${name}\\S* (\\S+)`, "m").exec(text)[1]);
  };

  for (const way of ["directly", "through PgBouncer", "on a client that takes only text"]) {
    it(`the SQL does what the simulator's model does, ${way}`, async ({ server, table }) => {
      const pool = await server.pool(
        way === "directly" ? {} : { connectionString: server.bouncerUrl },
      );
      await compareWithModel(
        way.endsWith("text") ? sharedPool(pool, { textOnly: true }) : pool,
        table,
      );
    });
  }

  async function compareWithModel(pool, table) {
    const client = new PostgresKeyValue({ pool, table, leaseMs: 60_000, clock: systemClock() });
    using _ = { [Symbol.dispose]: () => client.close() };
    const [storage, model, random] = [
      new PostgresStorage(client, "it's $$"),
      new Tables(),
      seeded(1),
    ];
    const pick = (all) => all[Math.floor(random() * all.length)];
    const sorted = (all) => all?.map((one) => JSON.stringify(one, Object.keys(one).sort())).sort();
    const copyOf = (partition) => {
      const [{ epoch, revision } = { epoch: 1, revision: 0 }] = model.verify([partition]);
      return {
        partition,
        epoch: epoch - +(random() < 0.1),
        revision: revision - +(random() < 0.1),
        copy: pick(["a", "a.1", "b"]),
      };
    };
    const readAll = async (read, cursor = "") => {
      const page = await read(cursor);
      return page?.cursor === undefined
        ? page?.rows
        : [...page.rows, ...await readAll(read, page.cursor)];
    };
    for (let revision = 1; revision <= 120; revision++) {
      const [partitions, draw] = [[0, 1, 10], random()];
      if (draw < 0.15) {
        const fences = partitions.map((partition) => ({
          partition,
          epoch: copyOf(partition).epoch + pick([-1, 0, 1]),
          revision: revision - pick([0, 5]),
        }));
        assertEquals(
          sorted(await storage.fence("x", fences)),
          sorted(model.fence(fences)),
        );
      } else if (draw < 0.3) {
        const keep = copyOf(pick(partitions));
        await storage.purge("x", keep, 5);
        while (model.purge(keep, 5));
      } else {
        const writes = partitions.map((partition) => ({
          ...copyOf(partition),
          header: pick(ODD),
          rows: ODD.filter(() => random() < 0.3).map((key) => ({
            isRequest: random() < 0.3,
            key,
            text: pick([null, undefined, pick(ODD), pick(ODD)]),
            position: 2 ** 50 + revision,
            expiresAtMs: pick([5, 6, Infinity]),
          })),
        }));
        assertEquals(
          [...await storage.write("x", writes, revision)].sort(),
          model.write(writes, revision),
        );
      }
      const from = copyOf(pick(partitions));
      assertEquals(
        sorted(await readAll((cursor) => storage.read("x", from, cursor))),
        sorted(await readAll((cursor) => model.read(from, cursor))),
      );
      assertEquals(sorted(await storage.verify("x", partitions)), sorted(model.verify(partitions)));
    }
    const tips = `SELECT FROM ${table}_data WHERE id LIKE '%.000000000000000_' AND position > 16`;
    assertEquals((await client.queryData("data_read", () => [[tips]])).length, 3);
    assertEquals(await storage.verify("another cluster", [0]), []);
  }

  it("a queue keeps its policy, pause, rates, priorities, results and failures", async ({ join }) => {
    const a = await join("a", { partitions: 1 });
    await useControls(a);
    await a.close();
    await assertControls(await join("b", { partitions: 1 }));
  });

  it("a large object stays cleared after a stop, and its rows are then deleted", async ({ join, rows }) => {
    const logOf = (cluster) =>
      objects(cluster, "log", ({ storage }) => ({
        fill: (count) => void Array.from({ length: count }, () => storage.append(0)),
        compact: () => (storage.clear(), storage.append("all")),
        read: () => storage.entries().toArray(),
      })).get("k");
    // The appends block the event loop, and an object's call fails if its lease lapses.
    const lease = { leaseMs: 10_000 };
    const a = await join("a", { partitions: 1 }, lease);
    const log = logOf(a);
    await log.fill(5_000);
    internalsOf(a, "test").running("test").data.leading(0).settled = () => new Promise(() => {});
    await log.compact();
    await a.close();
    assert(await rows() > 500, "the sweep has not ended");
    const b = await join("b", { partitions: 1 }, lease);
    assertEquals(await logOf(b).read(), [["#000000000005001", "all"]]);
    await eventually(async () => assertEquals(await rows(), 2));
  });

  it("one copy that stops and starts keeps any key, large values, TTLs and ids", async ({ join, rows, members }) => {
    const a = await join("a", { partitions: 1 });
    const large = "é".repeat(300_000);
    await Promise.all([fill(a.store("many"), 4_500), fill(a.store("large"), 3, large)]);
    for (const key of ODD) await a.store("s").set(key, key);
    await a.store("s").touch("", { ttlMs: 3_600_000 });
    const touched = await a.store("s").entry("");
    await a.store("s").increment("n", 1, { id: "once" });
    await a.store("brief").set("k", 1, { ttlMs: 1 });
    const hit = { confirm: "leader", [HIT_LIMIT]: 1e9 };
    await a.store("s").increment("hits", 1, hit);
    assertEquals(usageOf(a).pendingHitBytes, 0);
    await eventually(async () => {
      await a.store("volatile", { persist: false }).increment("hits", 1, hit);
      assert(usageOf(a).pendingHitBytes > 0);
    });
    await a.store("s").set("last", 1, { confirm: "leader" });
    await a.close();
    const b = await join("b", { partitions: 1 });
    assertEquals(await Promise.all([...ODD, "last"].map((key) => b.store("s").get(key))), [
      ...ODD,
      1,
    ]);
    assertEquals(
      [await size(b.store("many")), await size(b.store("large")), await rows("brief")],
      [4_500, 3, 0],
    );
    assert(await b.store("large").get("2") === large);
    assertEquals(await b.store("s").entry(""), touched);
    assertEquals((await b.store("s").increment("n", 1, { id: "once" })).value, 1);
    await settled([b]);
    assert(await metric(b, "loaded_rows_total") > 4_500);
    assertEquals(members.log.filter((line) => /lost|lacks/.test(line)), []);
  });

  it("caches and rate limits cost no rows, and only an explicit policy changes a store", async ({ join, rows }) => {
    const a = await join("a");
    const limits = rateLimitStore(a, { name: "limits" });
    limits.init({ windowMs: 60_000 });
    await Promise.all([limits.increment("ada"), fill(a.store("cache", { evict: "lru" }), 20)]);
    assertEquals(await metric(a, "written_rows_total"), 0);
    await fill(a.store("s"), 10);
    await fill(a.store("s", { evict: "lru" }), 20);
    await fill(a.store("cache", { evict: "none" }), 20);
    assertEquals([await rows("s"), await rows()], [20, 20]);
    a.store("s", { persist: false });
    a.store("cache", { persist: true });
    await eventually(async () => assertEquals([await rows("cache"), await rows()], [20, 20]));
    assertMatch(
      await (await fetch(`http://${a.self.addr}/cluster`, { headers: { accept: "text/html" } }))
        .text(),
      /Commit latency/,
    );
  });

  it("a cache whose policy was reclaimed still costs no rows", async ({ join, rows }) => {
    const [a, b] = [await join("a"), await join("b")];
    const cache = b.store("cache", { evict: "lru" });
    await fill(cache, 20);
    await cache.clear();
    const runtime = internalsOf(a, "test").running("test");
    await reclaimerOf(runtime, "stores").reclaim(["cache"], "mark");
    assertEquals(runtime.state.stores, []);
    await fill(cache, 20);
    assertEquals(
      [await rows(), await metric(a, "written_rows_total"), await metric(b, "written_rows_total")],
      [0, 0, 0],
    );
  });

  it("heads that an earlier release has left in place are loaded, and move", async ({ join, sql }) => {
    const inPlace = async () =>
      (await sql("SELECT FROM DATA WHERE key > '' AND revision > 0")).length;
    const old = await join("old");
    await fill(old.store("s"), 40);
    await old.close();
    await sql(`UPDATE DATA AS head SET (value, revision) = (SELECT value, revision FROM DATA
      WHERE id > head.id || '.' AND id < head.id || '/' ORDER BY id DESC LIMIT 1)
      WHERE key > '' AND epoch > 0`);
    await sql("DELETE FROM DATA WHERE epoch > 0 AND key IS NULL");
    assertEquals(await inPlace(), 4);
    const upgraded = await join("upgraded");
    await eventually(async () => assertEquals(await inPlace(), 0));
    await fill(upgraded.store("t"), 40);
    await upgraded.close();
    const next = await join("next");
    assertEquals([await size(next.store("s")), await size(next.store("t"))], [40, 40]);
  });

  it("a leader rewrites a partition whose tip was deleted", async ({ join, sql }) => {
    const a = await join("a", { partitions: 1 });
    await a.store("s").set("k", 1);
    await sql("DELETE FROM DATA WHERE epoch > 0 AND key IS NULL");
    await a.store("s").set("l", 1);
    await a.close();
    assertEquals(await size((await join("b", { partitions: 1 })).store("s")), 2);
  });

  it("rows follow the live data under churn", async ({ join, sql }) => {
    const a = await join("a");
    for (let round = 0; round < 5; round++) {
      await Promise.all([
        fill(a.store(`s${round}`), 200),
        fill(a.store(`t${round}`, { ttlMs: 1 }), 200),
      ]);
      await a.store(`s${round}`).clear();
    }
    await eventually(async () => assert((await sql("SELECT FROM DATA")).length <= 1 + 3 * 4));
  });

  it("an idle leader refills a table that was dropped or truncated", async ({ join, sql, rows }) => {
    await fill((await join("a")).store("s"), 20);
    for (const statement of ["DROP TABLE DATA", "TRUNCATE DATA"]) {
      await sql(statement);
      await eventually(async () => assertEquals(await rows(), 20));
    }
  });

  for (
    const [dropped, names] of [
      ["DATA", "a"],
      ["STATE", "a"],
      ["STATE, DATA", "a"],
      ["STATE, DATA", "ab"],
    ]
  ) {
    it(`close() of ${[...names]} writes back after DROP TABLE ${dropped}`, async ({ join, sql, table, members }) => {
      const all = await Promise.all([...names].map((name) => join(name)));
      await fill(all[0].store("s"), 20);
      await settled(all);
      await eventually(() => sql(`DROP TABLE ${dropped.replace("STATE", table)}`));
      await Promise.all(all.map((one) => one.close()));
      assertEquals(await size((await join("next")).store("s")), 20);
      assertEquals(members.log.filter((line) => /starts? empty|closing before/.test(line)), []);
    });
  }

  for (const statement of ["DROP TABLE DATA", "TRUNCATE DATA"]) {
    it(`a load after ${statement} reports each lost partition once`, async ({ join, sql, members }) => {
      const a = await join("a");
      await a.store("s").set("k", 1);
      await a.close();
      await sql(statement);
      const lost = [];
      const partitionLost = ({ detail }) => lost.push(detail.partition);
      const b = await join("b", { listeners: { partitionLost } });
      assertEquals([await b.store("s").get("k"), lost], [undefined, [b.partition("k")]]);
      await members.logged(/b: PostgreSQL has lost the data/);
      await b.close();
      await (await join("c")).store("s").get("k");
      assertEquals(members.log.filter((line) => /^c: .*lost/.test(line)), []);
    });
  }

  it("a cluster that starts without its state reports its old data", async ({ join, sql, table, members }) => {
    for (const clusterName of ["x", "y", members.clusterName, "z"]) {
      await using one = await join("a", { clusterName });
      await one.store("s").set("k", 1);
    }
    await sql(`DROP TABLE ${table}`);
    await join("b");
    assertMatch(await members.logged(/has data of an earlier cluster/), /^b/);
  });

  it("a full database holds writes back, and health names it", async ({ join, sql, rows }) => {
    const a = await join("a");
    await a.store("s").set("k", 1);
    await sql(
      `CREATE FUNCTION no_space() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
      CREATE TRIGGER no_space BEFORE INSERT ON DATA FOR EACH ROW WHEN (NEW.position > 0) EXECUTE FUNCTION no_space()`,
    );
    const writing = fill(a.store("s"), 10);
    await reports(a, /writes on a wait, as PostgreSQL is full/);
    assertEquals([await a.store("s").get("k"), await rows()], [1, 1]);
    await sql("DROP TRIGGER no_space ON DATA");
    await writing;
    assertEquals(await rows(), 11);
  });

  it("a start fails without the manual's grants, or on a later format", async ({ server, table, join, sql }) => {
    const manual = await readFile(
      new URL("../../../docs/operating/postgres.md", import.meta.url),
      "utf8",
    );
    const [first, second] = manual.match(/^CREATE TABLE[^`]*/gm).map((text) =>
      text.replaceAll("ck_cluster", table).replace("TO app", "TO guest")
    );
    await sql(
      `CREATE ROLE guest LOGIN PASSWORD 'hunter2'; REVOKE CREATE ON SCHEMA public FROM PUBLIC; ${first}`,
    );
    const pool = await server.pool({ connectionString: server.url.replace("app:", "guest:") });
    const refuses = async (text) =>
      assertEquals(
        (await assertRejects(() => join("a", {}, { pool }), ClusterError, text)).reason,
        "postgresRefused",
      );
    await refuses(`or create ${table}_data and grant`);
    await sql(second);
    const a = await join("a", {}, { pool });
    await a.store("s").set("k", 1);
    await a.close();
    await sql("REVOKE DELETE ON DATA FROM guest");
    await refuses("denies access");
    await sql("UPDATE DATA SET value = '2' WHERE id = 'format'");
    await refuses("later format");
  });

  it("data beyond the budget stays stored until there are enough members", async ({ join, rows }) => {
    const a = await join("a");
    await fill(a.store("s"), 400, "x".repeat(1_000));
    await a.close();
    const small = { maxDataBytes: 200_000, replicas: 1 };
    using _ = withoutSpareMemory(small.maxDataBytes);
    const b = await join("b", small);
    await reports(b, /2 of 4 partitions are still loading.*exceeds its memory budget/);
    assertEquals(
      [b.health.ready, await metric(b, "loading_partitions"), await rows()],
      [false, 2, 400],
    );
    await join("c", small);
    assertEquals(await size(b.store("s")), 400);
  });

  it("a damaged head is reported and never loaded as empty", async ({ join, sql }) => {
    const a = await join("a");
    await a.store("s").set("k", 1);
    await a.close();
    await sql("UPDATE DATA SET value = '?' || value WHERE epoch > 0");
    const b = await join("b");
    await reports(b, /is damaged/);
    await sql("UPDATE DATA SET value = substr(value, 2) WHERE epoch > 0");
    assertEquals(await b.store("s").get("k"), 1);
  });

  it("a lone member switches from 'dir' to 'persist' by way of a second member", async ({ join }) => {
    const dir = await mkdtemp(`${tmpdir()}/ck-persist-`);
    await using _ = { [Symbol.asyncDispose]: () => rm(dir, { recursive: true }) };
    const before = await join("a", {}, { dir, persist: false });
    await fill(before.store("s"), 50);
    await before.close();
    await assertRejects(() => join("a"), ClusterError, "with 'dir' again");
    const again = await join("a", {}, { dir, persist: false });
    const b = await join("b");
    await b.drain("a");
    await again.close();
    await b.remove("a");
    await settled([b]);
    await b.close();
    await using after = await join("a");
    assertEquals(await size(after.store("s")), 50);
  });

  it("a new cluster names the others in its table, once", async ({ join, members }) => {
    const warnings = () => members.log.filter((line) => line.includes("starts empty"));
    const start = async (clusterName, warning) => {
      await using _ = await join("a", { clusterName });
      if (warning !== undefined) await members.logged(warning);
    };
    await start("shop/é");
    assertEquals(warnings(), []);
    await start("shop", /"shop" is new and starts empty, but its table also holds "shop\/é"\. /);
    await start("shop");
    assertEquals(warnings().length, 1);
    await Promise.all([..."bcde"].map((name) => start(name)));
    await start("f", /"f" is new .* holds "b", "c", "d", "e", "shop\/é" and more\. /);
  });

  it("backups move data from memory to PostgreSQL, and on to a directory", async ({ join }) => {
    const dir = await mkdtemp(`${tmpdir()}/ck-persist-`);
    await using _ = { [Symbol.asyncDispose]: () => rm(dir, { recursive: true }) };
    const alone = { listen: "127.0.0.1:0", partitions: 2, logger: false, closeOnSignals: false };
    await using source = await Cluster.join(alone);
    await Promise.all([
      fill(source.store("s"), 50),
      fill(source.store("cache", { evict: "lru" }), 5),
    ]);
    const a = await join("a");
    await a.restore(source.backup());
    await a.close();
    await using target = await Cluster.join({ ...alone, coordination: raft({ dir }) });
    await target.restore((await join("b")).backup());
    assertEquals([await size(target.store("s")), await size(target.store("cache"))], [50, 0]);
  });
});

it("PostgreSQL keeps the largest value and the largest item", needsPostgres(), async () => {
  await using server = await startPostgres();
  const pool = await server.pool();
  await using members = new Members({ pool, persist: true, leaseMs: 10_000 }, postgres);
  const text = "猫".repeat(8 * MIB), bytes = randomBytes(6 * MIB);
  const a = await members.join("a", { partitions: 1 });
  await a.store("s").set("text", text, { id: "once" });
  await lists(a, "l").push("bytes", [bytes]);
  await a.close();
  const b = await members.join("b", { partitions: 1 });
  assert(await b.store("s").get("text") === text);
  assert(bytes.equals((await lists(b, "l").shift("bytes", 1))[0]));
});
