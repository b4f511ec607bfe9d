-- A superuser changes wal_level, which needs a restart. These settings would otherwise need a second one.
-- The list of libraries comes from the configuration files, which may hold a change that awaits a restart.
WITH next AS (
  SELECT coalesce((SELECT setting FROM pg_file_settings WHERE lower(name) = 'shared_preload_libraries'
    ORDER BY seqno DESC LIMIT 1), '') AS list),
libraries AS (
  SELECT coalesce(replace(m[1], '""', '"'), m[2]) AS library, n
  FROM next, regexp_matches(list, '"((?:[^"]|"")*)"|([^",\s](?:[^,]*[^,\s])?)', 'g') WITH ORDINALITY AS found (m, n))
SELECT 'ALTER SYSTEM SET shared_preload_libraries = ' || concat_ws(', ',
    (SELECT string_agg(quote_literal(library), ', ' ORDER BY n) FROM libraries WHERE library <> ''),
    quote_literal('pg_stat_statements'))
  WHERE :loadable AND NOT EXISTS (SELECT FROM libraries WHERE library ~ '(^|/)pg_stat_statements(\.so)?$')
    AND (SELECT source FROM pg_settings WHERE name = 'shared_preload_libraries') <> 'command line' \gexec
-- max_wal_senders is raised only from 0, because a standby stops if its own value is lower than the primary's.
SELECT format('ALTER SYSTEM SET %s = %s', name, setting::int + 10) FROM pg_settings
  WHERE source <> 'command line' AND NOT pending_restart AND (name = 'max_wal_senders' AND setting = '0'
    OR name = 'max_replication_slots' AND setting = (SELECT count(*) FROM pg_replication_slots)::text)
  ORDER BY name \gexec
