/**
 * The storage of persisted partitions in a PostgreSQL table.
 *
 * @module
 */
import type {
  Fence,
  FencedCopy,
  Head,
  PartitionStorage,
  PartitionWrite,
  StoredPage,
} from "../core/persistence/partition_storage.ts";
import { KeyValueError } from "../external/key_value.ts";
import { fromAscii } from "./ascii.ts";
import {
  DATA_FORMAT,
  DATA_TABLE_DEFINITION,
  DataStatements,
  inspectDataTable,
  PAGE_BYTES,
  PAGE_ROWS,
  parseFences,
  parsePage,
  partitionOf,
  PURGE_ROWS,
} from "./data_statements.ts";
import { postgresError } from "./failures.ts";
import type { Fields, Statement } from "./pipeline.ts";
import type { DataOperation, PostgresKeyValue } from "./postgres_key_value.ts";

/** One member's client. A missing table has no heads, and the next fence creates it. */
export class PostgresStorage implements PartitionStorage {
  readonly transactionBytes: number = 1024 * 1024;
  readonly #database: PostgresKeyValue;
  readonly #clusterName: string;
  #statements: { readonly lineage: string; readonly sql: DataStatements } | undefined;

  constructor(database: PostgresKeyValue, clusterName: string) {
    this.#database = database;
    this.#clusterName = clusterName;
  }

  get connections(): number {
    return this.#database.dataConnections;
  }

  async open(): Promise<void> {
    const database = this.#database;
    const [found] = await database.queryData("data_open", inspectDataTable) ?? [];
    if (found === undefined) return await database.createDataTable(DATA_TABLE_DEFINITION);
    if (Number(found.format ?? DATA_FORMAT) !== DATA_FORMAT) {
      throw new KeyValueError(
        "refused",
        `PostgreSQL has a table ${database.dataTable} of a later format: upgrade @ck/cluster`,
      );
    }
    if (found.may_write !== "true") throw postgresError({ code: "42501" }, database.dataTable);
  }

  async hasOtherLineage(lineage: string): Promise<boolean> {
    return (await this.#query("data_open", lineage, (sql) => sql.labels())).some(({ key }) => {
      const [, name, other] = /^(.*) (\w+)$/s.exec(fromAscii(key ?? "")) ?? [];
      return name === this.#clusterName && other !== lineage;
    });
  }

  async fence(
    lineage: string,
    fences: readonly Fence[],
  ): Promise<readonly Head[]> {
    await this.open();
    const rows = await this.#query("data_fence", lineage, (sql) => sql.fence(fences));
    if (rows.length < fences.length) {
      throw new KeyValueError(
        "away",
        `PostgreSQL has just lost rows of ${this.#database.dataTable}`,
      );
    }
    return rows.map(({ id, epoch, revision, value }) => ({
      partition: partitionOf(id!),
      epoch: Number(epoch),
      revision: Number(revision),
      header: value ? fromAscii(value) : null,
    }));
  }

  async verify(lineage: string, partitions: readonly number[]): Promise<readonly Fence[]> {
    const [found] = await this.#query("data_verify", lineage, (sql) => sql.fences(partitions));
    return found?.fences ? parseFences(found.fences) : [];
  }

  async write(
    lineage: string,
    writes: readonly PartitionWrite[],
    revision: number,
  ): Promise<readonly number[]> {
    const rows = await this.#query("data_write", lineage, (sql) => sql.write(writes, revision));
    return rows.map(({ id }) => partitionOf(id!));
  }

  async read(lineage: string, from: FencedCopy, cursor: string): Promise<StoredPage | undefined> {
    const [found] = await this.#query("data_read", lineage, (sql) => sql.read(from, cursor));
    if (found === undefined) return undefined;
    const rows = parsePage(found.page ?? "");
    const isLast = rows.length < PAGE_ROWS && Number(found.bytes) < PAGE_BYTES;
    return { rows, cursor: isLast ? undefined : found.last! };
  }

  async purge(lineage: string, keep: FencedCopy, timeMs: number): Promise<boolean> {
    const [found] = await this.#query("data_purge", lineage, (sql) => sql.purge(keep, timeMs));
    return Number(found?.count) === PURGE_ROWS;
  }

  async #query(
    op: DataOperation,
    lineage: string,
    build: (sql: DataStatements) => readonly Statement[],
  ): Promise<readonly Fields[]> {
    return await this.#database.queryData(op, (table) => {
      if (this.#statements?.lineage !== lineage) {
        this.#statements = { lineage, sql: new DataStatements(table, this.#clusterName, lineage) };
      }
      return build(this.#statements.sql);
    }) ?? [];
  }
}
