-- Copies the primary's ALTER DATABASE SET and ALTER ROLE SET values: settings that affect results and custom settings,
-- except the agent's own. Values that this host rejects are skipped. search_path is not validated by setting it,
-- because the superuser could then run user code. Neither is role, which would change who runs this block. A role
-- setting for all roles is skipped, because it would apply to the agent's sessions too.
DO $$
DECLARE
  here pg_catalog.oid := (SELECT oid FROM pg_catalog.pg_database WHERE datname = pg_catalog.current_database());
  own pg_catalog.text[] := ARRAY(SELECT v FROM pg_catalog.pg_db_role_setting, pg_catalog.unnest(setconfig) v
    WHERE setdatabase = here AND setrole = 0 AND v LIKE 'foreshadow.%');
  s pg_catalog.record;
BEGIN
  DELETE FROM pg_catalog.pg_db_role_setting WHERE setdatabase IN (0, here);
  IF own <> '{}' THEN
    INSERT INTO pg_catalog.pg_db_role_setting VALUES (here, 0, own);
  END IF;
  FOR s IN SELECT CASE WHEN l."global" THEN 0 ELSE here END AS db, coalesce(r.oid, 0) AS role, v,
        pg_catalog.split_part(v, '=', 1) AS name
      FROM pg_catalog.jsonb_to_recordset(:settings)
        AS l(role pg_catalog.text, "global" pg_catalog.bool, "values" pg_catalog.text[])
      LEFT JOIN pg_catalog.pg_roles r ON r.rolname = l.role, pg_catalog.unnest(l."values") WITH ORDINALITY u(v, n)
      WHERE (l.role = '' OR r.oid IS NOT NULL) ORDER BY n LOOP
    CONTINUE WHEN s.name LIKE 'foreshadow.%' OR s.name NOT LIKE '%.%' AND (s.name <> 'role' OR s.role = 0)
      AND pg_catalog.lower(s.name) <> ALL (:names);
    BEGIN
      IF s.name NOT IN ('search_path', 'default_text_search_config', 'role') THEN
        PERFORM pg_catalog.set_config(s.name, pg_catalog.substr(s.v, pg_catalog.length(s.name) + 2), true);
      END IF;
    EXCEPTION WHEN OTHERS THEN
      CONTINUE;
    END;
    UPDATE pg_catalog.pg_db_role_setting SET setconfig = pg_catalog.array_append(setconfig, s.v)
     WHERE setdatabase = s.db AND setrole = s.role;
    IF NOT FOUND THEN
      INSERT INTO pg_catalog.pg_db_role_setting VALUES (s.db, s.role, ARRAY[s.v]);
    END IF;
  END LOOP;
END $$;
