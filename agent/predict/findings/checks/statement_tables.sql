-- The relations named $2, in schema $1 unless that is empty, each with the most selective of the columns $3. $4 has the
-- function that is applied to each column.
SELECT json_build_object('Object', label, 'Name', c.oid::regclass, 'Rows', reltuples, 'Pages', relpages,
  'RowsRead', pg_stat_get_tuples_returned(c.oid), 'Dead', pg_stat_get_dead_tuples(c.oid),
  'CachePages', (SELECT setting::float8 FROM pg_settings WHERE name = 'effective_cache_size'),
  'Column', quote_ident(attname), 'Function', function, 'Distinct', n,
  'Index', (SELECT max(indexrelid)::regclass FROM pg_index WHERE indrelid = c.oid AND indisvalid AND indpred IS NULL
    AND CASE WHEN function = '' THEN indkey[0] = attnum WHEN indkey[0] = 0
      THEN replace(pg_get_indexdef(indexrelid, 1, true), '::text', '') = function || '(' || quote_ident(attname) || ')' END))
FROM relations c LEFT JOIN LATERAL (
  SELECT a.attname, a.attnum, function, greatest(n_distinct, -n_distinct * reltuples) AS n
  FROM pg_attribute a JOIN pg_stats USING (attname) JOIN unnest($3::text[], $4::text[]) u (name, function) ON name = a.attname
  WHERE attrelid = c.oid AND schemaname = nspname AND tablename = relname
    AND (n_distinct NOT BETWEEN 0 AND 20 OR 0.05 > ANY (most_common_freqs))
  ORDER BY n DESC LIMIT 1) searched ON true
WHERE relname = $2 AND $1::name IN ('', nspname) AND relkind IN ('r', 'm', 'p', 'v')
