-- Identifies a server, and counts the standbys that are connected to it.
SELECT pg_is_in_recovery(), (SELECT system_identifier::text FROM pg_control_system()), pg_postmaster_start_time(),
       (SELECT count(*) FROM pg_stat_replication JOIN pg_stat_activity a USING (pid) WHERE a.datid IS NULL)
