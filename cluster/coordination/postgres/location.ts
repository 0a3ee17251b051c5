/**
 * Finds the table once, so that no later query depends on a `search_path` or role that the
 * application has left on a connection.
 *
 * @module
 */
import { KeyValueError } from "../external/key_value.ts";
import type { Fields, Statement } from "./pipeline.ts";
import { Statements } from "./statements.ts";

/** The table's schema, and the role that accesses it. */
export interface Location {
  readonly schema: string;
  /** `undefined`: the role that a new connection has. */
  readonly role: string | undefined;
}

/** Options of {@link locate}. */
export interface LocateOptions {
  /** `name` or `schema.name`. */
  readonly table: string;
  /** The prefix of the cluster's keys. */
  readonly prefix: string;
  /** The role that the application set on the connection, which may be the only one with access. */
  readonly inheritedRole: string | undefined;
  readonly query: (
    statements: readonly Statement[],
    role: string | undefined,
  ) => Promise<readonly Fields[]>;
}

interface Candidate extends Location {
  /** Whether the schema is named by `table`, or is on the default search path. */
  readonly isDefault: boolean;
  readonly exists: boolean;
  /** Whether the role can use the table, or else create it. */
  readonly isUsable: boolean;
}

/**
 * Chooses the explicit schema, else the table that holds this cluster, else the default search path.
 *
 * @throws {KeyValueError} `refused` if several tables hold the cluster, or there is no schema.
 */
export async function locate(options: LocateOptions): Promise<Location> {
  const { table, prefix, inheritedRole, query } = options;
  const [name, explicit] = table.split(".").reverse() as [string, string?];
  const holders = new Map<string, Candidate>();
  const [defaults, unused]: [Candidate[], Candidate[]] = [[], []];
  for (const role of new Set([undefined, inheritedRole])) {
    const candidates = (await query([candidateSchemas(name, explicit)], role)).map((row) => ({
      schema: row.schema!,
      role,
      isDefault: row.is_default === "true",
      exists: row.has_table === "true",
      isUsable: row.is_usable === "true",
    }));
    const onPath = candidates.filter(({ isDefault }) => isDefault);
    if (onPath.length > 0) defaults.push(onPath.find(({ exists }) => exists) ?? onPath[0]!);
    for (const one of candidates) {
      if (!one.exists || !one.isUsable || holders.has(one.schema)) continue;
      const rows = await query(new Statements(one.schema, name).exists(prefix), role);
      if (rows.length > 0) holders.set(one.schema, one);
      else unused.push(one);
    }
  }
  if (holders.size > 1) {
    const tables = [...holders.keys()].slice(0, 5).map((one) => JSON.stringify(`${one}.${name}`));
    throw new KeyValueError(
      "refused",
      `PostgreSQL holds this cluster in ${holders.size} tables (${
        tables.join(", ")
      }): set 'table' to the right one`,
    );
  }
  // A role that may create nothing can have been granted one table elsewhere.
  const granted = unused.every(({ schema }) => schema === unused[0]!.schema)
    ? unused[0]
    : undefined;
  const chosen = [...holders.values()][0] ?? defaults.find(({ isUsable }) => isUsable) ?? granted ??
    defaults[0];
  if (chosen !== undefined) return chosen;
  throw new KeyValueError(
    "refused",
    `PostgreSQL has no schema for ${table}: create one, or correct 'table'`,
  );
}

/**
 * Lists the default schemas in order, then the others that have such a table. A path in the pool's
 * startup options is deliberate, as for a staging environment, so the search stays within it.
 */
function candidateSchemas(name: string, explicit: string | undefined): Statement {
  const path = "CASE WHEN $2::text IS NULL THEN current_schemas(false)::text[] ELSE ARRAY[$2] END";
  const mayUse = ["SELECT", "INSERT", "UPDATE", "DELETE"].map((privilege) =>
    `has_table_privilege(c.oid, '${privilege}')`
  ).join(" AND ");
  return [
    `SELECT nspname::text AS schema, (place IS NOT NULL)::text AS is_default,
      (c.oid IS NOT NULL)::text AS has_table,
      (has_schema_privilege(n.oid, 'USAGE') AND CASE
        WHEN c.oid IS NULL THEN has_schema_privilege(n.oid, 'CREATE')
        ELSE ${mayUse} AND 3 = (SELECT count(*) FROM pg_attribute
          WHERE attrelid = c.oid AND attname IN ('key', 'value', 'stamp'))
      END)::text AS is_usable
    FROM pg_namespace n CROSS JOIN array_position(${path}, nspname::text) AS place
      LEFT JOIN pg_class c ON relnamespace = n.oid AND relname = $1::text::name
    WHERE place IS NOT NULL OR ($2::text IS NULL AND relkind = 'r' AND relpersistence <> 't'
      AND (SELECT source FROM pg_settings WHERE name = 'search_path') <> 'client')
    ORDER BY place, nspname`,
    name,
    explicit ?? null,
  ];
}
