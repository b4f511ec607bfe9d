-- Describes table $1 for writes with its own rows, without the columns $2: the columns that an INSERT gives, those that an
-- UPDATE can assign, those of them that no index or partition key restricts, and the primary key.
SELECT coalesce(string_agg(name, ', ' ORDER BY attnum), ''),
       coalesce(string_agg(name, ', ' ORDER BY attnum) FILTER (WHERE attidentity <> 'a'), ''),
       coalesce(string_agg(name, ', ' ORDER BY attnum) FILTER (WHERE attidentity <> 'a' AND NOT is_key), ''),
       coalesce((SELECT pg_get_indexdef(indexrelid, 1, false) FROM pg_index WHERE indrelid = $1::regclass AND indisprimary), '')
  FROM pg_attribute, quote_ident(attname) name,
       LATERAL (SELECT EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND (indisunique OR indisexclusion)
                                  AND attnum = ANY (indkey))
                    OR EXISTS (SELECT FROM pg_partitioned_table WHERE partrelid = attrelid AND attnum = ANY (partattrs))) k (is_key)
 WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped AND attgenerated = '' AND attname <> ALL ($2::text[])
