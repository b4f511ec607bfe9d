WITH columns AS MATERIALIZED (
  SELECT attrelid, attnum, attname, attlen, nspname, relname, concat_ws('.', nspname, relname, attname) AS label,
    ARRAY[t.oid, typbasetype] && '{20,21,23}' AS is_integer, attname ~* 'type$|^content_type_id$' AS is_type
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 JOIN pg_type t ON t.oid = atttypid
  WHERE relkind IN ('r', 'p') AND NOT relispartition AND nspname !~ '^(pg_|information_schema$)'
), sampled AS MATERIALIZED (
  SELECT c.*, CASE WHEN (is_type OR attlen < 8) AND attrelid NOT IN ({withheld}) THEN (
    SELECT most_common_vals::text::text[] || histogram_bounds::text::text[] FROM pg_stats s
    WHERE (schemaname, tablename, s.attname) = (nspname, relname, c.attname) LIMIT 1) END AS sample
  FROM columns c WHERE is_integer OR is_type
), declared AS (
  SELECT coalesce(pg_partition_root(conrelid), conrelid)::oid AS attrelid, c.attname,
    array_agg(concat_ws('.', nspname, relname, p.attname)) AS parents
  FROM pg_constraint CROSS JOIN unnest(conkey, confkey) u (child, parent)
  JOIN pg_attribute c ON (c.attrelid, c.attnum) = (conrelid, child)
  JOIN pg_attribute p ON (p.attrelid, p.attnum) = (confrelid, parent)
  JOIN pg_class r ON r.oid = coalesce(pg_partition_root(confrelid), confrelid)
  JOIN pg_namespace n ON n.oid = relnamespace
  WHERE contype = 'f' AND conparentid = 0 GROUP BY 1, 2
), described AS (
  SELECT *, json_object_agg(attname, sample) FILTER (WHERE is_type) OVER (PARTITION BY attrelid) AS types
  FROM sampled FULL JOIN declared USING (attrelid, attname) -- FULL rules out a nested loop
)
SELECT coalesce(json_agg(json_build_object('Relation', attrelid::bigint, 'Schema', nspname, 'Table', relname,
  'Name', attname, 'Label', label, 'Max', 2 ^ (8 * attlen - 1) - 1, 'Declared', parents, 'Types', types,
  'Largest', (SELECT max(value::float8) FROM unnest(sample) value),
  'IsKey', attname = 'id'
    OR EXISTS (SELECT FROM pg_constraint WHERE (conrelid, contype, conkey) = (attrelid, 'p', ARRAY[attnum])),
  'IsPartitionKey', EXISTS (SELECT FROM pg_partitioned_table WHERE partrelid = attrelid AND attnum = ANY (partattrs)))
  ORDER BY label), '[]')::text
FROM described WHERE is_integer
