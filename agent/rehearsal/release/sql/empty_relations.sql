-- Empties some tables and materialized views, whose files may be missing. The session is a superuser's, so no trigger may
-- fire, even if it is enabled always. A view is refreshed as its owner.
SET session_replication_role = replica;
SET lock_timeout = 0;
DO $$
DECLARE
  truncate_bit CONSTANT smallint := 32;
  triggers oid[] := ARRAY(SELECT oid FROM pg_trigger WHERE tgtype & truncate_bit <> 0);
  tables text[] := {tables};
  views text[] := {views};
  view text;
BEGIN
  UPDATE pg_trigger SET tgtype = tgtype # truncate_bit WHERE oid = ANY (triggers);
  IF cardinality(tables) > 0 THEN
    EXECUTE 'TRUNCATE ONLY ' || array_to_string(tables, ', ONLY ') || ' CASCADE';
  END IF;
  UPDATE pg_trigger SET tgtype = tgtype # truncate_bit WHERE oid = ANY (triggers);

  FOREACH view IN ARRAY views LOOP
    EXECUTE format('REFRESH MATERIALIZED VIEW %s WITH NO DATA', view);
  END LOOP;
  FOREACH view IN ARRAY views LOOP
    BEGIN
      EXECUTE format('REFRESH MATERIALIZED VIEW %s', view);
    EXCEPTION WHEN OTHERS THEN -- it remains unpopulated
    END;
  END LOOP;
END $$
