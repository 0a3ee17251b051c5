// @ts-nocheck: test code
/**
 * The fence and the write of releases 0.3.0 to 0.7.0, whose SQL must not be changed here.
 *
 * @module
 */
import type { Fence, PartitionWrite } from "../core/persistence/partition_storage.ts";
import { DataStatements } from "./data_statements.ts";
import type { Statement } from "./pipeline.ts";

/** Keeps the parameters of the current statements, which are those of the releases. */
export class ReleasedStatements extends DataStatements {
  #table;

  constructor(table, clusterName, lineage) {
    super(table, clusterName, lineage);
    this.#table = table;
  }

  override fence(fences: readonly Fence[]): readonly Statement[] {
    const [format, [, ids, epochs, revisions, label]] = super.fence(fences);
    return [format, [
      `INSERT INTO ${this.#table} AS head (key, id, epoch, revision)
        SELECT $1::text, * FROM unnest($2::text[], $3::bigint[], $4::bigint[])
        ON CONFLICT (id) DO UPDATE SET epoch = excluded.epoch, revision = excluded.revision
        WHERE (head.epoch, head.revision) < (excluded.epoch, excluded.revision)`,
      ...[label, ids, epochs, revisions],
    ], [
      `SELECT id, epoch::text, revision::text, value FROM ${this.#table} WHERE id = ANY($1::text[])`,
      ids,
    ]];
  }

  override write(writes: readonly PartitionWrite[], revision: number): readonly Statement[] {
    const [settings, [, ...values]] = super.write(writes, revision);
    const table = this.#table;
    const lines = (parameter) => `string_to_array($${parameter}, chr(10), '')`;
    const isWon = "left(id, 15) = ANY(ARRAY(TABLE won))";
    return [settings, [
      `WITH won AS (UPDATE ${table} SET revision = $1, value = (SELECT ${
        lines(4)
      })[array_position($2::text[], id)]
      WHERE id = ANY($2::text[]) AND concat_ws(':', id, epoch, revision) = ANY($3::text[]) RETURNING id),
    put AS (INSERT INTO ${table} AS stored (id, key, value, position, expires_ms)
      SELECT * FROM unnest(${
        [5, 6, 7].map(lines)
      }, $9::bigint[], $10::bigint[]) AS given (id) WHERE ${isWon}
      ON CONFLICT (id) DO UPDATE SET value = coalesce(excluded.value, stored.value),
        position = coalesce(excluded.position, stored.position), expires_ms = excluded.expires_ms),
    removed AS (DELETE FROM ${table}
      WHERE id = ANY(ARRAY(SELECT id FROM unnest(${lines(8)}) AS id WHERE ${isWon})))
    TABLE won`,
      ...values,
    ]];
  }
}
