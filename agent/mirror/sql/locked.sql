-- Relations on which an ACCESS EXCLUSIVE lock is held or awaited, and relations that pg_dump cannot dump without them:
-- their views, partitions, parents and sequences, and tables whose policies read them. Each comes with the statements
-- that set its current owner and privileges.
WITH RECURSIVE locked(oid) AS (
  SELECT relation FROM pg_catalog.pg_locks WHERE locktype = 'relation' AND mode = 'AccessExclusiveLock'
    AND database = (SELECT oid FROM pg_catalog.pg_database WHERE datname = pg_catalog.current_database())
  UNION
  SELECT next.oid FROM locked l, LATERAL (
    SELECT ev_class FROM pg_catalog.pg_depend d JOIN pg_catalog.pg_rewrite r ON r.oid = d.objid
     WHERE d.classid = 'pg_catalog.pg_rewrite'::pg_catalog.regclass
       AND d.refclassid = 'pg_catalog.pg_class'::pg_catalog.regclass AND d.refobjid = l.oid
    UNION ALL SELECT polrelid FROM pg_catalog.pg_depend d JOIN pg_catalog.pg_policy p ON p.oid = d.objid
     WHERE d.classid = 'pg_catalog.pg_policy'::pg_catalog.regclass
       AND d.refclassid = 'pg_catalog.pg_class'::pg_catalog.regclass AND d.refobjid = l.oid
    UNION ALL SELECT CASE l.oid WHEN inhparent THEN inhrelid ELSE inhparent END
      FROM pg_catalog.pg_inherits WHERE l.oid IN (inhparent, inhrelid)
    UNION ALL SELECT objid FROM pg_catalog.pg_depend
     WHERE classid = 'pg_catalog.pg_class'::pg_catalog.regclass AND refclassid = classid
       AND refobjid = l.oid AND refobjsubid > 0 AND deptype IN ('a', 'i')
  ) next(oid)
)
SELECT name, c.oid::text, pg_catalog.concat(pg_catalog.format(
    E'UPDATE pg_catalog.pg_class SET relowner = %L::pg_catalog.regrole, relrowsecurity = %L, relforcerowsecurity = %L, '
    'relacl = %L WHERE oid = %L::pg_catalog.regclass;\n',
    c.relowner::pg_catalog.regrole, c.relrowsecurity, c.relforcerowsecurity, c.relacl, name),
  (SELECT pg_catalog.string_agg(pg_catalog.format(E'UPDATE pg_catalog.pg_attribute SET attacl = %L '
     'WHERE attrelid = %L::pg_catalog.regclass AND attname = %L;\n', attacl, name, attname), '')
   FROM pg_catalog.pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped))
FROM locked JOIN pg_catalog.pg_class c USING (oid) JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace,
  LATERAL pg_catalog.format('%I.%I', n.nspname, c.relname) name
WHERE c.relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND c.relpersistence <> 't' AND c.oid >= 16384
ORDER BY 1
