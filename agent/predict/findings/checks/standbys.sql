-- Standbys whose clients would not fit on the primary beside its own, if either server failed.
, own AS (
  SELECT count(*) AS connections,
    current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int AS allowed
  FROM pg_stat_activity WHERE datid > 0 AND usesysid > 0 AND coalesce(backend_type, 'client backend') = 'client backend'
)
SELECT json_build_object('Kind', 'standby_load', 'Object', s ->> 'Agent', 'Standby', s -> 'Connections',
  'Transactions', s -> 'Transactions', 'Primary', connections, 'Allowed', allowed)
FROM arguments, own, json_array_elements(CASE json_typeof(j -> 'Standbys') WHEN 'array' THEN j -> 'Standbys' END) s
WHERE (s ->> 'Connections')::int > 0 AND connections + (s ->> 'Connections')::int > allowed
