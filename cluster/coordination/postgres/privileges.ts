/**
 * Keeps the tables from the roles that anyone can use: `PUBLIC`, and those as which a data API, such
 * as Supabase's, Neon's or PostgREST, serves its visitors. Default privileges can grant each new
 * table to them.
 *
 * @module
 */
import { listed } from "../../../kit/pure/words.ts";
import type { Fields, Statement } from "./pipeline.ts";

/**
 * The visitors' roles, except the member's own. PostgREST logs in as `authenticator` and assumes a
 * role for each request. One that bypasses row security serves the application's backend instead.
 */
const VISITORS = `(WITH RECURSIVE assumable (id) AS (
    SELECT roleid FROM pg_auth_members WHERE member = to_regrole('authenticator')
    UNION SELECT roleid FROM pg_auth_members, assumable WHERE member = id)
  SELECT oid AS id, rolname AS name, rolbypassrls AS bypasses FROM pg_roles
  WHERE rolname NOT IN (current_user, session_user)
    AND (rolname IN ('anon', 'anonymous', 'authenticated', 'web_anon')
      OR (oid IN (SELECT id FROM assumable) AND NOT rolbypassrls AND NOT rolsuper)))`;
const NEEDED = "SELECT, INSERT, UPDATE, DELETE";
/** Bounds a warning. The grants beyond it are reported once the others are revoked. */
const MAX_GRANTS = 32;

/** The grants on the tables `$1` and `$2` and on their columns, as the rest of a `FROM` clause. */
const GRANTS = `pg_class c,
  LATERAL (SELECT relacl UNION ALL SELECT attacl FROM pg_attribute WHERE attrelid = c.oid AND NOT attisdropped) lists (acl),
  aclexplode(acl)
WHERE c.oid IN (to_regclass($1), to_regclass($2))`;
const RELATION = "relnamespace::regnamespace || '.' || quote_ident(relname)";
/** Whether the member would keep its access to the table `c` without any public grant. */
const HAS_OWN_ACCESS = `(SELECT count(DISTINCT own.privilege_type) = 4 FROM aclexplode(relacl) own
  WHERE strpos('${NEEDED}', own.privilege_type) > 0 AND own.grantee NOT IN (SELECT id FROM ${VISITORS} v)
    AND CASE own.grantee WHEN 0 THEN false ELSE pg_has_role(own.grantee, 'USAGE') END)`;

/**
 * Serializes members that create a table together, so that the later ones fail with 42P07 alone.
 * Concurrent changes of its grants would fail too.
 */
const LOCK_TABLES: Statement = [
  "SELECT pg_advisory_xact_lock(hashtext('@ck/cluster'), hashtext('create table'))",
];

/** Returns the quoted `name` of each visitors' role, and of each role whose grants one inherits. */
export const EXISTING_API_ROLES: readonly Statement[] = [[
  `SELECT DISTINCT r.oid::regrole::text AS name FROM ${VISITORS} v, pg_roles r
  WHERE pg_has_role(v.id, r.oid, 'USAGE') AND r.rolname NOT IN (current_user, session_user)`,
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
    LOCK_TABLES,
    [`CREATE TABLE ${table} ${definition}`],
    [`REVOKE ALL ON ${table} FROM ${["PUBLIC", ...apiRoles.map(({ name }) => name)].join(", ")}`],
    [`GRANT ${NEEDED} ON ${table} TO CURRENT_USER`],
  ];
}

/**
 * Returns the quoted `relation` and `grantee` of each direct grant to a visitors' role that the
 * member may revoke, as it has the owner's rights, and does not need itself.
 */
export function revocableGrants(table: string, otherTable: string | null): readonly Statement[] {
  return [[
    `SELECT DISTINCT ${RELATION} AS relation, grantee::regrole::text FROM ${VISITORS} v, ${GRANTS}
      AND grantee = v.id AND grantee <> relowner AND grantor = relowner AND pg_has_role(relowner, 'USAGE')
      AND (NOT pg_has_role(v.id, 'USAGE') OR ${HAS_OWN_ACCESS})
    ORDER BY 1, 2 LIMIT ${MAX_GRANTS}`,
    table,
    otherTable,
  ]];
}

/** Revokes a row of {@link revocableGrants}. */
export function revokeGrant({ relation, grantee }: Fields): readonly Statement[] {
  return [LOCK_TABLES, [`REVOKE ALL ON ${relation} FROM ${grantee}`]];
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
    `SELECT DISTINCT ${RELATION} AS relation, r.name::text AS role,
      CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END AS grantee,
      grantor::regrole::text, relowner::regrole::text AS owner,
      CASE WHEN is_grantable THEN 'CASCADE' END AS cascade,
      CASE WHEN NOT ${HAS_OWN_ACCESS} THEN me::text END AS needy
    FROM to_regrole(quote_ident(current_user)) me,
      (SELECT 0::oid, 'public'::name, false UNION ALL SELECT * FROM ${VISITORS} v) r (id, name, bypasses),
      ${GRANTS} AND grantee NOT IN (relowner, me)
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
      // A plain REVOKE fails if the grantee has passed its grant on.
      const cascade = given.some(({ cascade }) => cascade) ? " CASCADE" : "";
      const grantees = distinct(given, "grantee").join(", ");
      const revoke = `REVOKE ALL ON ${table} FROM ${grantees}${cascade};`;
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
