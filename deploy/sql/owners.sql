-- Makes the agent's role a member of the roles that own tables, so that it can publish new tables automatically. Run in
-- psql after role.sql, as a superuser or the administrator of a managed service, and again when a new role owns tables.
-- Roles that administer other roles are skipped, since members would gain that power; publication.sql publishes their
-- tables.
SELECT 'SET search_path = pg_catalog, pg_temp' \gexec
SELECT DISTINCT format('GRANT %I TO foreshadow', o.rolname)
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_roles o ON o.oid = c.relowner
  WHERE c.relkind IN ('r', 'p') AND c.relpersistence = 'p'
    AND n.nspname NOT IN ('information_schema', 'foreshadow') AND n.nspname !~ '^pg_'
    AND NOT o.rolsuper AND NOT o.rolcreaterole AND o.rolname <> 'foreshadow'
    AND NOT coalesce(pg_has_role(to_regrole('foreshadow'), o.oid, 'USAGE'), false)
    AND NOT coalesce(pg_has_role(o.oid, to_regrole('foreshadow'), 'MEMBER'), false) \gexec
