-- One JSON object for each column and each sequence that it owns or names in its default.
WITH uses AS (
  SELECT seq, rel, col, bool_or(supplies) AS supplies FROM (
    SELECT objid AS seq, refobjid AS rel, refobjsubid AS col, deptype = 'i' AS supplies FROM pg_depend
    WHERE classid = 'pg_class'::regclass AND refclassid = classid AND deptype IN ('a', 'i') AND refobjsubid > 0
    UNION ALL
    SELECT d.refobjid, f.adrelid, f.adnum, true FROM pg_depend d JOIN pg_attrdef f ON f.oid = d.objid
    WHERE d.classid = 'pg_attrdef'::regclass AND d.refclassid = 'pg_class'::regclass) u
  GROUP BY seq, rel, col
)
SELECT json_build_object('Sequence', u.seq::regclass::text, 'Table', format('%I.%I', n.nspname, c.relname),
  'Column', quote_ident(a.attname), 'TypeOID', a.atttypid::bigint, 'Partition', c.relispartition, 'Default', u.supplies,
  'Min', q.seqmin, 'Max', q.seqmax, 'Increment', q.seqincrement)::text
FROM uses u JOIN pg_sequence q ON q.seqrelid = u.seq
JOIN pg_class c ON c.oid = u.rel AND c.relkind IN ('r', 'p')
JOIN pg_namespace n ON n.oid = c.relnamespace AND n.nspname NOT LIKE 'pg\_%'
JOIN pg_attribute a ON a.attrelid = u.rel AND a.attnum = u.col
ORDER BY u.seq::regclass::text, n.nspname, c.relname, a.attnum
