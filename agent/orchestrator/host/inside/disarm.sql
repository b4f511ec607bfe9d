-- Foreign tables keep their definitions but cannot connect to any server.
DO $$
DECLARE w name;
BEGIN
  FOR w IN SELECT fdwname FROM pg_foreign_data_wrapper LOOP
    EXECUTE format('ALTER FOREIGN DATA WRAPPER %I NO HANDLER', w);
  END LOOP;
END
$$;
-- Disable code in untrusted languages, which would run as the server's OS user, and extensions that open connections.
DO $$
DECLARE f oid;
BEGIN
  FOR f IN
    SELECT p.oid FROM pg_proc p JOIN pg_language l ON l.oid = p.prolang WHERE NOT l.lanpltrusted AND l.lanname NOT IN ('internal', 'c', 'sql')
    UNION
    SELECT p.oid FROM pg_proc p JOIN pg_depend d ON d.classid = 'pg_proc'::regclass AND d.objid = p.oid AND d.deptype = 'e'
    JOIN pg_extension e ON d.refclassid = 'pg_extension'::regclass AND d.refobjid = e.oid
    WHERE e.extname = ANY ({extensions})
  LOOP
    UPDATE pg_proc SET prolang = (SELECT oid FROM pg_language WHERE lanname = 'plpgsql'), probin = NULL, prosqlbody = NULL,
      prosrc = format('BEGIN RAISE insufficient_privilege USING MESSAGE = %L, CONSTRAINT = %L; END',
                      'this function does not run in a predictive instance', {marker})
     WHERE oid = f;
  END LOOP;
END
$$;
-- Detach foreign partitions and children, which would make their parents unreadable.
CREATE TEMPORARY TABLE foreign_children AS
SELECT i.inhrelid::regclass::text AS child, i.inhparent::regclass::text AS parent, c.relispartition AS partition
FROM pg_inherits i JOIN pg_class c ON c.oid = i.inhrelid WHERE c.relkind = 'f';
DO $$
DECLARE c record;
BEGIN
  FOR c IN SELECT * FROM foreign_children LOOP
    EXECUTE format(CASE WHEN c.partition THEN 'ALTER TABLE %1$s DETACH PARTITION %2$s' ELSE 'ALTER FOREIGN TABLE %2$s NO INHERIT %1$s' END, c.parent, c.child);
  END LOOP;
END
$$;
SELECT child, parent FROM foreign_children ORDER BY child;
