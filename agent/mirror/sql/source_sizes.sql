-- The sizes that VACUUM, ANALYZE and the like have stored.
SELECT coalesce(pg_catalog.json_agg(pg_catalog.json_build_object(
  'oid', oid, 'relpages', relpages, 'reltuples', reltuples, 'relallvisible', relallvisible)), '[]')::text
FROM pg_catalog.pg_class WHERE oid >= 16384 AND relkind IN ('r', 'p', 'm', 't', 'i', 'I')
