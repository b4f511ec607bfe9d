-- The time of the last crash recovery, or 0. The WAL writer starts after recovery, which resets the statistics. If only
-- a child process crashed, the checkpointer is also younger than the postmaster. PostgreSQL 14 shows only that reliably.
SELECT coalesce(max(date_part('epoch', c.backend_start)), 0)
  FROM pg_stat_activity c, pg_stat_activity w, pg_postmaster_start_time() started
 WHERE c.backend_type = 'checkpointer' AND w.backend_type = 'walwriter'
   AND (pg_stat_get_bgwriter_stat_reset_time() BETWEEN started AND w.backend_start
        OR c.backend_start > started + interval '1 minute')
