-- Writes directly to the catalog, because ALTER DATABASE SET needs different quoting for each kind of setting. Existing
-- settings, such as those of an instance without rows, are kept.
WITH given AS (
  SELECT CASE WHEN s."global" THEN 0 ELSE d.oid END AS db, coalesce(r.oid, 0) AS role, s."values"
  FROM pg_catalog.jsonb_to_recordset(:settings) AS s(role pg_catalog.text, "global" pg_catalog.bool,
    "values" pg_catalog.text[])
    JOIN pg_catalog.pg_database d ON d.datname = pg_catalog.current_database()
    LEFT JOIN pg_catalog.pg_roles r ON r.rolname = s.role
  WHERE s.role = '' OR r.oid IS NOT NULL),
merged AS (
  UPDATE pg_catalog.pg_db_role_setting o
     SET setconfig = o.setconfig || ARRAY(SELECT v FROM pg_catalog.unnest(g."values") v
       WHERE pg_catalog.lower(pg_catalog.split_part(v, '=', 1)) NOT IN (
         SELECT pg_catalog.lower(pg_catalog.split_part(w, '=', 1)) FROM pg_catalog.unnest(o.setconfig) w))
    FROM given g WHERE o.setdatabase = g.db AND o.setrole = g.role)
INSERT INTO pg_catalog.pg_db_role_setting (setdatabase, setrole, setconfig)
SELECT db, role, "values" FROM given g
WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_db_role_setting o WHERE o.setdatabase = g.db AND o.setrole = g.role)
