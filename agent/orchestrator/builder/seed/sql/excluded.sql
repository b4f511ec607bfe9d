-- Returns the tables and columns of the exclusions in $1, and whether the table must stay empty.
SELECT DISTINCT c.oid::int8, coalesce(a.attnum, 0)::int, nspname || '.' || relname, e."Column", empty, e."Inherited",
  coalesce(attidentity <> '', false)
FROM json_to_recordset($1::text::json) e ("Schema" name, "Table" name, "Column" text, "Inherited" bool)
JOIN pg_namespace n ON nspname = e."Schema"
JOIN pg_class c ON relnamespace = n.oid AND relname = e."Table" AND relkind IN ('r', 'p')
LEFT JOIN pg_attribute a ON attrelid = c.oid AND attname = e."Column",
LATERAL (SELECT NOT e."Inherited" AND (e."Column" = ''
  OR EXISTS ( -- the columns of a partition key depend on their table
    SELECT FROM pg_partition_ancestors(c.oid) p JOIN pg_attribute k ON (k.attrelid, k.attname) = (p.relid, a.attname)
    JOIN pg_depend d ON (classid, objid, objsubid, deptype) = (c.tableoid, k.attrelid, k.attnum, 'i'))) AS empty) x
WHERE e."Column" = '' OR a.attnum > 0
ORDER BY 3, 2
