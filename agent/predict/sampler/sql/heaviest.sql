-- The $2 statements that took the most time, except those that match $1 and those that the role may not see.
SELECT min(query), sum(calls)::bigint, sum(total_exec_time) / sum(sum(total_exec_time)) OVER ()
  FROM %s.pg_stat_statements
 WHERE dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
   AND queryid IS NOT NULL AND total_exec_time > 0 AND query !~ $1
 GROUP BY queryid ORDER BY 3 DESC LIMIT $2
