-- Growing tables whose old rows no longer change. The evidence is the agent's change history or, without one, statistics
-- that count no update or deletion at all.
, tables AS (
  SELECT c.*, a.*, (j ->> 'DiskFills')::bool AS disk_fills, a."Bytes" >= (j ->> 'Large')::float8 AS large,
    a."WatchedDays" > 0 AND a."WatchedDays" * 86400 >= (j ->> 'MinSeconds')::float8 AS watched,
    seconds >= (j ->> 'MinSeconds')::float8 AND NOT pg_is_in_recovery() AS counted, floor(seconds / 86400) AS days,
    (current_date - a."KeepDays")::text AS cutoff
  FROM arguments, period, json_to_recordset(CASE json_typeof(j -> 'Tables') WHEN 'array' THEN j -> 'Tables' ELSE '[]' END)
    a ("Relation" text, "Column" text, "Bytes" float8, "OldBytes" float8, "Daily" float8, "KeepDays" int,
      "WatchedDays" int, "ChangedDays" int)
  JOIN relations c ON c.label = a."Relation" AND NOT c.relispartition AND c.oid NOT IN (SELECT oid FROM locked)
  -- Removing rows from a referenced table would fail or cascade.
  WHERE NOT EXISTS (SELECT FROM pg_constraint WHERE confrelid = c.oid) AND (c.relkind = 'p' OR NOT EXISTS (
    SELECT FROM pg_inherits WHERE c.oid IN (inhparent, inhrelid) UNION ALL
    SELECT FROM pg_trigger WHERE tgrelid = c.oid AND NOT tgisinternal))
), old AS ( -- the partitions that end before the cutoff
  SELECT t.oid, json_agg(p.oid::regclass ORDER BY upper) AS names, sum(s.bytes)::float8 AS bytes
  FROM tables t JOIN pg_inherits i ON i.inhparent = t.oid JOIN pg_class p ON p.oid = i.inhrelid,
    substring(pg_get_expr(p.relpartbound, 0) FROM ' TO \(''(\d{4}-\d\d-\d\d)') upper,
    LATERAL (SELECT sum(pg_total_relation_size(relid)) AS bytes,
      sum(pg_stat_get_tuples_updated(relid) + pg_stat_get_tuples_deleted(relid)) AS changes FROM pg_partition_tree(p.oid)) s
  WHERE pg_get_partkeydef(t.oid) = format('RANGE (%I)', t."Column") AND upper <= t.cutoff
    AND (t.watched OR t.counted AND s.changes = 0)
  GROUP BY t.oid
), plain AS (
  SELECT t.*, watched OR counted AND pg_stat_get_tuples_updated(oid) + pg_stat_get_tuples_deleted(oid) = 0 AS settled,
    -- Partitioning replaces the table, so nothing may be bound to it, and only its primary key may be unique.
    NOT relrowsecurity AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = t.oid
      AND (indisunique AND NOT indisprimary OR indisexclusion OR NOT indimmediate OR NOT indisvalid))
    AND NOT EXISTS (SELECT FROM pg_depend WHERE refobjid IN (t.oid, t.reltype) AND (
      classid IN ('pg_rewrite'::regclass, 'pg_policy'::regclass, 'pg_proc'::regclass)
      OR deptype = 'i' AND objid IN (SELECT seqrelid FROM pg_sequence))) AS simple
  FROM tables t WHERE relkind = 'r'
), advice (oid, kind, freed, partitions) AS (
  SELECT oid, 'archive', o.bytes, o.names FROM old o JOIN tables USING (oid) WHERE o.bytes >= 0.3 * "Bytes"
  UNION ALL
  SELECT oid, 'archive', "OldBytes", NULL FROM plain WHERE settled AND disk_fills AND "OldBytes" >= 0.3 * "Bytes"
  UNION ALL
  SELECT oid, 'partitioning', "Bytes", NULL FROM plain WHERE settled AND large AND simple AND "OldBytes" >= 0.3 * "Bytes"
    AND NOT disk_fills
  UNION ALL
  SELECT oid, NULL, NULL, NULL FROM tables WHERE NOT watched AND "OldBytes" >= 0.3 * "Bytes"
    AND oid NOT IN (SELECT oid FROM old UNION ALL SELECT oid FROM plain WHERE settled)
)
SELECT json_build_object('Kind', kind, 'Object', label, 'Table', t.oid::bigint, 'Name', t.oid::regclass,
  'Severity', CASE WHEN disk_fills THEN 'warning' ELSE 'info' END, 'Column', quote_ident("Column"), 'Bytes', "Bytes",
  'Freed', freed, 'Monthly', "Daily" * 30, 'Keep', "KeepDays", 'Cutoff', cutoff, 'Watched', CASE WHEN watched THEN "WatchedDays" END,
  'Changed', "ChangedDays", 'Days', days, 'Partitions', partitions, 'Owner', relowner::regrole,
  'Excluded', (SELECT roles FROM excluded WHERE oid = t.oid),
  'HasDefault', EXISTS (SELECT FROM pg_partitioned_table WHERE partrelid = t.oid AND partdefid <> 0),
  'Archive', format('%I.%I', nspname, left(relname, 45) || '_before_' || replace(cutoff, '-', '')),
  'First', quote_ident(left(relname, 50) || '_initial'), 'FirstKey', quote_ident(left(relname, 50) || '_initial_pkey'),
  'Schema', quote_ident(nspname), 'Boundary', boundary, 'Droppable', boundary + "KeepDays",
  'Months', (SELECT json_agg(json_build_object('Name', format('%I.%I', nspname, left(relname, 54) || to_char(m, '"_p"YYYYMM')),
      'From', m::date, 'To', (m + interval '1 month')::date) ORDER BY m)
    FROM generate_series(boundary::timestamp, boundary + interval '11 months', '1 month') m),
  'Key', (SELECT json_build_object('Name', quote_ident(conname), 'Columns', columns,
      'Complete', quote_ident("Column") = ANY (string_to_array(columns, ', ')))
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
    FROM aclexplode(relacl) WHERE grantee <> relowner),
  'Note', CASE WHEN kind IS NULL THEN format('Table %s has %s of rows older than %s days. Only the change history of an '
    'agent, or longer statistics, can show whether they still change.', label, pg_size_pretty("OldBytes"::numeric(30)),
    "KeepDays") END)
FROM advice JOIN tables t USING (oid), CAST(date_trunc('month', current_date + interval '45 days' + '1 month') AS date) boundary
ORDER BY freed DESC, label
