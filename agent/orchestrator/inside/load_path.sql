-- Behind those of the database come all other schemas: the application's roles may have search paths of their own.
SELECT set_config('search_path', concat_ws(', ', nullif(current_setting('search_path'), ''),
         string_agg(quote_ident(nspname), ', ' ORDER BY nspname)), false)
  FROM pg_namespace WHERE nspname NOT LIKE 'pg\_%' AND nspname <> 'information_schema'
