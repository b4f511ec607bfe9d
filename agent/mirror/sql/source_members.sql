-- One row per membership, regardless of the grantor. The INHERIT and SET options exist since PostgreSQL 16; to_jsonb
-- makes them NULL in older versions.
SELECT g.rolname, m.rolname, bool_or(a.admin_option),
  bool_or((o ->> 'inherit_option')::bool), bool_or((o ->> 'set_option')::bool)
FROM pg_catalog.pg_auth_members a JOIN pg_catalog.pg_roles g ON g.oid = a.roleid
  JOIN pg_catalog.pg_roles m ON m.oid = a.member, LATERAL pg_catalog.to_jsonb(a) o
WHERE m.rolname NOT LIKE 'pg\_%'
GROUP BY 1, 2 ORDER BY 1, 2
