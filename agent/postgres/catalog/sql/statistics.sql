-- Returns the planner statistics of each table as a JSON object. It reads only catalogs, so it waits for no table lock.
-- The views show a role only the columns that it may read and the extended statistics of tables that it owns.
WITH relations AS (
  SELECT c.oid, n.nspname, c.relname, c.relkind, c.reltoastrelid, c.relpartbound,
         -- PostgreSQL 18 can have infinite counts and NaN there.
         json_build_object('pages', c.relpages, 'all_visible', c.relallvisible,
           'rows', CASE WHEN c.reltuples BETWEEN 0 AND 1e13 THEN c.reltuples ELSE 0 END) AS size
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
   WHERE c.relkind IN ('r', 'm', 'p', 'i') AND c.relpersistence <> 't'
     AND n.nspname <> 'information_schema' AND n.nspname NOT LIKE 'pg\_%'
), columns AS ( -- one lookup for each relation: the planner underestimates pg_stats, and a join can take minutes
  SELECT r.oid, (SELECT json_agg(json_build_object('name', s.attname,
           'number', CASE r.relkind WHEN 'i' THEN a.attnum ELSE 0 END, 'inherited', s.inherited,
           'type', coalesce(nullif(t.typbasetype, 0), t.oid)::regtype::text,
           'null_frac', s.null_frac, 'width', s.avg_width, 'distinct', s.n_distinct, 'correlation', s.correlation,
           'common', s.most_common_vals::text::text[],
           'common_freqs', s.most_common_freqs,
           'histogram', s.histogram_bounds::text::text[],
           'elements', s.most_common_elems::text::text[], 'element_freqs', s.most_common_elem_freqs,
           'element_counts', s.elem_count_histogram,
           'range_lengths', s.range_length_histogram, 'range_empty', s.range_empty_frac, -- from PostgreSQL 17 on
           'range_bounds', s.range_bounds_histogram::text::text[]) ORDER BY a.attnum, s.inherited)
      FROM pg_stats s
      JOIN pg_attribute a ON a.attrelid = r.oid AND a.attname = s.attname
      JOIN pg_type t ON t.oid = a.atttypid
     WHERE s.schemaname = r.nspname AND s.tablename = r.relname
       AND NOT ARRAY[r.oid || '.0', r.oid || '.' || a.attnum] && $1::text[]) AS list
    FROM relations r
   WHERE coalesce((SELECT indrelid FROM pg_index WHERE indexrelid = r.oid), r.oid) NOT IN ({withheld})
     AND NOT EXISTS ( -- an index expression can show any excluded column of its table
       SELECT FROM pg_index, unnest($1::text[]) e WHERE indexrelid = r.oid AND indrelid = split_part(e, '.', 1)::oid)
), indexes AS (
  SELECT i.indrelid AS oid, json_agg(json_build_object('schema', r.nspname, 'name', r.relname, 'method', m.amname,
           'size', r.size, 'unique', i.indisunique,
           'columns', (SELECT json_agg(coalesce(a.attname, '') ORDER BY k.place)
                         FROM unnest(i.indkey::int2[]) WITH ORDINALITY k(attnum, place)
                         LEFT JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum AND k.attnum > 0
                        WHERE k.place <= i.indnkeyatts),
           -- B-tree deduplication requires that equal values have equal bytes (support function 4).
           'deduplicated', NOT i.indisunique AND i.indnatts = i.indnkeyatts
                           AND coalesce(array_to_string(c.reloptions, ',')
                                        !~ 'deduplicate_items=(off|false|no|0)', true)
                           AND NOT EXISTS (
                             SELECT FROM unnest(i.indclass::oid[]) o(oid) JOIN pg_opclass oc ON oc.oid = o.oid
                              WHERE NOT EXISTS (SELECT FROM pg_amproc p WHERE p.amprocfamily = oc.opcfamily
                                                   AND p.amproclefttype = oc.opcintype AND p.amprocnum = 4)),
           'expressions', s.list,
           'uses', CASE WHEN i.indexprs IS NOT NULL THEN (
             SELECT json_agg(a.attname ORDER BY a.attnum) FROM pg_depend d
               JOIN pg_attribute a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid
              WHERE d.classid = 'pg_class'::regclass AND d.objid = i.indexrelid AND d.refclassid = 'pg_class'::regclass
                AND d.refobjid = i.indrelid AND d.refobjsubid > 0) END) ORDER BY r.relname) AS list
    FROM pg_index i
    JOIN relations r ON r.oid = i.indexrelid
    JOIN pg_class c ON c.oid = i.indexrelid
    JOIN pg_am m ON m.oid = c.relam
    LEFT JOIN columns s ON s.oid = r.oid
   GROUP BY i.indrelid
), keys AS (
  SELECT f.conrelid AS oid, json_agg(json_build_object('schema', r.nspname, 'table', r.relname,
           'columns', (SELECT json_agg(a.attname ORDER BY k.place)
                         FROM unnest(f.conkey) WITH ORDINALITY k(attnum, place)
                         JOIN pg_attribute a ON a.attrelid = f.conrelid AND a.attnum = k.attnum),
           'parent_columns', (SELECT json_agg(a.attname ORDER BY k.place)
                                FROM unnest(f.confkey) WITH ORDINALITY k(attnum, place)
                                JOIN pg_attribute a ON a.attrelid = f.confrelid AND a.attnum = k.attnum))
           ORDER BY f.conname) AS list
    FROM pg_constraint f JOIN relations r ON r.oid = f.confrelid
   WHERE f.contype = 'f'
   GROUP BY f.conrelid
), extended AS (
  SELECT x.stxrelid AS oid, json_agg(json_build_object('schema', s.statistics_schemaname, 'name', s.statistics_name,
           'inherited', s.inherited, 'numbers', x.stxkeys::int2[], 'columns', s.attnames,
           'distinct', s.n_distinct::text, 'dependencies', s.dependencies::text) ORDER BY s.statistics_name) AS list
    FROM (SELECT to_jsonb(v) ->> 'inherited' = 'true' AS inherited, v.statistics_schemaname, v.statistics_name,
                 v.attnames, v.n_distinct, v.dependencies FROM pg_stats_ext v) s
    JOIN pg_namespace n ON n.nspname = s.statistics_schemaname
    JOIN pg_statistic_ext x ON x.stxname = s.statistics_name AND x.stxnamespace = n.oid
   GROUP BY x.stxrelid
)
SELECT json_build_object('schema', r.nspname, 'name', r.relname, 'partitioned', r.relkind = 'p', 'size', r.size,
         'toast_pages', coalesce(t.relpages, 0),
         'parent', (SELECT json_build_object('schema', n.nspname, 'table', p.relname) FROM pg_inherits h
                      JOIN pg_class p ON p.oid = h.inhparent AND p.relkind <> 'f'
                      JOIN pg_namespace n ON n.oid = p.relnamespace
                     WHERE h.inhrelid = r.oid ORDER BY h.inhseqno LIMIT 1),
         'time_key', time_key.attname,
         -- Without a relation OID, pg_get_expr takes no lock.
         'until', CASE WHEN time_key.attname IS NOT NULL THEN extract(epoch FROM
                    substring(pg_get_expr(r.relpartbound, 0) FROM ' TO [(]''([0-9][^'']*)')::timestamptz) END,
         'columns', columns.list, 'indexes', indexes.list, 'references', keys.list, 'extended', extended.list)
  FROM relations r
  LEFT JOIN pg_class t ON t.oid = r.reltoastrelid
  LEFT JOIN (SELECT h.inhrelid, a.attname FROM pg_inherits h
               JOIN pg_partitioned_table p ON p.partrelid = h.inhparent AND p.partstrat = 'r' AND p.partnatts = 1
               JOIN pg_attribute a ON a.attrelid = p.partrelid AND a.attnum = p.partattrs[0]
              WHERE a.atttypid = ANY ('{date,timestamp,timestamptz}'::regtype[])) time_key ON time_key.inhrelid = r.oid
  LEFT JOIN columns ON columns.oid = r.oid
  LEFT JOIN indexes ON indexes.oid = r.oid
  LEFT JOIN keys ON keys.oid = r.oid
  LEFT JOIN extended ON extended.oid = r.oid
 WHERE r.relkind <> 'i'
 ORDER BY r.nspname, r.relname
