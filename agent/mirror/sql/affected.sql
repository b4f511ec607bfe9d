-- Relations that must be recreated with the given ones: relations that read them, their partitions and children, and
-- the owning table of a sequence. Foreign keys are restored separately.
WITH RECURSIVE affected(oid) AS (
  SELECT pg_catalog.unnest($1::pg_catalog.oid[])
  UNION
  SELECT next.oid FROM affected a, LATERAL (
    SELECT coalesce(r.ev_class, p.polrelid, f.adrelid) FROM pg_catalog.pg_depend d
      LEFT JOIN pg_catalog.pg_rewrite r ON d.classid = 'pg_catalog.pg_rewrite'::pg_catalog.regclass AND r.oid = d.objid
      LEFT JOIN pg_catalog.pg_policy p ON d.classid = 'pg_catalog.pg_policy'::pg_catalog.regclass AND p.oid = d.objid
      LEFT JOIN pg_catalog.pg_attrdef f ON d.classid = 'pg_catalog.pg_attrdef'::pg_catalog.regclass AND f.oid = d.objid
     WHERE d.refclassid = 'pg_catalog.pg_class'::pg_catalog.regclass AND d.refobjid = a.oid
    UNION ALL SELECT inhrelid FROM pg_catalog.pg_inherits WHERE inhparent = a.oid
    UNION ALL SELECT refobjid FROM pg_catalog.pg_depend JOIN pg_catalog.pg_class c ON c.oid = objid AND c.relkind = 'S'
     WHERE classid = 'pg_catalog.pg_class'::pg_catalog.regclass AND objid = a.oid AND refclassid = classid
    UNION ALL SELECT objid FROM pg_catalog.pg_depend JOIN pg_catalog.pg_class c ON c.oid = objid AND c.relkind = 'S'
     WHERE classid = 'pg_catalog.pg_class'::pg_catalog.regclass AND refclassid = classid AND refobjid = a.oid
  ) next(oid) WHERE next.oid IS NOT NULL
)
SELECT oid::pg_catalog.text FROM affected
