-- Lets PostgreSQL check those settings in $1 that a session can change. The values end with this statement.
SELECT set_config(name, value, true)
  FROM jsonb_each_text($1) JOIN pg_settings ON lower(name) = key
 WHERE context IN ('user', 'superuser')
