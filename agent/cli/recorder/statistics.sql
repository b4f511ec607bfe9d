-- The top-level statements of all databases.
SELECT /* foreshadow */ concat_ws(' ', dbid, userid, queryid), dbid, calls, coalesce(query, ''), queryid IS NULL
FROM {schema}.pg_stat_statements
WHERE toplevel
