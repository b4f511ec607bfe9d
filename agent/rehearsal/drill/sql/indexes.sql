-- Returns all indexes that survive a crash, including catalog indexes. Indexes other than B-trees have one row per key
-- column, with an operator that matches a value with itself. An index may call user-defined functions, which must not
-- run as a superuser.
SELECT i.indexrelid::int8, i.indexrelid::regclass::text, i.indrelid::int8, i.indrelid::regclass::text, a.amname,
  i.indisvalid AND i.indisready, r.rolname,
  r.rolsuper AND EXISTS (
    SELECT FROM pg_depend d WHERE d.classid = 'pg_class'::regclass AND d.objid = i.indexrelid
      AND d.refclassid IN ('pg_proc'::regclass, 'pg_operator'::regclass, 'pg_opclass'::regclass)
      AND NOT EXISTS (SELECT FROM pg_depend e WHERE e.classid = d.refclassid AND e.objid = d.refobjid
        AND e.deptype = 'e')),
  '(' || pg_get_indexdef(i.indexrelid, k, false) || ')'
    || coalesce(' COLLATE ' || quote_ident(cn.nspname) || '.' || quote_ident(co.collname), ''),
  coalesce(pg_get_expr(i.indpred, i.indrelid), 'true'),
  coalesce(o.operator, ''), coalesce(o.words, false)
FROM pg_index i
JOIN pg_class c ON c.oid = i.indexrelid JOIN pg_am a ON a.oid = c.relam
JOIN pg_class t ON t.oid = i.indrelid JOIN pg_roles r ON r.oid = t.relowner
CROSS JOIN generate_series(1, CASE a.amname WHEN 'btree' THEN 1 ELSE i.indnkeyatts END) k
LEFT JOIN pg_collation co ON co.oid = i.indcollation[k - 1] LEFT JOIN pg_namespace cn ON cn.oid = co.collnamespace
LEFT JOIN LATERAL (
  SELECT 'OPERATOR(' || quote_ident(n.nspname) || '.' || p.oprname || ')' AS operator, p.oprname = '@@' AS words
  FROM pg_opclass s
  JOIN pg_amop m ON m.amopfamily = s.opcfamily AND m.amoppurpose = 's' AND m.amoplefttype = s.opcintype
  JOIN pg_operator p ON p.oid = m.amopopr JOIN pg_namespace n ON n.oid = p.oprnamespace
  CROSS JOIN array_position(ARRAY['=', '~=', '@>', '&&', '%', '@@'], p.oprname::text) choice
  WHERE s.oid = i.indclass[k - 1] AND choice IS NOT NULL
    AND m.amoprighttype = CASE p.oprname WHEN '@@' THEN 'tsquery'::regtype ELSE s.opcintype END
  ORDER BY choice LIMIT 1) o ON a.amname <> 'btree'
WHERE c.relkind = 'i' AND c.relpersistence = 'p'
ORDER BY a.amname <> 'btree', 2, k
