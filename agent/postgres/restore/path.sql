-- Functions rely on the application's search_path, which may be set per role or session. All other schemas are
-- therefore appended to the database's path.
SELECT pg_catalog.set_config('search_path', :own || coalesce((
  SELECT pg_catalog.string_agg(', ' || pg_catalog.quote_ident(nspname), '' ORDER BY nspname)
    FROM pg_catalog.pg_namespace
  WHERE nspname NOT LIKE 'pg\_%'
    AND nspname NOT IN ('information_schema', 'foreshadow', 'foreshadow_seed', 'public')), '') || ', public', false)
