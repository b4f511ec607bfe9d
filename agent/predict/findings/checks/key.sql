-- The column or sequence $1, which reaches the maximum $2.
, key AS (
  SELECT a.*, nspname, relname, relkind FROM relations t JOIN pg_attribute a ON attrelid = t.oid
  WHERE relkind IN ('r', 'p') AND NOT relispartition AND starts_with($1, label || '.') AND $1 = label || '.' || attname
  LIMIT 1
), users AS (
  SELECT classid, objid FROM key
  JOIN pg_depend ON (refclassid, refobjid, refobjsubid) = ('pg_class'::regclass, attrelid, attnum)
), sequence AS ( -- A default takes precedence over ownership.
  SELECT q.*, abs((CASE WHEN seqincrement > 0 THEN seqmax ELSE seqmin END)::float8) AS bound FROM (
    SELECT 1, refobjid FROM users JOIN pg_depend USING (classid, objid) WHERE classid = 'pg_attrdef'::regclass
    UNION ALL SELECT 2, objid FROM users WHERE classid = 'pg_class'::regclass
    UNION ALL SELECT 3, oid FROM relations WHERE relkind = 'S' AND label = $1
  ) c (rank, seqrelid) JOIN pg_sequence q USING (seqrelid) ORDER BY rank LIMIT 1
)
SELECT json_build_object('Table', (SELECT attrelid::bigint FROM key),
  'Key', (SELECT json_build_object('Table', attrelid::regclass, 'Name', quote_ident(attname), 'Raw', attname,
    'Type', format_type(atttypid, atttypmod), 'Max', 2 ^ (8 * attlen - 1) - 1,
    'Collation', ' COLLATE ' || nullif(nullif(attcollation, 0), 100)::regcollation,
    'Length', CASE WHEN atttypid = 1043 AND atttypmod > 0 THEN atttypmod - 4 END,
    'WiderNumeric', CASE WHEN atttypid = 1700 AND atttypmod > 0 THEN format_type(1700, atttypmod + (4 << 16)) END,
    'References', EXISTS (SELECT FROM pg_constraint WHERE (conrelid, contype) = (attrelid, 'f') AND attnum = ANY (conkey)),
    'Rescanned', EXISTS (SELECT FROM users JOIN pg_constraint ON oid = objid WHERE contype = 'c' OR relkind = 'p'
      UNION ALL SELECT FROM users JOIN pg_index ON indexrelid = objid
      WHERE indexprs IS NOT NULL OR indpred IS NOT NULL OR relkind = 'p'),
    'Ascending', (SELECT bool_or(correlation > 0.5) FROM pg_stats s
      WHERE (schemaname, tablename, s.attname) = (nspname, relname, key.attname))) FROM key),
  'Sequence', (SELECT json_build_object('Name', seqrelid::regclass, 'Bound', bound, 'Cycles', seqcycle,
    'Descends', seqincrement < 0, 'Ends', bound <= abs($2::float8)) FROM sequence))
