-- For the load before the migration of a test, returns the share of the primary's time whose statements
-- had a successful call, and the share of the write calls that succeeded.
SELECT sum(time_share) FILTER (WHERE calls > errors),
       sum(calls - errors) FILTER (WHERE is_write) / nullif(sum(calls) FILTER (WHERE is_write), 0)::float8
FROM (SELECT *, statement ~* '\m(insert into|update \S+ set|delete from)\M' AS is_write
      FROM foreshadow.rehearsal_statements
      WHERE rehearsal = $rehearsal
        AND phase = 'before' AND statement IS NOT NULL) statements
