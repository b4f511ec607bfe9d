-- Returns the columns that use an ascending sequence as a default or identity.
SELECT DISTINCT u.oid::regclass::text, t.oid::regclass::text, quote_ident(a.attname)
FROM (
  SELECT objid AS sequence, refobjid AS relation, refobjsubid AS attribute FROM pg_depend
  WHERE classid = 'pg_class'::regclass AND refclassid = 'pg_class'::regclass AND refobjsubid > 0 AND deptype = 'i'
  UNION
  SELECT d.refobjid, f.adrelid, f.adnum FROM pg_depend d JOIN pg_attrdef f ON f.oid = d.objid
  WHERE d.classid = 'pg_attrdef'::regclass AND d.refclassid = 'pg_class'::regclass
) x
JOIN pg_sequence s ON s.seqrelid = x.sequence AND s.seqincrement > 0 JOIN pg_class u ON u.oid = s.seqrelid
JOIN pg_class t ON t.oid = x.relation AND t.relkind IN ('r', 'p')
JOIN pg_attribute a ON a.attrelid = t.oid AND a.attnum = x.attribute
  AND a.atttypid IN ('int2'::regtype, 'int4'::regtype, 'int8'::regtype)
ORDER BY 1, 2
