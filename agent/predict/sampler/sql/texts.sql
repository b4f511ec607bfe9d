-- Other databases can have the same query ID for another text.
SELECT DISTINCT ON (queryid) queryid, left(query, $2), length(query) > $2
  FROM %[1]s.pg_stat_statements(true)
 WHERE queryid = ANY($1) AND query IS NOT NULL
   AND dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
 ORDER BY queryid, calls DESC
