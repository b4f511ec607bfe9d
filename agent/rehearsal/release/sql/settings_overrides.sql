-- Removes the values of ALTER DATABASE SET and ALTER ROLE SET that would override the settings named in $1, and describes
-- each of these settings.
WITH overridden AS (
  SELECT lower(split_part(v, '=', 1)) AS name, v FROM pg_db_role_setting, unnest(setconfig) v
   WHERE lower(split_part(v, '=', 1)) = ANY ($1)
), removed AS (
  UPDATE pg_db_role_setting
     SET setconfig = nullif(ARRAY(SELECT v FROM unnest(setconfig) v WHERE v NOT IN (SELECT v FROM overridden)), '{}')
   WHERE setconfig && ARRAY(SELECT v FROM overridden))
SELECT lower(name), concat_ws('; ', 'was ' || current_setting(name),
         CASE WHEN context = 'postmaster' THEN 'needs a restart' END,
         CASE WHEN lower(name) IN (SELECT name FROM overridden)
              THEN 'also replaces the values of ALTER DATABASE SET and ALTER ROLE SET' END)
  FROM pg_settings WHERE lower(name) = ANY ($1) ORDER BY 1
