-- Resolves the relation names in $1 and returns their row counts and row widths.
SELECT r.name, r.oid::oid, (pg_identify_object('pg_class'::regclass, r.oid, 0)).identity,
       size.rows, size.bytes / greatest(size.rows, 1)
  FROM (SELECT name, CASE WHEN parts[2] IS NULL THEN to_regclass(name) -- which fails for a schema without USAGE
                          ELSE (SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
                                 WHERE nspname = parts[1]::name AND relname = parts[2]::name) END AS oid
          FROM unnest($1::text[]) name, parse_ident(name) parts) r
  CROSS JOIN LATERAL (SELECT coalesce(sum(greatest(CASE WHEN p.reltuples < 1e13 THEN p.reltuples END,
                               pg_relation_size(p.oid) / 200)), 0)::float8 AS rows,
                             coalesce(sum(pg_table_size(p.oid)), 0)::float8 AS bytes
                        FROM pg_class p WHERE p.oid = r.oid
                          OR p.oid IN (SELECT relid FROM pg_partition_tree(r.oid))) size
 WHERE r.oid IS NOT NULL
