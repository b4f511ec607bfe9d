-- Whether each of the roles $1 has each privilege on each relation.
SELECT r.rolname::text, access, format('%I.%I', n.nspname, c.relname),
       has_schema_privilege(r.oid, n.oid, 'USAGE') AND
       CASE c.relkind WHEN 'S' THEN has_sequence_privilege(r.oid, c.oid, access)
                      ELSE has_table_privilege(r.oid, c.oid, access) END
  FROM pg_roles r, pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace,
       unnest(CASE c.relkind WHEN 'S' THEN '{USAGE}' ELSE '{SELECT,INSERT,UPDATE,DELETE}' END::text[]) access
 WHERE r.rolname = ANY ($1) AND c.oid >= 16384 AND c.relkind IN ('r', 'p', 'v', 'm', 'S')
