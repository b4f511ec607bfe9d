-- Functions find tables and other functions by the application's search_path, which may be that of a role or a session.
-- So all other schemas come after the database's own path.
SELECT pg_catalog.set_config('search_path', :own || coalesce((
  SELECT pg_catalog.string_agg(', ' || pg_catalog.quote_ident(nspname), '' ORDER BY nspname)
    FROM pg_catalog.pg_namespace
  WHERE nspname NOT LIKE 'pg\_%'
    AND nspname NOT IN ('information_schema', 'foreshadow', 'foreshadow_seed', 'public')), '') || ', public', false)
