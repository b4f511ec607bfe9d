-- What archiving or partitioning table $1 by column $2 needs, if $3 days are kept. $4 and $5 say whether the change
-- history and the statistics are long enough to be evidence. $6 lists the locked tables.
, tables AS (
  SELECT c.*, $2::text AS created, $3::int AS keep, $4::bool AS watched, $5::bool AS counted,
    (current_date - $3::int)::text AS cutoff
  FROM relations c WHERE c.label = $1 AND NOT c.relispartition AND c.oid <> ALL ($6::oid[])
  -- Removing rows from a referenced table would fail or cascade.
  AND NOT EXISTS (SELECT FROM pg_constraint WHERE confrelid = c.oid) AND (c.relkind = 'p' OR NOT EXISTS (
    SELECT FROM pg_inherits WHERE c.oid IN (inhparent, inhrelid) UNION ALL
    SELECT FROM pg_trigger WHERE tgrelid = c.oid AND NOT tgisinternal))
), old AS ( -- the partitions that end before the cutoff
  SELECT t.oid, json_agg(p.oid::regclass ORDER BY upper) AS names, sum(s.bytes)::float8 AS bytes
  FROM tables t JOIN pg_inherits i ON i.inhparent = t.oid JOIN pg_class p ON p.oid = i.inhrelid,
    substring(pg_get_expr(p.relpartbound, 0) FROM ' TO \(''(\d{4}-\d\d-\d\d)') upper,
    LATERAL (SELECT sum(pg_total_relation_size(relid)) AS bytes,
      sum(pg_stat_get_tuples_updated(relid) + pg_stat_get_tuples_deleted(relid)) AS changes FROM pg_partition_tree(p.oid)) s
  WHERE pg_get_partkeydef(t.oid) = format('RANGE (%I)', t.created) AND upper <= t.cutoff
    AND (t.watched OR t.counted AND s.changes = 0)
  GROUP BY t.oid
), described AS (
  SELECT t.*, pg_stat_get_tuples_updated(oid) + pg_stat_get_tuples_deleted(oid) = 0 AS unchanged,
    -- Partitioning replaces the table, so nothing may be bound to it, and only its primary key may be unique.
    NOT relrowsecurity AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = t.oid
      AND indexrelid::regclass::text !~ '_initial_pkey"?$' -- left by an interrupted fix
      AND (indisunique AND NOT indisprimary OR indisexclusion OR NOT indimmediate OR NOT indisvalid))
    -- A partitioned table rejects NO INHERIT. LIKE marks a NOT VALID check as valid, and ATTACH then fails.
    AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = t.oid AND contype = 'c' AND conname <> 'initial_range'
      AND (connoinherit OR NOT convalidated))
    AND NOT EXISTS (SELECT FROM pg_depend WHERE refobjid IN (t.oid, t.reltype) AND (
      classid IN ('pg_rewrite'::regclass, 'pg_policy'::regclass, 'pg_proc'::regclass)
      OR deptype = 'i' AND objid IN (SELECT seqrelid FROM pg_sequence))) AS replaceable
  FROM tables t
)
SELECT json_build_object('Table', t.oid::bigint, 'Name', t.oid::regclass, 'Column', quote_ident(created),
  'Partitioned', relkind = 'p', 'Unchanged', unchanged, 'Replaceable', replaceable, 'Cutoff', cutoff,
  'Partitions', old.names, 'Freed', old.bytes, 'Owner', relowner::regrole,
  'Excluded', (SELECT roles FROM excluded WHERE oid = t.oid),
  'Stored', (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
    WHERE attrelid = t.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = ''),
  'Locks', t.oid::regclass || ARRAY(SELECT confrelid::regclass FROM pg_constraint WHERE conrelid = t.oid AND contype = 'f'),
  'Archive', format('%I.%I', nspname, left(relname, 45) || '_before_' || replace(cutoff, '-', '')),
  'First', quote_ident(left(relname, 50) || '_initial'), 'FirstKey', quote_ident(left(relname, 50) || '_initial_pkey'),
  'Schema', quote_ident(nspname), 'Boundary', boundary, 'Droppable', boundary + keep,
  'Months', (SELECT json_agg(json_build_object('Name', format('%I.%I', nspname, left(relname, 54) || to_char(m, '"_p"YYYYMM')),
      'From', m::date, 'To', (m + interval '1 month')::date) ORDER BY m)
    FROM generate_series(boundary::timestamp, boundary + interval '11 months', '1 month') m),
  'Key', (SELECT json_build_object('Name', quote_ident(conname), 'Columns', columns,
      'Complete', quote_ident(created) = ANY (string_to_array(columns, ', ')))
    FROM pg_constraint, substring(pg_get_constraintdef(oid) FROM '^PRIMARY KEY \((.*?)\)(?: INCLUDE .*)?$') columns
    WHERE conrelid = t.oid AND contype = 'p'),
  'Moved', ARRAY(
    SELECT format('ALTER TABLE %s ADD CONSTRAINT %I %s;', t.oid::regclass, conname, pg_get_constraintdef(oid))
    FROM pg_constraint WHERE conrelid = t.oid AND contype = 'f' AND convalidated
    UNION ALL
    SELECT format('ALTER SEQUENCE %s OWNED BY %s;', objid::regclass, (pg_identify_object(refclassid, refobjid, refobjsubid)).identity)
    FROM pg_depend JOIN pg_sequence ON seqrelid = objid
    WHERE classid = 'pg_class'::regclass AND refclassid = classid AND refobjid = t.oid
    UNION ALL
    SELECT format('GRANT %s ON %s TO %s%s;', privilege_type, t.oid::regclass,
      CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END)
    FROM aclexplode(relacl) WHERE grantee <> relowner))
FROM described t LEFT JOIN old USING (oid),
  CAST(date_trunc('month', current_date + interval '45 days' + '1 month') AS date) boundary
