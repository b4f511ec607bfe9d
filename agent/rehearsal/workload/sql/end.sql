-- Terminates the sessions named $1 and counts those that still exist.
SELECT count(pg_terminate_backend(pid))::int FROM pg_stat_activity WHERE application_name = $1
