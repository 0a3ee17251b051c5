/**
 * The SQL of persisted partitions, under the rules of `statements.ts`.
 *
 * Heads and rows share one table, so no dump, restore or truncation can separate them. A head's
 * `id` is `CLUSTER/PARTITION`, of a fixed length. A row's adds `/COPY/`, then `e` for an entry or `r`
 * for a request, and its key. With one key column, every access is a lookup or a range of the index.
 *
 * While any session holds a snapshot, PostgreSQL keeps all later versions of a row, and a lookup of its
 * `id` visits each. A head that every write updates would make writes slower without bound. So a fence
 * can move a head's revision and header to its **tip**, the row `CLUSTER/PARTITION.NUMBER`, whose number
 * grows every few writes. A descending scan finds the tip before the versions with earlier numbers.
 * A moved head keeps its epoch, and has no `revision`.
 *
 * Fencing holds for these reasons:
 *
 * 1. Every fence and write locks the head's row until it commits, so those of a partition are serial.
 * 2. A write that has waited for the lock sees the head as it is now. It updates the row that holds the
 *    revision only if the latest version of that row has its fence. Its snapshot may show an outdated
 *    tip, or none, but then the fence has changed, and the write fails as it should.
 * 3. A fence reads the tip in a statement after the one that locks, so it sees every earlier write.
 *
 * @module
 */
import { createHash } from "node:crypto";
import type {
  Fence,
  FencedCopy,
  PartitionWrite,
  StoredRow,
} from "../core/persistence/partition_storage.ts";
import { fromAscii, toAscii } from "./ascii.ts";
import type { Statement } from "./pipeline.ts";
import { endOf } from "./statements.ts";

export const DATA_FORMAT = 1;
export const PAGE_ROWS = 4_096;
export const PAGE_BYTES: number = 1024 * 1024;
export const PURGE_ROWS = 8_192;
/** A longer key is stored in the column `key`, and its hash in `id`. */
const MAX_INLINE_KEY_LENGTH = 256;
const CLUSTER_LENGTH = 10, PARTITION_LENGTH = 4;
/** The head of the row `id`. */
const HEAD_ID = `left(id, ${CLUSTER_LENGTH + 1 + PARTITION_LENGTH})`;
/** The `value` of a moved head. */
const MOVED = "'moved'";
/** Bounds the versions of one `id`. The updates in between need no index entry and no vacuum. */
const WRITES_PER_TIP = 16;
/** Statistics are far off while the table fills, and a scan would then read all of it for each commit. */
const INDEX_SETTINGS =
  "set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true)";
const USE_INDEX: Statement = [`SELECT ${INDEX_SETTINGS}`];
const USE_GENERIC_PLAN: Statement = [
  `SELECT ${INDEX_SETTINGS}, set_config('plan_cache_mode', 'force_generic_plan', true)`,
];

/** The definition of the table. The free space lets updates stay in their page, without index changes. */
export const DATA_TABLE_DEFINITION = `(id text COLLATE "C" PRIMARY KEY, key text, value text,
  position bigint, expires_ms bigint, epoch bigint, revision bigint) WITH (fillfactor = 70)`;

/** Returns the table's `format`, if it has been written to, and whether the role `may_write`. */
export function inspectDataTable(table: string): readonly Statement[] {
  const mayWrite = ["INSERT", "UPDATE", "DELETE"]
    .map((privilege) => `has_table_privilege($1::text, '${privilege}')`).join(" AND ");
  return [[
    `SELECT (SELECT value FROM ${table} WHERE id = 'format') AS format, (${mayWrite})::text AS may_write`,
    table,
  ]];
}

/** Statements on the partitions of one cluster. */
export class DataStatements {
  readonly #write: string;
  readonly #heads: string;
  /** Whether the head `$1` has the epoch `$2` and the revision `$3`. */
  readonly #holdsFence: string;
  readonly #table: string;
  readonly #label: string;
  readonly #cluster: string;

  constructor(table: string, clusterName: string, lineage: string) {
    this.#table = table;
    this.#write = writeStatement(table);
    this.#heads = headsQuery(table);
    this.#holdsFence =
      `EXISTS (SELECT FROM ${this.#heads} WHERE id = $1 AND epoch = $2 AND revision = $3)`;
    this.#label = toAscii(`${clusterName} ${lineage}`);
    this.#cluster = hash(this.#label).slice(0, CLUSTER_LENGTH);
  }

  /** Returns the `id`, `epoch`, `revision` and `value` of each head. Sorting avoids deadlocks. */
  fence(fences: readonly Fence[]): readonly Statement[] {
    const sorted = fences.toSorted((a, b) => a.partition - b.partition);
    const given = "unnest($1::text[], $2::bigint[], $3::bigint[]) AS given (id, epoch, revision)";
    const values = [
      `{${sorted.map(({ partition }) => this.#head(partition))}}`,
      `{${sorted.map(({ epoch }) => epoch)}}`,
      `{${sorted.map(({ revision }) => revision)}}`,
    ];
    return [
      [`INSERT INTO ${this.#table} (id, value) VALUES ('format', '${DATA_FORMAT}') ON CONFLICT DO NOTHING`],
      // It also locks the heads that it does not update.
      [
        `INSERT INTO ${this.#table} AS head (key, id, epoch, revision) SELECT $4::text, * FROM ${given}
        ON CONFLICT (id) DO UPDATE SET epoch = excluded.epoch,
          revision = CASE WHEN head.revision IS NOT NULL THEN excluded.revision END
        WHERE (head.epoch, head.revision) < (excluded.epoch, excluded.revision)`,
        ...values,
        this.#label,
      ],
      USE_INDEX,
      [
        `WITH due AS (SELECT id, tip_id, value, epoch, given.revision
          FROM ${this.#heads} JOIN ${given} USING (id, epoch)
          WHERE id = ANY($1::text[]) AND given.revision >= coalesce(heads.revision, 0)),
        tips AS (INSERT INTO ${this.#table} (id, value, position, epoch, revision)
          SELECT coalesce(tip_id, ${tipId("0")}), value, 0, epoch, revision FROM due
          ON CONFLICT (id) DO UPDATE SET value = excluded.value, epoch = excluded.epoch, revision = excluded.revision)
        UPDATE ${this.#table} SET value = ${MOVED}, revision = NULL
        WHERE id = ANY(ARRAY(SELECT id FROM due)) AND revision IS NOT NULL`,
        ...values,
      ],
      [
        `SELECT id, epoch::text, revision::text, value FROM ${this.#heads} WHERE id = ANY($1::text[])`,
        values[0]!,
      ],
    ];
  }

  /** Returns `fences` for {@link parseFences}. It is compact, since idle leaders run it once a lease. */
  fences(partitions: readonly number[]): readonly Statement[] {
    return [USE_INDEX, [
      `SELECT string_agg(concat(right(id, ${PARTITION_LENGTH})::int, ' ', epoch, ' ', revision), ',') AS fences
      FROM ${this.#heads}
      WHERE id = ANY(ARRAY(SELECT $1 || lpad(unnest($2::text[]), ${PARTITION_LENGTH}, '0')))`,
      `${this.#cluster}/`,
      `{${partitions}}`,
    ]];
  }

  /** Returns the `key` of one head of each cluster, which is its name and lineage. It skips through the index. */
  labels(): readonly Statement[] {
    const first = (from: string): string =>
      `(SELECT id, key FROM ${this.#table} WHERE id >= ${from} ORDER BY id LIMIT 1)`;
    return [USE_INDEX, [`WITH RECURSIVE head AS (${first("''")} UNION ALL
        SELECT later.* FROM head, LATERAL ${
          first(`left(head.id, ${CLUSTER_LENGTH}) || '0'`)
        } AS later)
      SELECT key FROM head LIMIT ${PAGE_ROWS}`]];
  }

  /** Returns the `id` of each head that had its fence. */
  write(writes: readonly PartitionWrite[], revision: number): readonly Statement[] {
    const heads = writes.map(({ partition }) => this.#head(partition));
    const fences = writes.map((one, at) => `${heads[at]}:${one.epoch}:${one.revision}`);
    let ids = "", keys = "", values = "", positions = "", expiries = "", deleted = "";
    for (const write of writes) {
      const prefix = this.#copy(write);
      for (const row of write.rows) {
        const key = toAscii(row.key);
        const isLong = key.length > MAX_INLINE_KEY_LENGTH;
        const id = `${prefix}${row.isRequest ? "r" : "e"}${isLong ? `~#${hash(key)}` : key}\n`;
        if (row.text === null) {
          deleted += id;
          continue;
        }
        ids += id;
        keys += isLong ? `${key}\n` : "\n";
        values += row.text === undefined ? "\n" : `${toAscii(row.text)}\n`;
        positions += row.text === undefined ? "NULL," : `${row.position},`;
        expiries += row.expiresAtMs === Infinity ? "NULL," : `${Math.ceil(row.expiresAtMs)},`;
      }
    }
    const headers = writes.map(({ header }) => `${toAscii(header)}\n`).join("");
    return [USE_GENERIC_PLAN, [
      this.#write,
      revision,
      `{${heads}}`,
      `{${fences}}`,
      ...[headers, ids, keys, values, deleted].map((lines) => lines.slice(0, -1)),
      ...[positions, expiries].map((numbers) => `{${numbers.slice(0, -1)}}`),
    ]];
  }

  /** Returns one row if the fence holds: its `page` for {@link parsePage}, and the `bytes` of its values. */
  read(from: FencedCopy, cursor: string): readonly Statement[] {
    const prefix = this.#copy(from);
    return [USE_INDEX, [
      `SELECT max(total)::text AS bytes, substr(max(id), $6::int) AS last,
        string_agg(concat(substr(id, $6::int), chr(10), key, chr(10), value, chr(10), position, chr(10), expires_ms), chr(10)) AS page
      FROM (SELECT *, sum(size) OVER (ORDER BY id ROWS UNBOUNDED PRECEDING) AS total FROM (
        SELECT *, coalesce(octet_length(value), 0) + coalesce(octet_length(key), 0) AS size FROM ${this.#table}
        WHERE id > $4 AND id < $5 ORDER BY id LIMIT ${PAGE_ROWS}
      ) AS limited) AS summed WHERE total - size < ${PAGE_BYTES} HAVING ${this.#holdsFence}`,
      ...this.#fenceValues(from),
      prefix + cursor,
      endOf(prefix),
      prefix.length + 1,
    ]];
  }

  /** Returns the `count` of deleted rows. */
  purge(keep: FencedCopy, timeMs: number): readonly Statement[] {
    const kept = this.#copy(keep);
    const ids = `SELECT id FROM ${this.#table}`;
    // The last condition is checked again for a request that a new leader has just rewritten.
    return [USE_INDEX, [
      `WITH removed AS (DELETE FROM ${this.#table} WHERE id = ANY(ARRAY(
        ${ids} WHERE id >= $1 || '/' AND id < $4
        UNION ALL ${ids} WHERE id >= $5 AND id < $1 || '0'
        UNION ALL ${ids} WHERE id >= $4 || 'r' AND id < $4 || 's' AND expires_ms <= $6 LIMIT ${PURGE_ROWS}
      )) AND ${this.#holdsFence} AND (NOT starts_with(id, $4) OR expires_ms <= $6) RETURNING 1)
      SELECT count(*)::text FROM removed`,
      ...this.#fenceValues(keep),
      kept,
      endOf(kept),
      Math.floor(timeMs),
    ]];
  }

  #fenceValues({ partition, epoch, revision }: Fence): readonly (string | number)[] {
    return [this.#head(partition), epoch, revision];
  }

  #head(partition: number): string {
    return `${this.#cluster}/${String(partition).padStart(PARTITION_LENGTH, "0")}`;
  }

  #copy({ partition, copy }: FencedCopy): string {
    return `${this.#head(partition)}/${copy}/`;
  }
}

/** The partition of a head. */
export function partitionOf(id: string): number {
  return Number(id.slice(-PARTITION_LENGTH));
}

/** Each fence is three numbers. */
export function parseFences(text: string): Fence[] {
  return text.split(",").map((fence) => {
    const [partition, epoch, revision] = fence.split(" ").map(Number) as [number, number, number];
    return { partition, epoch, revision };
  });
}

/** Each row of a page has five lines. */
export function parsePage(page: string): StoredRow[] {
  const fields = page.split("\n");
  const rows: StoredRow[] = [];
  for (let at = 0; at + 4 < fields.length; at += 5) {
    const id = fields[at]!;
    rows.push({
      isRequest: id[0] === "r",
      key: fromAscii(fields[at + 1] || id.slice(1)),
      text: fields[at + 2] ? fromAscii(fields[at + 2]!) : null,
      position: Number(fields[at + 3]),
      expiresAtMs: Number(fields[at + 4] || Infinity),
    });
  }
  return rows;
}

/** The `id` of a tip of the head of the row `id`, after a number of writes. */
function tipId(writes: string): string {
  return `${HEAD_ID} || '.' || lpad(to_hex((${writes}) / ${WRITES_PER_TIP}), 16, '0')`;
}

/** Selects from the tip of the row `head`. */
function tipQuery(table: string, columns: string): string {
  return `(SELECT ${columns} FROM ${table}
    WHERE id > head.id || '.' AND id < head.id || '/' ORDER BY id DESC LIMIT 1)`;
}

/** The relation `heads`, in which moved heads have the `revision` and `value` of their tips. */
function headsQuery(table: string): string {
  const isMoved = `(head.revision IS NULL OR head.value = ${MOVED})`;
  return `(SELECT head.id, head.epoch, tip.id AS tip_id,
      coalesce(head.revision, CASE WHEN tip.epoch = head.epoch THEN tip.revision END) AS revision,
      CASE WHEN ${isMoved} AND tip.id IS NOT NULL THEN tip.value ELSE head.value END AS value
    FROM ${table} AS head LEFT JOIN LATERAL ${tipQuery(table, "*")} AS tip ON true) AS heads`;
}

/** In a parameter of lines, an empty line is NULL. A tip's `position` counts its writes, and a head has none. */
function writeStatement(table: string): string {
  const lines = (parameter: number): string => `string_to_array($${parameter}, chr(10), '')`;
  const isWon = `${HEAD_ID} = ANY(ARRAY(TABLE won))`;
  return `WITH head AS (SELECT ctid, id, revision FROM ${table} WHERE id = ANY($2::text[]) FOR NO KEY UPDATE),
    won AS (UPDATE ${table} SET id = coalesce(${
      tipId("position + 1")
    }, id), position = position + 1,
        revision = $1, value = (SELECT ${lines(4)})[array_position($2::text[], ${HEAD_ID})]
      WHERE ctid = ANY(ARRAY(SELECT CASE WHEN revision IS NULL THEN ${
        tipQuery(table, "ctid")
      } ELSE ctid END FROM head))
        AND concat_ws(':', ${HEAD_ID}, epoch, revision) = ANY($3::text[]) RETURNING ${HEAD_ID} AS id),
    put AS (INSERT INTO ${table} AS stored (id, key, value, position, expires_ms)
      SELECT * FROM unnest(${
        [5, 6, 7].map(lines)
      }, $9::bigint[], $10::bigint[]) AS given (id) WHERE ${isWon}
      ON CONFLICT (id) DO UPDATE SET value = coalesce(excluded.value, stored.value),
        position = coalesce(excluded.position, stored.position), expires_ms = excluded.expires_ms),
    removed AS (DELETE FROM ${table}
      WHERE id = ANY(ARRAY(SELECT id FROM unnest(${lines(8)}) AS id WHERE ${isWon})))
    TABLE won`;
}

function hash(ascii: string): string {
  return createHash("sha256").update(ascii).digest("base64url");
}
