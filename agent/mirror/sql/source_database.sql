SELECT d.oid::text, r.rolname, datcollate, datctype, coalesce(j ->> 'datlocprovider', 'c'),
  coalesce(j ->> 'datlocale', j ->> 'daticulocale', ''), coalesce(j ->> 'daticurules', ''),
  pg_catalog.pg_encoding_to_char(encoding), datacl IS NOT NULL,
  ARRAY(SELECT coalesce(g.rolname, '') || ':' || a.privilege_type
        FROM pg_catalog.aclexplode(datacl) a LEFT JOIN pg_catalog.pg_roles g ON g.oid = a.grantee
        UNION ALL -- superusers, which are ordinary roles on the private server
        SELECT s.rolname || ':CONNECT' FROM pg_catalog.pg_roles s WHERE s.rolsuper AND datacl IS NOT NULL AND NOT EXISTS (
          SELECT FROM pg_catalog.aclexplode(datacl) a WHERE a.grantee IN (0, s.oid) AND a.privilege_type = 'CONNECT')),
  ARRAY(SELECT pg_catalog.quote_ident(n.nspname) || '.' || pg_catalog.quote_ident(c.relname)
        FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
        WHERE c.relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND c.relpersistence <> 't' AND c.oid >= 16384
          AND NOT pg_catalog.has_table_privilege(c.oid, 'SELECT')),
  coalesce(pg_catalog.shobj_description(d.oid, 'pg_database'), '')
FROM pg_catalog.pg_database d JOIN pg_catalog.pg_roles r ON r.oid = d.datdba
  CROSS JOIN LATERAL pg_catalog.to_jsonb(d) j
WHERE d.datname = pg_catalog.current_database()
