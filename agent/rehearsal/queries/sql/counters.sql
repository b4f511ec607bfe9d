-- What this session has read and changed, by table and index. Unlike EXPLAIN, these counters include triggers, foreign key
-- checks and calls that fail. They are never reset within a transaction.
SELECT c.oid, coalesce(pg_partition_root(owner)::oid, owner), c.relname::text,
       pg_stat_get_xact_blocks_fetched(c.oid), pg_stat_get_xact_tuples_returned(c.oid), pg_stat_get_xact_numscans(c.oid),
       pg_stat_get_xact_tuples_inserted(c.oid) + pg_stat_get_xact_tuples_updated(c.oid)
         + pg_stat_get_xact_tuples_deleted(c.oid)
  FROM pg_class c LEFT JOIN pg_index ON indexrelid = c.oid, coalesce(indrelid, c.oid) owner
 WHERE c.oid >= 16384 AND c.relnamespace <> 'pg_toast'::regnamespace AND pg_stat_get_xact_blocks_fetched(c.oid) > 0
