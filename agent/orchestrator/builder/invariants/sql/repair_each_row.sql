-- The body of a DO statement that skips the rows whose new values a constraint refuses. The order decides which of two
-- colliding rows gets its value, so it must not depend on their places.
#variable_conflict use_column
DECLARE
  "fs$repair" record;
  "fs$allowed_failures" bigint := 1000; -- more for each success; the repair is hopeless if most rows fail
BEGIN
  FOR "fs$repair" IN {new_values} ORDER BY ROW(t.*)::text COLLATE "C" LOOP
    BEGIN
      EXECUTE format('UPDATE ONLY %s SET %I = $1 WHERE ctid = $2', "fs$repair".rel::regclass, {column})
        USING "fs$repair".value, "fs$repair".tid;
      "fs$allowed_failures" := "fs$allowed_failures" + 3;
    EXCEPTION WHEN integrity_constraint_violation OR data_exception OR program_limit_exceeded OR raise_exception THEN
      "fs$allowed_failures" := "fs$allowed_failures" - 1;
    END;
    EXIT WHEN "fs$allowed_failures" = 0;
  END LOOP;
END
