/**
 * Keeps the tables from the roles that anyone can use: `PUBLIC`, and `anon` and `authenticated`, as
 * which Supabase serves its Data API. Default privileges can grant each new table to them.
 *
 * @module
 */
import { listed } from "../../../kit/pure/words.ts";
import type { Fields, Statement } from "./pipeline.ts";

const API_ROLES = "ARRAY['anon', 'authenticated']";
const NEEDED = "SELECT, INSERT, UPDATE, DELETE";
/** Bounds a warning. The grants beyond it are reported once the others are revoked. */
const MAX_GRANTS = 32;

/** Serializes members that create a table together, so that the later ones fail with 42P07 alone. */
const LOCK_CREATION: Statement = [
  "SELECT pg_advisory_xact_lock(hashtext('@ck/cluster'), hashtext('create table'))",
];

/** Returns the `name` of each of the API's roles that exists, unless it is the member's. */
export const EXISTING_API_ROLES: readonly Statement[] = [[
  `SELECT name FROM unnest(${API_ROLES}) AS name WHERE to_regrole(name) IS NOT NULL AND name <> current_user`,
]];

/**
 * Creates a table that is never visible with public grants. It fails if the table exists, since
 * `IF NOT EXISTS` would go on to revoke an operator's grants. The last statement serves an owner
 * whose default privileges give it access only through a public role.
 *
 * @param apiRoles The rows of {@link EXISTING_API_ROLES}. Revoking from a missing role is an error.
 */
export function createPrivateTable(
  table: string,
  definition: string,
  apiRoles: readonly Fields[],
): readonly Statement[] {
  return [
    LOCK_CREATION,
    [`CREATE TABLE ${table} ${definition}`],
    [`REVOKE ALL ON ${table} FROM ${["PUBLIC", ...apiRoles.map(({ name }) => name)].join(", ")}`],
    [`GRANT ${NEEDED} ON ${table} TO CURRENT_USER`],
  ];
}

/**
 * Returns a row for each grant on a table or its columns that a public role can use, itself or as
 * a member of the `grantee`. That takes access to the schema, and a policy if the table has row-level
 * security. The grants of the owner and of the member must stay, so they are left out. All names are
 * quoted. `needy` is the member's role, if it lacks grants of its own.
 */
export function publicGrants(table: string, otherTable: string | null): readonly Statement[] {
  const appliesTo = (role: string): string =>
    `CASE WHEN ${role} = 0 THEN true WHEN r.id <> 0 THEN pg_has_role(r.id, ${role}, 'USAGE') END`;
  return [[
    `SELECT DISTINCT relnamespace::regnamespace || '.' || quote_ident(relname) AS relation, r.name::text AS role,
      CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END AS grantee,
      grantor::regrole::text, relowner::regrole::text AS owner,
      (SELECT me::text FROM aclexplode(relacl) own WHERE own.grantee = me
        AND strpos('${NEEDED}', own.privilege_type) > 0 HAVING count(DISTINCT own.privilege_type) < 4) AS needy
    FROM pg_class c, to_regrole(quote_ident(current_user)) me,
      (SELECT 0::oid, 'public'::name, false UNION ALL SELECT oid, rolname, rolbypassrls FROM pg_roles
        WHERE rolname = ANY(${API_ROLES}) AND rolname <> current_user) r (id, name, bypasses),
      LATERAL (SELECT relacl UNION ALL SELECT attacl FROM pg_attribute WHERE attrelid = c.oid AND NOT attisdropped) lists (acl),
      aclexplode(acl)
    WHERE c.oid IN (to_regclass($1), to_regclass($2)) AND grantee NOT IN (relowner, me)
      AND ${appliesTo("grantee")} AND has_schema_privilege(r.name, relnamespace, 'USAGE')
      AND (NOT relrowsecurity OR bypasses OR EXISTS (SELECT FROM pg_policy, unnest(polroles) target
        WHERE polrelid = c.oid AND polpermissive AND ${appliesTo("target")}))
    ORDER BY 1, 2, 3, 4 LIMIT ${MAX_GRANTS}`,
    table,
    otherTable,
  ]];
}

/** One line for each table in the rows of {@link publicGrants}. It ends with the SQL that protects the table. */
export function describeGrants(rows: readonly Fields[]): readonly string[] {
  return [...Map.groupBy(rows, ({ relation }) => relation)].map(([table, grants]) => {
    const { owner, needy } = grants[0]!;
    const roles = distinct(grants, "role").map((role) => role === "public" ? "PUBLIC" : role);
    // Only its grantor can revoke a grant.
    const revokes = [...Map.groupBy(grants, ({ grantor }) => grantor)].map(([grantor, given]) => {
      const revoke = `REVOKE ALL ON ${table} FROM ${distinct(given, "grantee").join(", ")};`;
      return grantor === owner ? revoke : `SET ROLE ${grantor}; ${revoke} RESET ROLE;`;
    });
    const sql = [...needy ? [`GRANT ${NEEDED} ON ${table} TO ${needy};`] : [], ...revokes];
    return `PostgreSQL grants the table ${table} to ${listed(roles, ", ")}, ` +
      `so others may read or change this cluster. As ${owner}, run: ${sql.join(" ")}`;
  });
}

function distinct(rows: readonly Fields[], column: string): readonly string[] {
  return [...new Set(rows.map((row) => row[column]!))];
}
