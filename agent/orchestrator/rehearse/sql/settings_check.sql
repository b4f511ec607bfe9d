-- Lists the reasons to reject the settings in $1 on an instance that has $2 bytes of memory. The limits keep a test from
-- exhausting the memory or the processes of the host.
WITH given AS (
  SELECT key, value, s.name, s.context, s.unit, s.vartype,
         CASE WHEN s.unit ~ 'B$' AND (s.name ~ '_(buffers|mem)$' OR s.name = 'vacuum_buffer_usage_limit') THEN
           pg_size_bytes(value) * CASE WHEN value ~ 'B\s*$' THEN 1
                                       ELSE pg_size_bytes(regexp_replace(s.unit, '^(?=\D)', '1')) END
         END AS bytes,
         CASE WHEN s.name ~ 'worker' THEN 256 ELSE 2048 END AS most
    FROM jsonb_each_text($1) LEFT JOIN pg_settings s ON lower(s.name) = key)
SELECT format('unrecognized configuration parameter "%s"', key),
       format('The instance runs PostgreSQL %s.', current_setting('server_version_num')::int / 10000)
  FROM given WHERE name IS NULL
UNION ALL
SELECT format('setting "%s" exceeds the memory of the instance, which is %s', key, pg_size_pretty($2::bigint)),
       'Create an instance with a larger value of the parameter memory.'
  FROM given
 WHERE bytes > $2 OR context = 'postmaster' AND bytes > 0
   AND (SELECT sum(bytes) FROM given WHERE context = 'postmaster' AND bytes > 0) > $2
UNION ALL
SELECT format('invalid value for parameter "%s": "%s"', key, value), format('Give a whole number of at most %s.', most)
  FROM given
 WHERE vartype = 'integer' AND unit IS NULL AND context = 'postmaster' AND name !~ '_age$'
   AND CASE WHEN value ~ '^(-1|\d+)$' THEN value::numeric > most ELSE true END
