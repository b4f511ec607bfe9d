-- Returns the number of sessions that a load may open. At least ten are left for the agent and for users.
SELECT current_setting('max_connections')::int
       - greatest(10, current_setting('superuser_reserved_connections')::int + 3 + count(datid)::int)
  FROM pg_stat_activity
