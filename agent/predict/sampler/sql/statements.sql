-- Counters of every entry for this database, without the texts: those are read once for each statement that matters.
-- Entries are made, dropped and reset one by one, so they must not be added up before they are compared with what they
-- were; only those whose statement the role may not see cannot be told apart. Statements of our own role are left out
-- unless it is a superuser, which the application may share: the agent's sessions are not tracked then.
SELECT s.userid, pg_get_userbyid(s.userid), coalesce(s.queryid, 0), %[4]s,
       sum(s.calls)::float8, sum(s.%[2]s)::float8, sum(s.rows)::float8,
       sum(s.shared_blks_hit + s.shared_blks_read)::float8, sum(%[3]s)::float8
  FROM %[1]s.pg_stat_statements(false) s
 WHERE s.dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
   AND (s.userid <> (SELECT oid FROM pg_roles WHERE rolname = current_user)
        OR (SELECT rolsuper FROM pg_roles WHERE rolname = current_user))
 GROUP BY 1, 2, 3, 4
