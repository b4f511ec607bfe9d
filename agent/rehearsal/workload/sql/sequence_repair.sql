-- Returns the statement that advances the sequence behind unique index $2 of schema $1, if it has one.
SELECT format('SELECT setval(%L, max(%I)) FROM %s', sequence, attname, root)
  FROM pg_index JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY (indkey),
       coalesce(pg_partition_root(indrelid), indrelid) root, pg_get_serial_sequence(root::text, attname) sequence
 WHERE indexrelid = to_regclass(format('%I.%I', $1::text, $2::text)) AND sequence IS NOT NULL
