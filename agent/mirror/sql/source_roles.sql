SELECT oid::text, rolname, rolsuper, rolinherit, rolbypassrls,
  pg_catalog.pg_has_role(oid, 'pg_signal_backend', 'USAGE')
FROM pg_catalog.pg_roles WHERE rolname NOT LIKE 'pg\_%' ORDER BY oid
