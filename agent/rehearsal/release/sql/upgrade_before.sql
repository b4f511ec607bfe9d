-- Returns the names of all settings, and the primary's settings that the new server takes over. Numbers and switches at
-- their default get the new version's default.
SELECT ARRAY(SELECT name FROM pg_settings WHERE context <> 'internal'),
       (SELECT coalesce(jsonb_object_agg(f.name, f.setting ORDER BY f.seqno), '{}')
          FROM pg_file_settings f LEFT JOIN pg_settings s ON lower(s.name) = lower(f.name)
         WHERE f.sourcefile LIKE '%/postgresql.auto.conf'
           AND (s.vartype = 'string' OR f.setting IS DISTINCT FROM s.boot_val))
