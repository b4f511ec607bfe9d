-- Describes table $1 for writes with its own rows, without the columns $2. It returns the columns that an INSERT gives,
-- those of them that no sequence fills, those that an UPDATE can assign, those of them that are neither keys nor references,
-- the primary key, and a condition that the rows t and newest refer to nothing in common. A column that begins an index
-- may be an undeclared reference.
SELECT coalesce(string_agg(name, ', ' ORDER BY attnum), ''),
       coalesce(string_agg(name, ', ' ORDER BY attnum) FILTER (WHERE pg_get_serial_sequence($1::regclass::text, attname) IS NULL), ''),
       coalesce(string_agg(name, ', ' ORDER BY attnum) FILTER (WHERE attidentity <> 'a'), ''),
       coalesce(string_agg(name, ', ' ORDER BY attnum) FILTER (WHERE attidentity <> 'a' AND NOT is_key AND NOT is_reference), ''),
       coalesce((SELECT pg_get_indexdef(indexrelid, 1, false) FROM pg_index WHERE indrelid = $1::regclass AND indisprimary), ''),
       coalesce(string_agg(format('(t.%1$s::text = newest.%1$s::text) IS NOT TRUE', name), ' AND ') FILTER (WHERE is_reference), 'true')
  FROM pg_attribute, quote_ident(attname) name,
       LATERAL (SELECT EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND (indisunique OR indisexclusion)
                                  AND attnum = ANY (indkey))
                    OR EXISTS (SELECT FROM pg_partitioned_table WHERE partrelid = attrelid AND attnum = ANY (partattrs))) k (is_key),
       LATERAL (SELECT EXISTS (SELECT FROM pg_constraint WHERE conrelid = attrelid AND contype = 'f' AND attnum = ANY (conkey))
                    OR EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND indkey[0] = attnum)
                       AND atttypid = ANY ('{int2,int4,int8,uuid}'::regtype[])) r (is_reference)
 WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped AND attgenerated = '' AND attname <> ALL ($2::text[])
