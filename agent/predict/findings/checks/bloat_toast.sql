-- The sizes of large TOAST tables, and what their chunks need. A block holds four full chunks. The table's own count
-- drifts when vacuum skips blocks, and no ANALYZE corrects it, but a vacuum of the index counts every chunk.
SELECT json_build_object('Table', c.oid::bigint, 'Object', label, 'Name', c.oid::regclass, 'On', NULL, 'TableLabel', label,
  'Index', false, 'Rows', chunks, 'Bytes', t.relpages * block, 'Needed', chunks * block / 4,
  'ToastBytes', t.relpages * block, 'DatabaseBytes', (SELECT sum(relpages) FROM pg_class) * block)
FROM relations c JOIN pg_class t ON t.oid = c.reltoastrelid, CAST(current_setting('block_size') AS float8) block,
  greatest(t.reltuples, pg_stat_get_live_tuples(t.oid),
    (SELECT max(x.reltuples) FROM pg_index JOIN pg_class x ON x.oid = indexrelid WHERE indrelid = t.oid)) chunks
WHERE t.relpages * block >= 32 << 20 AND t.reltuples >= 0 ORDER BY t.relpages DESC
