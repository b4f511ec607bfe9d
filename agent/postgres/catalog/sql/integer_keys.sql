-- Integer keys (columns fed by a sequence, and single-column unique keys), with the last value that their type
-- and sequence allow; for a descending sequence that is the minimum. Sequences are not read here, because reading one
-- locks it until the end of the transaction.
WITH fed AS (
  SELECT d.refobjid AS tab, d.refobjsubid AS att, d.objid AS seq
    FROM pg_depend d JOIN pg_class s ON s.oid = d.objid AND s.relkind = 'S'
   WHERE d.classid = 'pg_class'::regclass AND d.refclassid = 'pg_class'::regclass
     AND d.deptype IN ('a', 'i') AND d.refobjsubid > 0
  UNION
  SELECT a.adrelid, a.adnum, d.refobjid
    FROM pg_attrdef a
    JOIN pg_depend d ON d.classid = 'pg_attrdef'::regclass AND d.objid = a.oid AND d.refclassid = 'pg_class'::regclass
    JOIN pg_class s ON s.oid = d.refobjid AND s.relkind = 'S'),
indexed AS (
  SELECT indrelid AS tab, indkey[0] AS att, indisprimary FROM pg_index
   WHERE indisunique AND indnkeyatts = 1 AND indisvalid AND indpred IS NULL AND indrelid NOT IN ({withheld})
     AND NOT ARRAY[indrelid || '.0', indrelid || '.' || indkey[0]] && $3::text[]),
one AS (
  SELECT tab, att, max(seq) AS seq, bool_or(seq IS NULL) AS is_unique, bool_or(always) AS always
    FROM (SELECT tab, att, seq, true AS always FROM fed UNION ALL SELECT tab, att, NULL, indisprimary FROM indexed) u
   GROUP BY tab, att)
SELECT n.nspname, c.relname, coalesce(a.attname, ''),
       CASE WHEN q.seqincrement < 0
            THEN greatest(CASE a.atttypid WHEN 21 THEN -32768 WHEN 23 THEN -2147483648
              ELSE -9223372036854775808 END::float8,
                          CASE WHEN q.seqcycle THEN NULL ELSE q.seqmin END::float8)
            ELSE least(CASE a.atttypid WHEN 21 THEN 32767 WHEN 23 THEN 2147483647 ELSE 9223372036854775807 END::float8,
                       CASE WHEN q.seqcycle THEN NULL ELSE q.seqmax END::float8) END,
       q.seqstart::float8, k.is_unique, coalesce(q.seqrelid, 0), coalesce(q.seqincrement, 1)
  FROM one k
  JOIN pg_class c ON c.oid = k.tab AND c.relkind IN ('r', 'p') AND c.relpersistence = 'p' AND NOT c.relispartition
  JOIN pg_namespace n ON n.oid = c.relnamespace AND n.nspname NOT IN ('pg_catalog', 'information_schema')
    AND n.nspname NOT LIKE 'pg\_%'
  JOIN pg_attribute a ON a.attrelid = k.tab AND a.attnum = k.att AND a.atttypid IN (20, 21, 23) AND NOT a.attisdropped
  LEFT JOIN pg_sequence q ON q.seqrelid = k.seq
 WHERE k.always OR $2 AND a.atttypid <> 20
UNION ALL
SELECT n.nspname, c.relname, '',
       CASE WHEN q.seqincrement < 0 THEN q.seqmin ELSE q.seqmax END::float8, q.seqstart::float8, false, q.seqrelid,
       q.seqincrement
  FROM pg_sequence q
  JOIN pg_class c ON c.oid = q.seqrelid AND c.relpersistence = 'p'
  JOIN pg_namespace n ON n.oid = c.relnamespace AND n.nspname NOT IN ('pg_catalog', 'information_schema')
    AND n.nspname NOT LIKE 'pg\_%'
 WHERE NOT q.seqcycle AND NOT EXISTS (SELECT FROM fed WHERE fed.seq = q.seqrelid)
 ORDER BY 1, 2, 3
 LIMIT $1
