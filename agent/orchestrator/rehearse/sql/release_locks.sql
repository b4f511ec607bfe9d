-- The locks on tables, indexes and sequences that session $1 has or waits for, and all other sessions that wait, with
-- those that they wait for. A file that grows, and a row, have locks of the same modes, which hold up nobody else.
SELECT now.at, now.wal, l.*
  FROM (SELECT clock_timestamp() AS at, (pg_current_wal_insert_lsn() - '0/0')::bigint AS wal) now
  LEFT JOIN LATERAL (
    SELECT l.pid::int,
           coalesce(CASE WHEN c.relkind IN ('i', 'I') THEN 'index ' WHEN c.relkind = 'S' THEN 'sequence ' ELSE '' END
             || c.oid::regclass::text, ''),
           l.mode, l.granted, l.waitstart,
           CASE WHEN l.granted THEN '{}' ELSE pg_blocking_pids(l.pid) END,
           coalesce(a.application_name ~ '^foreshadow load (?!watch)', false)
      FROM pg_locks l
      JOIN pg_stat_activity a USING (pid)
      LEFT JOIN pg_class c ON c.oid = l.relation AND a.datname = current_database()
                          AND c.relkind IN ('r', 'p', 'm', 'v', 'f', 'i', 'I', 'S')
                          AND c.relnamespace NOT IN ('pg_catalog'::regnamespace, 'pg_toast'::regnamespace)
     WHERE CASE WHEN l.pid = $1 THEN c.oid IS NOT NULL AND l.locktype = 'relation' ELSE NOT l.granted END) l ON true
