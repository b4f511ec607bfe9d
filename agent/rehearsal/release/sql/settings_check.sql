-- Lists the reasons to reject the settings in $1 on an instance that has $2 bytes of memory. The limits keep a test from
-- exhausting the memory or the processes of the host.
-- A session cannot try the settings of the whole server, so their form is checked here. ALTER SYSTEM on the copy has
-- the last word.
WITH typed AS (
  SELECT key, value, s.*, s.unit ~ 'B$' AND (s.name ~ '_(buffers|mem)$' OR s.name = 'vacuum_buffer_usage_limit') AS memory,
         value ~ ('^\s*[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?\s*' ||
           CASE WHEN s.unit IS NULL THEN '' WHEN s.unit ~ 'B$' THEN '([kMGT]?B)?' ELSE '([um]?s|min|h|d)?' END || '\s*$') AS number
    FROM jsonb_each_text($1) LEFT JOIN pg_settings s ON lower(s.name) = key),
given AS (
  SELECT *,
         CASE WHEN memory AND number THEN
           pg_size_bytes(regexp_replace(value, '(?<![kMGT])B', '')) *
             CASE WHEN value ~ 'B\s*$' THEN 1 ELSE pg_size_bytes(regexp_replace(unit, '^(?=\D)', '1')) END
         END AS bytes,
         CASE WHEN name ~ 'worker' THEN 256 ELSE 2048 END AS most
    FROM typed)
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
UNION ALL
SELECT format('invalid value for parameter "%s": "%s"', key, value),
       CASE vartype WHEN 'bool' THEN 'Give on or off.'
                    WHEN 'enum' THEN format('Available values: %s.', array_to_string(enumvals, ', '))
                    ELSE format('Give a number from %s to %s%s.', min_val, max_val, ', in units of ' || unit) END
  FROM given
 WHERE CASE WHEN vartype = 'string' OR name IS NULL THEN false
            WHEN vartype = 'bool' THEN value !~* '^(t|tr|tru|true|y|ye|yes|on|1|f|fa|fal|fals|false|n|no|off?|0)$'
            WHEN vartype = 'enum' THEN -- pg_settings omits the synonyms
              lower(value) <> ALL (string_to_array(lower(array_to_string(enumvals, ',')), ',') ||
                                   '{on,off,true,false,yes,no,1,0,archive,hot_standby}'::text[])
            WHEN value ~ '^-?(0|[1-9]\d*)$' THEN value::numeric NOT BETWEEN min_val::numeric AND max_val::numeric
            ELSE NOT number AND (memory OR value !~* '^0x[\da-f]+$') END
