-- The queries that measure a database: the rows of every table, and the children per parent for every foreign key.
-- A partition is counted for the forecast, but only its partitioned table is compared.
SELECT CASE WHEN c.relispartition THEN 'partition' ELSE 'rows' END, n.nspname || '.' || c.relname, '',
       format('SELECT count(*)::float8, 0::float8 FROM %s %I.%I', CASE c.relkind WHEN 'r' THEN 'ONLY' END,
              n.nspname, c.relname)
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
 WHERE c.relkind IN ('r', 'p') AND n.nspname NOT LIKE 'pg\_%' AND n.nspname <> 'information_schema'
UNION ALL
SELECT 'fan-out', n.nspname || '.' || c.relname, k.conname::text,
       format('SELECT coalesce(avg(n), 0)::float8, coalesce(percentile_disc(0.99) WITHIN GROUP (ORDER BY n), 0)::float8 '
              'FROM (SELECT count(*) AS n FROM %s %I.%I WHERE (%s) IS NOT NULL GROUP BY %4$s) s',
              CASE c.relkind WHEN 'r' THEN 'ONLY' END, n.nspname, c.relname,
              (SELECT string_agg(quote_ident(attname), ', ') FROM pg_attribute
                WHERE attrelid = c.oid AND attnum = ANY (k.conkey)))
  FROM pg_constraint k JOIN pg_class c ON c.oid = k.conrelid JOIN pg_namespace n ON n.oid = c.relnamespace
 WHERE k.contype = 'f' AND k.conparentid = 0
 ORDER BY 1 DESC, 2, 3
