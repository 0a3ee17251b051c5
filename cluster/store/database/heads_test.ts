// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { after, describe, it as test } from "node:test";
import { decodeHeader } from "../core/database/header.ts";
import { eventually } from "../../coordination/etcd/client/_harness.ts";
import { needsPostgres, startPostgres } from "../../coordination/postgres/_harness.ts";
import { ReleasedStatements } from "../../coordination/postgres/_harness_released.ts";
import {
  DATA_TABLE_DEFINITION,
  DataStatements,
} from "../../coordination/postgres/data_statements.ts";
import { runTransaction } from "../../coordination/postgres/pipeline.ts";

const KINDS = ["0.7.0", "moving"];

/** A leader of partition 0. Its write number N adds the row N, and has the header N. */
class Leader {
  #sql;
  #prepared = new Map();

  constructor(client, table, kind) {
    this.client = client;
    this.#sql = new (kind === "0.7.0" ? ReleasedStatements : DataStatements)(table, "c", "x");
  }

  async run(statements) {
    const open = { client: this.client, acceptsPipelines: true };
    return (await runTransaction(open, statements, this.#prepared)).at(-1);
  }

  async fence(epoch, revision = 1) {
    const [head] = await this.run(
      this.#sql.fence([{ partition: 0, epoch, revision }]),
    );
    [this.epoch, this.revision] = [epoch, Number(head.revision)];
    this.count = Number(head.value) || 0;
    return head;
  }

  async write(key = `${this.count + 1}`) {
    const { epoch, revision, count } = this;
    const rows = [{ isRequest: false, key, text: `${epoch}`, position: 1, expiresAtMs: Infinity }];
    const write = { partition: 0, epoch, revision, copy: "a", header: `${count + 1}`, rows };
    if ((await this.run(this.#sql.write([write], revision + 1))).length === 0) return false;
    [this.revision, this.count] = [revision + 1, count + 1];
    return true;
  }

  async writeMany(count) {
    while (count-- > 0) assert(await this.write());
  }
}

describe("the heads in a real PostgreSQL", needsPostgres(), () => {
  let shared, tables = 0;
  after(async () => await (await shared)?.close());
  async function open() {
    const server = await (shared ??= startPostgres());
    const [pool, table, clients] = [await server.pool(), `t${++tables}`, []];
    await pool.query(`CREATE TABLE ${table} ${DATA_TABLE_DEFINITION}`);
    const sql = async (text) => (await pool.query(text.replaceAll("DATA", table))).rows;
    return {
      table,
      sql,
      async leader(kind) {
        clients.push(await pool.connect());
        return new Leader(clients.at(-1), table, kind);
      },
      rows: async () => (await sql("SELECT FROM DATA WHERE epoch IS NULL AND position > 0")).length,
      /** Starts `second` while `first` has run and has not committed. */
      async overlap(first, act, second, react) {
        await first.client.query("BEGIN");
        const results = [await act()];
        let isDone = false;
        const reacting = react().finally(() => isDone = true);
        const waits = `SELECT FROM pg_locks WHERE pid = ${second.client.processID} AND NOT granted`;
        await eventually(async () => assert(isDone || (await sql(waits)).length > 0));
        await first.client.query("COMMIT");
        return [...results, await reacting];
      },
      [Symbol.dispose]: () => clients.forEach((one) => one.release(true)),
    };
  }

  for (const former of KINDS) {
    for (const later of KINDS) {
      const isReadable = former !== "moving" || later !== "0.7.0";
      // The 16th write gives the tip another id.
      for (const before of former === "moving" ? [0, 15, 16] : [1]) {
        const name = `${former}, then ${later}, after ${before} writes`;

        test(`a fence waits for a running write, and ends its leader (${name})`, async () => {
          using one = await open();
          const [a, b] = [await one.leader(former), await one.leader(later)];
          await a.fence(1);
          await a.writeMany(before);
          const [isWritten, head] = await one.overlap(a, () => a.write(), b, () => b.fence(2));
          assertEquals([isWritten, head.epoch, head.revision], [true, "2", "1"]);
          if (isReadable) assertEquals(head.value, `${before + 1}`);
          else assertEquals(decodeHeader(head.value), undefined);
          assertEquals([await a.write("late"), (await a.fence(1, 99)).epoch], [false, "2"]);
          assertEquals([await a.write("late"), await b.write("next")], [false, true]);
          assertEquals((await (await one.leader("moving")).fence(3)).value, `${b.count}`);
          assertEquals(await one.rows(), before + 2);
        });

        test(`a write that waits for a fence changes nothing (${name})`, async () => {
          using one = await open();
          const [a, b] = [await one.leader(former), await one.leader(later)];
          await a.fence(1);
          await a.writeMany(before);
          const [, isWritten] = await one.overlap(b, () => b.fence(2), a, () => a.write());
          assertEquals([isWritten, await one.rows()], [false, before]);
          const { value } = await (await one.leader("moving")).fence(3);
          assertEquals(Number(value), before);
        });
      }
    }
  }

  for (const [kind, before] of [["0.7.0", 1], ["moving", 1], ["moving", 15]]) {
    test(`in one epoch, only a later fence or write voids a write (${kind}, after ${before})`, async () => {
      using one = await open();
      const [a, b] = [await one.leader(kind), await one.leader("moving")];
      await a.fence(1);
      await a.writeMany(before - 1);
      assertEquals((await one.overlap(b, () => b.fence(1, 0), a, () => a.write()))[1], true);
      await b.fence(1, 0);
      assertEquals(await one.overlap(b, () => b.write(), a, () => a.write("twin")), [true, false]);
      await a.fence(1, 50);
      assertEquals((await one.overlap(b, () => b.fence(1, 99), a, () => a.write()))[1], false);
      assertEquals([b.count, await b.write(), await one.rows()], [before + 1, true, before + 2]);
    });
  }

  test("an earlier release cannot write to a moved head in its epoch", async () => {
    using one = await open();
    const [a, b] = [await one.leader("moving"), await one.leader("0.7.0")];
    await a.fence(1);
    await b.fence(1, 5);
    for (b.revision of [0, 1, 5]) assertEquals(await b.write(), false);
    assert(await a.write());
  });

  for (const kinds of [["moving", "moving", "moving"]]) {
    test(`racing leaders continue each other's writes, and lose none (${kinds})`, async () => {
      using one = await open();
      const acknowledged = new Map();
      let epochs = 0;
      await Promise.all(kinds.map(async (kind) => {
        const leader = await one.leader(kind);
        while (acknowledged.size < 200) {
          await leader.fence(++epochs);
          for (let left = 20; left > 0 && await leader.write(); left--) {
            assert(!acknowledged.has(leader.count), `write ${leader.count} was overwritten`);
            acknowledged.set(leader.count, leader.epoch);
          }
          for (let trips = epochs % 7; trips > 0; trips--) await one.sql("SELECT 1");
        }
      }));
      const rows = await one.sql("SELECT substr(id, 20) AS key, value FROM DATA WHERE id ~ '/a/e'");
      assertEquals(new Map(rows.map(({ key, value }) => [+key, +value])), acknowledged);
      assertEquals(Math.max(...acknowledged.keys()), acknowledged.size);
    });
  }

  test("while a snapshot is held, writes of new keys read no more pages as they go on", async () => {
    using one = await open();
    const [leader, dump] = [await one.leader("moving"), await one.leader("moving")];
    const count = `SELECT pg_stat_get_xact_blocks_fetched('${one.table}'::regclass)
      + pg_stat_get_xact_blocks_fetched('${one.table}_pkey'::regclass) AS pages`;
    const fetched = async () => Number((await leader.client.query(count)).rows[0].pages);
    async function pagesAfter(writes) {
      await leader.writeMany(writes);
      await leader.client.query("BEGIN");
      const before = await fetched();
      await leader.writeMany(32);
      const pages = await fetched() - before;
      await leader.client.query("COMMIT");
      return pages;
    }
    await leader.fence(1);
    const usual = await pagesAfter(200);
    await dump.client.query("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1");
    const later = await pagesAfter(1_500);
    assert(usual > 0 && later < 1.5 * usual, `${usual} pages at first, and ${later} later`);
  });
});
