-- Returns the search_path with which the sessions of role $1 start, followed by that of this session. One that this session
-- has set takes precedence.
SELECT concat_ws(', ', 'pg_catalog', coalesce(
         CASE source WHEN 'session' THEN setting END,
         (SELECT substr(setting, length('search_path=') + 1)
            FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) setting
           WHERE setrole IN (r.oid, 0) AND (setdatabase = 0 OR datname = current_database())
             AND setting LIKE 'search_path=%'
           ORDER BY setrole DESC, setdatabase DESC LIMIT 1),
         reset_val), setting)
  FROM pg_settings LEFT JOIN pg_roles r ON rolname = $1 WHERE name = 'search_path'
