-- Returns the files of this database's most accessed relations, busiest first. Relations with a conflicting held or
-- pending lock are skipped, because reading their size would block.
SELECT (SELECT oid FROM pg_database WHERE datname = current_database())::int8,
  CASE WHEN reltablespace = 0 THEN 1663 ELSE reltablespace END::int8, file::int8, pages, fetched / pages::float8
FROM (SELECT reltablespace, pg_relation_filenode(oid) AS file,
    pg_relation_size(oid) / current_setting('block_size')::int8 AS pages, pg_stat_get_blocks_fetched(oid) AS fetched
  FROM pg_class WHERE relkind IN ('r', 'i', 't', 'm') AND relpersistence = 'p' AND NOT relisshared
    AND oid NOT IN (SELECT relation FROM pg_locks WHERE relation IS NOT NULL AND mode = 'AccessExclusiveLock')
  OFFSET 0) r -- read the size last
WHERE fetched > 0 AND pages > 0 AND file IS NOT NULL
ORDER BY 5 DESC
