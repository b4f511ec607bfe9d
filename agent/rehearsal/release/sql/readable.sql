-- The relations that the current role may read, and the columns that it may read of others. What row-level security shows
-- can change with any write, so such a relation is listed with a version of the database.
SELECT pg_catalog.concat_ws(' ', nspname, relname, attname,
                            CASE WHEN pg_catalog.row_security_active(c.oid) THEN {version} END)
  FROM pg_catalog.pg_class c
  JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace
  LEFT JOIN pg_catalog.pg_attribute ON attrelid = c.oid AND attacl IS NOT NULL
   AND NOT pg_catalog.has_table_privilege(c.oid, 'SELECT')
 WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND relpersistence <> 't' AND nspname NOT IN ('pg_catalog', 'information_schema')
   AND pg_catalog.has_schema_privilege(n.oid, 'USAGE')
   AND (pg_catalog.has_table_privilege(c.oid, 'SELECT') OR pg_catalog.has_column_privilege(c.oid, attnum, 'SELECT'))
UNION ALL -- an approver has the privileges of PUBLIC only with this one
SELECT 'CONNECT' WHERE pg_catalog.has_database_privilege('public', pg_catalog.current_database(), 'CONNECT')
