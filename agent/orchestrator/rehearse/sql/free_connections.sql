-- How many sessions a load may open: ten are left to the agent and to people, and more if more are there already.
SELECT current_setting('max_connections')::int
       - greatest(10, current_setting('superuser_reserved_connections')::int + 3 + count(datid)::int)
  FROM pg_stat_activity
