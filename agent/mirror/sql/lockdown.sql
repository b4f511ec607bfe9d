-- Foreign tables keep their definition but reach no server.
DO $$
DECLARE w name;
BEGIN
  FOR w IN SELECT fdwname FROM pg_catalog.pg_foreign_data_wrapper LOOP
    EXECUTE pg_catalog.format('ALTER FOREIGN DATA WRAPPER %I NO HANDLER', w);
  END LOOP;
END $$;
-- Code in untrusted languages would run as this host's OS user.
UPDATE pg_catalog.pg_proc SET prolang = (SELECT oid FROM pg_catalog.pg_language WHERE lanname = 'plpgsql'),
  prosrc = 'BEGIN RAISE insufficient_privilege USING MESSAGE = ''functions in untrusted languages are disabled here''; END'
WHERE prolang IN (SELECT oid FROM pg_catalog.pg_language
  WHERE NOT lanpltrusted AND lanname NOT IN ('internal', 'c', 'sql'));
-- Clients see their own cursors and prepared statements but not the agent's. For a statement that the agent has
-- rewritten, they see their own text.
SET allow_system_table_mods = on;
DO $$
DECLARE
  v pg_catalog.record;
  columns text;
BEGIN
  FOR v IN SELECT * FROM (VALUES ('pg_cursors', 'pg_cursor'), ('pg_prepared_statements', 'pg_prepared_statement'))
      AS v(view, source) LOOP
    columns := (SELECT pg_catalog.string_agg(CASE a.attname
        WHEN 'statement' THEN 'pg_catalog.regexp_replace(statement, ''^.* -- foreshadow [0-9]+: '', '''') AS statement'
        ELSE pg_catalog.quote_ident(a.attname) END, ', ' ORDER BY a.attnum)
      FROM pg_catalog.pg_attribute a
      WHERE a.attrelid = ('pg_catalog.' || v.view)::pg_catalog.regclass AND a.attnum > 0);
    EXECUTE pg_catalog.format('CREATE OR REPLACE VIEW pg_catalog.%I AS SELECT %s FROM pg_catalog.%I() AS shown '
      'WHERE name !~ ''^foreshadow_[a-z]+[0-9]+$''', v.view, columns, v.source);
  END LOOP;
END $$;
RESET allow_system_table_mods;
