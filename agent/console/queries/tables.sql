SELECT *, bytes_then - bytes_now AS bytes_added,
       coalesce(bytes_then / nullif(bytes_now, 0), rows_then / nullif(rows_now, 0)) - 1 AS growth,
       max(bytes_then - bytes_now) OVER () AS most_added
  FROM (SELECT relation,
               sum(now) FILTER (WHERE measure = 'rows') AS rows_now,
               sum(p50) FILTER (WHERE measure = 'rows') AS rows_then,
               sum(now) FILTER (WHERE measure <> 'rows') AS bytes_now,
               sum(p50) FILTER (WHERE measure <> 'rows') AS bytes_then
          FROM foreshadow.predicted_state('90 days')
         WHERE measure IN ('rows', 'heap_bytes', 'index_bytes', 'toast_bytes') AND strpos(lower(relation), lower($1)) > 0
           AND relation NOT IN (SELECT n.nspname || '.' || c.relname
                                  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
                                 WHERE c.relispartition)
         GROUP BY relation) t
 ORDER BY bytes_now DESC NULLS LAST, relation
 LIMIT 51 OFFSET $2;
