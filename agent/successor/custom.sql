-- Returns the custom settings that pg_settings hides because this session has not loaded their library.
SELECT name, setting FROM pg_show_all_file_settings()
WHERE applied AND name ~ '^[A-Za-z_][A-Za-z0-9_$]*(\.[A-Za-z_][A-Za-z0-9_$]*)+$' AND name NOT IN (SELECT name FROM pg_settings)
