/** Keeps other roles away from the tables, which contain the server's private keys. */
import type { ProblemLog } from '../../hosting/catalog/server-settings.ts';
import type { Connections } from './connections.ts';
import { dataTables, prefixOf } from './migrations.ts';

const tablesOf = (schema: string): string[] => [...dataTables, 'migrations'].map((table) => prefixOf(schema) + table);

/** Returns a query for the privileges on the tables and their columns, apart from those of the owner. */
function grantsIn(schema: string): string {
  const tables = tablesOf(schema).map((table) => `'${table}'::regclass`);
  return `SELECT grantee, privilege_type, relowner,
      CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END AS name
    FROM pg_class c,
      LATERAL (SELECT relacl UNION ALL SELECT attacl FROM pg_attribute WHERE attrelid = c.oid) lists (list),
      aclexplode(list)
    WHERE c.oid IN (${tables.join(', ')}) AND grantee <> relowner`;
}

const revokeFrom = (schema: string): string => `REVOKE ALL ON ${tablesOf(schema).join(', ')} FROM`;

/** Returns the statement that revokes what `ALTER DEFAULT PRIVILEGES` has granted on the new tables. */
export const revokeDefaultGrants = (schema: string): string => `DO $$ DECLARE _name text; BEGIN
  FOR _name IN SELECT DISTINCT name FROM (${grantsIn(schema)}) grants LOOP
    EXECUTE '${revokeFrom(schema)} ' || _name;
  END LOOP;
END $$`;

/**
 * Warns of roles that have privileges on the tables, unless they appear to run a server: the roles through which this
 * one has access, and login roles with exactly the privileges in the guide. An owner needs no other role for access,
 * and on Supabase it is a member of those of the HTTP API.
 */
export async function warnOfGrants(sql: Connections, schema: string, logProblem: ProblemLog): Promise<void> {
  const rows = await sql.query(
    `SELECT name FROM (${grantsIn(schema)}) grants LEFT JOIN pg_roles r ON r.oid = grantee
     WHERE grantee = 0 OR NOT (
       rolname = current_user OR pg_has_role(r.oid, relowner, 'USAGE') OR
       (pg_has_role(r.oid, 'USAGE') AND NOT pg_has_role(relowner, 'USAGE'))
     )
     GROUP BY name, rolcanlogin HAVING rolcanlogin IS NOT TRUE
       OR array_agg(DISTINCT privilege_type ORDER BY privilege_type) <> '{DELETE,INSERT,SELECT,UPDATE}'
     ORDER BY name`,
  );
  if (rows.length === 0) return;
  const roles = rows.map(([name]) => name).join(', ');
  logProblem(
    'privileges',
    `other roles have privileges on the tables with the server's private keys and all data: ${roles}. Unless they ` +
      `run this server or back it up, run: ${revokeFrom(schema)} ${roles} CASCADE;`,
  );
}
