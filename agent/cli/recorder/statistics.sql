-- The top-level statements of all databases except those in $1.
SELECT /* foreshadow */ concat_ws(' ', dbid, userid, queryid), calls, coalesce(query, ''), queryid IS NULL
FROM {schema}.pg_stat_statements
WHERE toplevel AND dbid <> ALL ($1)
