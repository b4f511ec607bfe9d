-- Client sessions in this database, by user and application, except the agent's.
SELECT coalesce(usename, '')::text, coalesce(nullif(application_name, ''), 'unnamed'),
  count(*) FILTER (WHERE state = 'active')::float8
  FROM pg_stat_activity
 WHERE backend_type = 'client backend' AND datname = current_database() AND application_name !~ '^foreshadow\M'
 GROUP BY 1, 2
