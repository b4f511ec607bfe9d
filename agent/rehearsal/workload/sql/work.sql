-- The buffers and rows that this session has read. Unlike EXPLAIN, these counters include triggers, foreign key checks
-- and calls that fail. They are never reset within a transaction.
SELECT coalesce(sum(pg_stat_get_xact_blocks_fetched(oid)), 0)::bigint,
       coalesce(sum(pg_stat_get_xact_tuples_returned(oid)), 0)::bigint
  FROM pg_catalog.pg_class WHERE oid >= 16384
