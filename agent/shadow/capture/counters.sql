-- A string that changes after any update or delete in a table, independently of the WAL. The statistics include a
-- transaction once its session reports them. Before PostgreSQL 15 an idle session does not, so the string changes every
-- ten seconds there.
SELECT c.oid::int8, concat_ws(' ', pg_relation_filenode(c.oid),
  pg_stat_get_tuples_updated(c.oid), pg_stat_get_tuples_deleted(c.oid),
  CASE WHEN c.relkind = 'm' OR c.relpersistence = 'u' THEN pg_stat_get_tuples_inserted(c.oid) END,
  CASE WHEN current_setting('server_version_num')::int < 150000 THEN (extract(epoch FROM now()) / 10)::int8 END)
FROM pg_class c WHERE c.oid = ANY ($1::int8[]::oid[])
