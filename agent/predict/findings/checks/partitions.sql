-- The last partition of a table, and the next ones with the same width and naming. $1 is the table with its key,
-- $2 whether that has a time type, $3 the days until the last partition ends, and $4 the current key.
-- If $5 is positive, the next partitions extend the last one by that many seconds.
, parent AS (
  SELECT c.*, substr($1::text, length(c.label) + 2) AS key, $2::bool AS timed,
    $3::float8 AS days, $4::numeric AS current, nullif(p.partdefid, 0) AS "default"
  FROM relations c JOIN pg_partitioned_table p ON p.partrelid = c.oid
  WHERE starts_with($1::text, c.label || '.') ORDER BY length(c.label) DESC LIMIT 1
), all_partitions AS (
  SELECT c.*, age(i.xmin) AS age, lower, upper,
    CASE WHEN p.timed THEN extract(epoch FROM upper::timestamptz)::numeric ELSE upper::numeric END AS position
  FROM parent p JOIN pg_inherits i ON i.inhparent = p.oid JOIN relations c ON c.oid = i.inhrelid,
    pg_get_expr(c.relpartbound, 0) bound, substring(bound FROM 'FROM \(''?([-0-9][^'')]*)') lower,
    substring(bound FROM ' TO \(''?([-0-9][^'')]*)') upper
  WHERE upper IS NOT NULL
), partitions AS (SELECT * FROM all_partitions ORDER BY position DESC LIMIT 24
), last AS (SELECT * FROM partitions ORDER BY position DESC LIMIT 1
), zoned AS MATERIALIZED ( -- the time zone in which the last partition ends at midnight; NULL for types without a time zone
  SELECT l.lower, l.upper, CASE WHEN l.upper ~ ':\d\d[+-]' THEN coalesce(
    (SELECT z FROM unnest(ARRAY['UTC', current_setting('TimeZone')]) z
     WHERE (l.upper::timestamptz AT TIME ZONE z)::time = '00:00' LIMIT 1),
    (SELECT z FROM partitions p, unnest(ARRAY['America/New_York', 'America/Chicago', 'America/Denver', 'America/Halifax',
       'America/Los_Angeles', 'Europe/London', 'Europe/Berlin', 'Europe/Athens', 'Australia/Sydney', 'Pacific/Auckland']) z
     GROUP BY z HAVING bool_and((p.upper::timestamptz AT TIME ZONE z)::time = '00:00')
       AND count(DISTINCT p.position % 86400) > 1 LIMIT 1), -- the bounds follow daylight saving time
    (SELECT CASE WHEN l.upper::timestamptz - l.lower::timestamptz < '23 hours' THEN 'UTC'
       WHEN t <= '12:00' THEN 'UTC+' || t ELSE 'UTC-' || ('24:00'::time - t)::time END
     FROM CAST(l.upper::timestamptz AT TIME ZONE 'UTC' AS time) t)) END AS zone
  FROM last l, parent WHERE timed
), calendar AS MATERIALIZED (
  SELECT zone, ends, step, least('180 days', 60 * step) AS notice, zoned.upper !~ ':' AS dates FROM zoned,
    coalesce(upper::timestamptz AT TIME ZONE zone, upper::timestamp) ends,
    coalesce(lower::timestamptz AT TIME ZONE zone, lower::timestamp, ends - interval '1 month') starts,
    round(extract(epoch FROM ends - starts) / 86400) days,
    LATERAL (SELECT CASE WHEN ends - starts < '23 hours' THEN ends - starts
      WHEN days >= 28 AND extract(day FROM starts + interval '2 hours') = extract(day FROM ends)
      THEN make_interval(months => round(days / 30.44)::int) ELSE make_interval(days => days::int) END AS step) s
), layout AS ( -- how the last partition's name contains its start
  SELECT format, to_char(ends - step, format) AS text FROM calendar, last, (VALUES
    ('YYYY_MM_DD_HH24', interval '1 hour'), ('YYYYMMDDHH24', '1 hour'), ('YYYY_MM_DD', '1 day'), ('YYYY-MM-DD', '1 day'),
    ('YYYYMMDD', '1 day'), ('YYYY"m"MM"d"DD', '1 day'), ('IYYY"w"IW', '7 days'), ('IYYY"_w"IW', '7 days'),
    ('YYYY_MM', '1 month'), ('YYYY-MM', '1 month'), ('YYYY"m"MM', '1 month'), ('YYYYMM', '1 month'),
    ('YYYY"q"Q', '3 months'), ('YYYY"_q"Q', '3 months'), ('YYYY', '1 year')) f (format, unit)
  WHERE unit <= step AND strpos(relname, to_char(ends - step, format)) > 0 ORDER BY unit, length(format) DESC LIMIT 1
), next AS ( -- Ranges that have begun are skipped if there is a default partition, because their rows are in it.
  (SELECT k, coalesce((SELECT replace(l.relname, text, to_char(starts, format)) FROM layout), left(p.relname, 48) ||
      to_char(starts, CASE WHEN step < '1 day' THEN '"_p"YYYYMMDDHH24MI' ELSE '"_p"YYYYMMDD' END)) AS name,
    b.bounds[1] AS lower, b.bounds[2] AS upper
  FROM parent p, last l, calendar c, generate_series(0, 20000) k, LATERAL (SELECT c.ends + k * step AS starts) s,
    LATERAL (SELECT ARRAY(SELECT quote_literal(CASE WHEN dates THEN t::date::text WHEN zone IS NULL THEN t::text
      ELSE (t AT TIME ZONE zone)::text END) FROM unnest(ARRAY[starts, c.ends + (k + 1) * step]) t) AS bounds OFFSET 0) b
  WHERE k <= 1 + greatest(extract(epoch FROM localtimestamp + 2 * notice - c.ends), $5::float8) / extract(epoch FROM step)
    AND CASE WHEN $5 > 0 THEN starts < c.ends + make_interval(secs => $5)
      ELSE starts < localtimestamp + 2 * notice + CASE WHEN p."default" IS NULL OR p.days > 0 THEN '0' ELSE step END END
    AND (p."default" IS NULL OR starts > (now() AT TIME ZONE coalesce(zone, current_setting('TimeZone'))) + '1 hour')
  ORDER BY k LIMIT CASE WHEN $5 > 0 THEN 3000 ELSE 200 END)
  UNION ALL
  SELECT k, left(p.relname, 42) || '_p' || replace(starts::text, '-', 'm'), starts::text, (starts + width)::text
  FROM parent p, last l, LATERAL (SELECT CASE WHEN NOT timed THEN l.position - coalesce(l.lower::numeric, 0) END AS width) w,
    LATERAL (SELECT greatest(0, floor((p.current - l.position) / width) + 1) AS passed) r,
    generate_series(CASE WHEN p."default" IS NULL THEN 0 ELSE passed END, passed + least(120, CASE WHEN days <= 0 THEN 12
      ELSE ceil((l.position - p.current) / days::numeric * 730 / width) END)) k,
    LATERAL (SELECT l.position + k * width AS starts) s
  WHERE NOT timed
), gaps AS ( -- Transactions between the creation of consecutive partitions. A job leaves wide and regular gaps.
  SELECT count(*) FILTER (WHERE gap >= 100) >= 3 AND min(age) <= 1.25 * max(gap) AS scheduled, max(gap) AS widest
  FROM (SELECT age, age::float8 - lag(age) OVER (ORDER BY age) AS gap FROM partitions WHERE age >= 0) g
), retention AS ( -- If the oldest partition is several runs of the job younger than its table, earlier ones were dropped.
  SELECT (extract(epoch FROM now()) - first.position) / 86400 + extract(epoch FROM step) / 86400 / 2 AS days
  FROM parent p JOIN pg_type t ON t.oid = p.reltype, gaps, calendar,
    (SELECT * FROM all_partitions ORDER BY position LIMIT 1) first
  WHERE scheduled AND age(t.xmin)::float8 - first.age > 2 * widest
)
SELECT json_build_object('Table', p.oid::bigint, 'Name', p.oid::regclass, 'Label', p.label, 'Key', quote_ident(p.key),
  'Last', l.oid::regclass, 'Ends', l.upper,
  'Width', CASE WHEN NOT p.timed THEN l.position - coalesce(l.lower::numeric, 0) END, 'Timed', p.timed, 'Owner', l.relowner::regrole, 'Nested', l.relkind = 'p',
  'Options', array_to_string(l.reloptions, ', '), 'Full', l.relreplident = 'f',
  'Identity', (SELECT substring(pg_get_indexdef(indexrelid), ' USING btree .*') FROM pg_index
    WHERE indrelid = l.oid AND indisreplident), 'Secured', l.relrowsecurity,
  'Grants', (SELECT json_agg(json_build_object('Privilege', privilege_type, 'Grantee', concat(
      CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END)))
    FROM aclexplode(l.relacl) WHERE grantee <> l.relowner),
  'Unfinished', EXISTS (SELECT FROM pg_constraint WHERE conrelid = p."default" AND conname = 'outside_new_partitions'),
  'Excluded', (SELECT roles FROM excluded WHERE oid = l.oid),
  'Tablespace', (SELECT quote_ident(spcname) FROM pg_tablespace WHERE oid = l.reltablespace),
  'Default', p."default"::regclass, 'DefaultBytes', pg_relation_size(p."default"),
  'Ranges', ARRAY(SELECT quote_ident(conname) FROM pg_constraint WHERE conrelid = l.oid AND contype = 'c'
    AND coninhcount = 0 AND strpos(pg_get_constraintdef(oid), '(' || quote_ident(p.key) || ' ') > 0),
  'ForeignKeys', ARRAY(SELECT pg_get_constraintdef(oid) FROM pg_constraint
    WHERE conrelid = l.oid AND contype = 'f' AND conparentid = 0 ORDER BY conname),
  'Next', (SELECT json_agg(json_build_object('Name', format('%I.%I', l.nspname, name), 'From', lower, 'To', upper)
    ORDER BY k) FROM next),
  'From', (SELECT lower FROM next ORDER BY k LIMIT 1), 'To', (SELECT upper FROM next ORDER BY k DESC LIMIT 1),
  'StepDays', (SELECT extract(epoch FROM step) / 86400 FROM calendar), 'Scheduled', (SELECT scheduled FROM gaps),
  'Count', (SELECT count(*) FROM all_partitions), 'EndSeconds', l.position,
  'RetentionDays', (SELECT days FROM retention WHERE days > 0),
  'NoticeDays', coalesce((SELECT extract(epoch FROM notice) / 86400 FROM calendar), 180),
  'Partman', EXISTS (SELECT FROM pg_class t JOIN pg_extension e ON e.extnamespace = t.relnamespace
    WHERE e.extname = 'pg_partman' AND t.relname = ('template_' || p.nspname || '_' || p.relname)::name))
FROM parent p, last l
