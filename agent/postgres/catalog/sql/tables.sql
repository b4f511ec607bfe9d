-- One JSON object for each relation that meets a condition on pg_class c and pg_namespace n. JSON writes an oid as a
-- string, so OIDs are cast to bigint.
WITH RECURSIVE relations AS (
  SELECT c.oid, n.nspname, c.relname, c.relkind, c.relpartbound, c.relrowsecurity, c.reloptions
  FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace WHERE %s
), types AS ( -- the type of each column, and the base type of each domain
  SELECT a.attrelid, a.attnum, a.attname, a.atttypid AS typid, a.atttypmod AS typmod, a.attnotnull AS notnull,
    '{}'::text[] AS domains
  FROM pg_catalog.pg_attribute a JOIN relations r ON r.oid = a.attrelid WHERE a.attnum > 0 AND NOT a.attisdropped
  UNION ALL
  SELECT b.attrelid, b.attnum, b.attname, t.typbasetype, t.typtypmod, b.notnull OR t.typnotnull,
    b.domains || (n.nspname || '.' || t.typname) COLLATE "default"
  FROM types b JOIN pg_catalog.pg_type t ON t.oid = b.typid AND t.typtype = 'd'
  JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace
), uses AS (
  SELECT d.refobjid AS attrelid, d.refobjsubid AS attnum, bool_or(d.classid = 'pg_catalog.pg_policy'::regclass) AS policy,
    bool_or(d.classid = 'pg_catalog.pg_rewrite'::regclass) AS rule
  FROM pg_catalog.pg_depend d JOIN relations r ON r.oid = d.refobjid
  WHERE d.refclassid = 'pg_catalog.pg_class'::regclass AND d.refobjsubid > 0 GROUP BY 1, 2
), columns AS (
  SELECT b.attrelid, json_agg(json_build_object(
    'Name', b.attname, 'Number', b.attnum, 'TypeOID', a.atttypid::bigint, 'Type', format_type(a.atttypid, a.atttypmod),
    'Category', t.typcategory, 'BaseOID', t.oid::bigint, 'BaseSchema', n.nspname, 'BaseName', t.typname,
    'BaseMod', b.typmod, 'Composite', CASE WHEN 'c' IN (t.typtype, e.typtype) THEN coalesce(e.typname, t.typname) END,
    'Enum', 'e' IN (t.typtype, e.typtype), 'Domains', nullif(b.domains, '{}'),
    'NotNull', b.notnull, 'Generated', a.attgenerated <> '', 'Expression', pg_get_expr(d.adbin, d.adrelid),
    'InPolicy', u.policy, 'InView', u.rule)
    ORDER BY b.attnum) AS list
  FROM types b JOIN pg_catalog.pg_type t ON t.oid = b.typid AND t.typtype <> 'd'
  JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace
  JOIN pg_catalog.pg_attribute a ON a.attrelid = b.attrelid AND a.attnum = b.attnum
  LEFT JOIN pg_catalog.pg_type e ON e.oid = t.typelem AND t.typcategory = 'A'
  LEFT JOIN pg_catalog.pg_attrdef d ON d.adrelid = b.attrelid AND d.adnum = b.attnum
  LEFT JOIN uses u ON u.attrelid = b.attrelid AND u.attnum = b.attnum
  GROUP BY b.attrelid
), indexes AS (
  SELECT i.indrelid, json_agg(json_build_object(
    'Name', x.relname, 'Method', m.amname, 'Constraint', k.conname, 'Options', x.reloptions,
    'Unique', i.indisunique, 'Primary', i.indisprimary, 'Exclusion', i.indisexclusion, 'Valid', i.indisvalid,
    'Deferrable', NOT i.indimmediate,
    'NullsEqual', (to_jsonb(i) ->> 'indnullsnotdistinct')::boolean, -- from version 15 on
    'Predicate', pg_get_expr(i.indpred, i.indrelid),
    'Terms', ARRAY(SELECT pg_get_indexdef(i.indexrelid, n, false) FROM generate_series(1, i.indnkeyatts) n ORDER BY n),
    'KeyColumns', ARRAY(SELECT coalesce(a.attname, '') FROM generate_series(1, i.indnkeyatts) n
      LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = i.indkey[n - 1] ORDER BY n),
    'Columns', ARRAY(SELECT a.attname FROM pg_catalog.pg_attribute a WHERE a.attrelid = i.indrelid AND a.attnum > 0
      AND (a.attnum = ANY ((i.indkey::int2[])[0:i.indnkeyatts - 1]) OR i.indexprs IS NOT NULL AND EXISTS (
        SELECT FROM pg_catalog.pg_depend d WHERE d.classid = 'pg_catalog.pg_class'::regclass AND d.objid = i.indexrelid
          AND d.refclassid = d.classid AND d.refobjid = i.indrelid AND d.refobjsubid = a.attnum)) ORDER BY 1),
    'Operators', (SELECT json_agg(o.oprname ORDER BY u.n) FROM unnest(k.conexclop) WITH ORDINALITY u(oid, n)
      JOIN pg_catalog.pg_operator o USING (oid)),
    'Dependent', EXISTS (SELECT FROM pg_catalog.pg_depend d
      WHERE d.classid = 'pg_catalog.pg_class'::regclass AND d.objid = i.indexrelid
        AND d.refclassid NOT IN (d.classid, 'pg_catalog.pg_constraint'::regclass)))
    ORDER BY i.indisprimary DESC, x.relname) AS list
  FROM pg_catalog.pg_index i JOIN relations r ON r.oid = i.indrelid
  JOIN pg_catalog.pg_class x ON x.oid = i.indexrelid JOIN pg_catalog.pg_am m ON m.oid = x.relam
  LEFT JOIN pg_catalog.pg_constraint k
    ON k.conindid = i.indexrelid AND k.conrelid = i.indrelid AND k.contype IN ('p', 'u', 'x')
  GROUP BY i.indrelid
), foreign_keys AS (
  SELECT k.conrelid, json_agg(json_build_object(
    'Name', k.conname, 'Parent', p.oid::bigint, 'ParentName', n.nspname || '.' || p.relname,
    'MatchFull', k.confmatchtype = 'f', 'Period', (to_jsonb(k) ->> 'conperiod')::boolean, -- from version 18 on
    'Columns', ARRAY(SELECT a.attname FROM unnest(k.conkey) WITH ORDINALITY u(attnum, n)
      JOIN pg_catalog.pg_attribute a ON a.attrelid = k.conrelid AND a.attnum = u.attnum ORDER BY u.n),
    'ParentColumns', ARRAY(SELECT a.attname FROM unnest(k.confkey) WITH ORDINALITY u(attnum, n)
      JOIN pg_catalog.pg_attribute a ON a.attrelid = k.confrelid AND a.attnum = u.attnum ORDER BY u.n))
    ORDER BY k.conname) AS list
  FROM pg_catalog.pg_constraint k JOIN relations r ON r.oid = k.conrelid
  JOIN pg_catalog.pg_class p ON p.oid = k.confrelid JOIN pg_catalog.pg_namespace n ON n.oid = p.relnamespace
  WHERE k.contype = 'f' AND k.conparentid = 0
  GROUP BY k.conrelid
), checks AS (
  SELECT relid, json_agg(json_build_object('Name', name, 'Valid', valid, 'DomainColumn', owner, 'Expression', expression)
    ORDER BY name, owner) AS list
  FROM (
    SELECT r.oid AS relid, conname AS name, convalidated AS valid, '' AS owner, pg_get_expr(conbin, r.oid) AS expression
    FROM pg_catalog.pg_constraint k JOIN relations r ON r.oid = k.conrelid WHERE contype = 'c'
    UNION ALL
    SELECT b.attrelid, k.conname, k.convalidated, b.attname, pg_get_expr(k.conbin, 0)
    FROM types b JOIN pg_catalog.pg_constraint k ON k.contypid = b.typid AND k.contype = 'c') k
  GROUP BY relid
)
SELECT json_build_object(
  'OID', r.oid::bigint, 'Schema', r.nspname, 'Name', r.relname, 'Kind', r.relkind, 'RowSecurity', r.relrowsecurity,
  'Configuration', r.oid IN (SELECT pg_catalog.unnest(extconfig) FROM pg_catalog.pg_extension),
  'Root', coalesce(pg_partition_root(r.oid)::oid, r.oid)::bigint, 'Options', r.reloptions,
  'Parents', (SELECT json_agg(n.nspname || '.' || p.relname ORDER BY h.inhseqno)
    FROM pg_catalog.pg_inherits h JOIN pg_catalog.pg_class p ON p.oid = h.inhparent
    JOIN pg_catalog.pg_namespace n ON n.oid = p.relnamespace WHERE h.inhrelid = r.oid),
  'Bound', pg_get_expr(r.relpartbound, r.oid), 'PartitionKey', pg_get_partkeydef(r.oid),
  'Columns', columns.list, 'Indexes', indexes.list, 'ForeignKeys', foreign_keys.list, 'Checks', checks.list)::text
FROM relations r LEFT JOIN columns ON columns.attrelid = r.oid LEFT JOIN indexes ON indexes.indrelid = r.oid
LEFT JOIN foreign_keys ON foreign_keys.conrelid = r.oid LEFT JOIN checks ON checks.relid = r.oid
ORDER BY r.nspname, r.relname
