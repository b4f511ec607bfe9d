-- Gives the filler all privileges on all tables, regardless of their owners' privileges. The filler owns the tables of
-- extensions until it is dropped.
DO $$
DECLARE sql text;
BEGIN
  FOR sql IN
    SELECT format('GRANT CREATE ON DATABASE %I TO foreshadow_filler', current_database())
    UNION ALL SELECT format('GRANT CREATE ON SCHEMA %I TO foreshadow_filler', nspname) FROM pg_namespace WHERE nspname NOT LIKE 'pg\_%' AND nspname <> 'information_schema'
    UNION ALL SELECT format(CASE WHEN relowner = 10 THEN 'ALTER TABLE %s OWNER TO foreshadow_filler' ELSE 'GRANT ALL ON %s TO foreshadow_filler' END, oid::regclass)
      FROM pg_class WHERE relkind IN ('r', 'p') AND oid >= 16384 AND relpersistence <> 't'
  LOOP
    EXECUTE sql;
  END LOOP;
END
$$;
