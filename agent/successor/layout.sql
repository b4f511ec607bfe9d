-- Returns the platform properties that a data directory depends on.
SELECT split_part(split_part(version(), ' on ', 2), '-', 1), concat_ws(' ', max_data_alignment, database_block_size,
  blocks_per_segment, wal_block_size, max_identifier_length, max_index_columns, max_toast_chunk_size,
  large_object_chunk_size)
FROM pg_control_init()
