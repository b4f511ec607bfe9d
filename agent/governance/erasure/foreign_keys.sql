-- All foreign keys, as a JSON array of foreignKey. A key that references a partitioned table is repeated for each partition.
SELECT coalesce(json_agg(json_build_object(
  'Child', conrelid::bigint, 'Parent', confrelid::bigint, 'Schema', nspname, 'Name', relname,
  'Columns', ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = conrelid AND attnum = ANY (conkey)
    ORDER BY array_position(conkey, attnum)),
  'Referenced', ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = confrelid AND attnum = ANY (confkey)
    ORDER BY array_position(confkey, attnum))) ORDER BY nspname, relname, conname), '[]')
FROM pg_constraint f JOIN pg_class c ON c.oid = conrelid JOIN pg_namespace n ON n.oid = relnamespace
WHERE contype = 'f' AND NOT (relispartition AND conparentid <> 0)
