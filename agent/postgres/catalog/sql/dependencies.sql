-- Returns a database's dependencies on its host: extensions, and the collations of the database and its columns with
-- their versions. A locale is a collation created by initdb, so every server on a host with that locale has it.
SELECT 'extension', x.extname::text, coalesce(a.default_version, '')
FROM pg_extension x LEFT JOIN pg_available_extensions a ON a.name = x.extname
UNION
SELECT CASE WHEN c.oid < 16384 THEN 'locale' ELSE 'collation' END, c.collname::text,
  coalesce(pg_collation_actual_version(c.oid), '')
FROM pg_collation c
WHERE c.collname NOT IN ('default', 'C', 'POSIX') AND (
  c.oid IN (SELECT attcollation FROM pg_attribute WHERE attrelid >= 16384 AND attnum > 0 AND NOT attisdropped)
  OR c.oid = (SELECT l.oid FROM pg_database d, pg_collation l WHERE d.datname = current_database()
    AND CASE to_jsonb(d) ->> 'datlocprovider' WHEN 'i' THEN l.collname = 'und-x-icu' WHEN 'b' THEN false
      ELSE l.collprovider = 'c' AND lower(replace(l.collcollate, '-', '')) = lower(replace(d.datcollate, '-', '')) END
    ORDER BY length(l.collname), l.oid LIMIT 1))
ORDER BY 1, 2
