-- Tables whose autovacuum settings do not keep up with their dead rows, now or at a larger size. HOT updates do not
-- count, because their dead rows are pruned without a vacuum. The churn is assumed to grow with the table.
, settings AS (
  SELECT json_object_agg(name, setting) AS s FROM pg_settings WHERE name ~ '^(auto)?vacuum'
), tables AS MATERIALIZED (
  SELECT c.oid, c.label, c.relpages::float8 AS pages, greatest(c.reltuples, t.n_live_tup, 1)::float8 AS rows,
    t.n_dead_tup::float8 AS dead, (t.n_tup_upd - t.n_tup_hot_upd + t.n_tup_del) / greatest(seconds, 3600) AS churn,
    greatest(t.last_vacuum, t.last_autovacuum) AS vacuumed, seconds,
    (SELECT coalesce(sum(x.relpages), 0) FROM pg_index i JOIN pg_class x ON x.oid = i.indexrelid
     WHERE i.indrelid = c.oid)::float8 AS index_pages,
    coalesce(o ->> 'autovacuum_enabled', 'on')::bool AS enabled, (s ->> 'autovacuum')::bool AS running,
    coalesce(o ->> 'autovacuum_vacuum_scale_factor', s ->> 'autovacuum_vacuum_scale_factor')::float8 AS scale,
    coalesce(o ->> 'autovacuum_vacuum_threshold', s ->> 'autovacuum_vacuum_threshold')::float8 AS base,
    nullif(coalesce(o ->> 'autovacuum_vacuum_max_threshold', s ->> 'autovacuum_vacuum_max_threshold'), '-1')::float8 AS cap,
    coalesce(nullif(substring(o ->> 'autovacuum_vacuum_cost_delay' FROM '^-?[0-9.]+'), '-1'),
      nullif(s ->> 'autovacuum_vacuum_cost_delay', '-1'), s ->> 'vacuum_cost_delay')::float8 AS delay,
    coalesce(o ->> 'autovacuum_vacuum_cost_limit', nullif(s ->> 'autovacuum_vacuum_cost_limit', '-1'),
      s ->> 'vacuum_cost_limit')::float8 AS budget,
    (s ->> 'vacuum_cost_page_dirty')::float8 AS dirty, (s ->> 'vacuum_cost_page_miss')::float8 AS miss
  FROM relations c JOIN pg_stat_user_tables t ON t.relid = c.oid, settings, period,
    LATERAL (SELECT json_object_agg(option_name, option_value) AS o FROM pg_options_to_table(c.reloptions)) options
  WHERE c.relkind IN ('r', 'm') AND t.n_tup_upd + t.n_tup_del + t.n_dead_tup >= 10000 AND NOT pg_is_in_recovery()
), judged AS (
  SELECT DISTINCT ON (oid) t.*, growth, threshold, cost, took, lazy, slow, off
  FROM tables t, unnest('{1, 1.1, 1.25, 1.5, 2, 3, 5, 10}'::float8[]) growth,
    least(base + scale * rows * growth, cap) threshold,
    -- One vacuum reads every index, and dirties a page for each dead row until all pages are dirty.
    LATERAL (SELECT least(pages * growth, threshold) * (dirty + miss) + index_pages * growth * miss
      + least(index_pages * growth, threshold) * dirty AS cost) c,
    LATERAL (SELECT cost / budget * delay / 1000 AS took) d,
    LATERAL (SELECT
      -- A table that is vacuumed by a job is left alone.
      NOT enabled AND dead > base + least(scale, 0.2) * rows AND coalesce(vacuumed < now() - interval '8 days', true) AS off,
      threshold >= 2e6 AND (scale > 0.05 OR base >= 2e6 AND base > 0.05 * rows * growth)
          AND (dead >= 1e6 OR seconds >= 86400 AND churn * growth * 90 * 86400 >= threshold)
        OR threshold > rows * growth / 2 AND dead >= greatest(1e5, 0.3 * rows) AS lazy,
      took > 600 AND churn * growth * took > threshold AS slow) verdicts
  WHERE off OR enabled AND (lazy OR slow) ORDER BY oid, growth
)
SELECT json_build_object('Kind', 'autovacuum', 'Object', 'server', 'Severity', 'critical', 'Server', true)
WHERE NOT (current_setting('autovacuum')::bool AND current_setting('track_counts')::bool) AND NOT pg_is_in_recovery()
UNION ALL
(SELECT json_build_object('Kind', 'autovacuum', 'Object', label, 'Name', oid::regclass,
  'Severity', CASE WHEN off OR slow OR dead > 0.3 * rows THEN 'warning' ELSE 'info' END,
  'Rows', CASE WHEN growth > 1 THEN rows * growth END, 'Now', rows, 'Dead', dead, 'Churn', churn * 86400,
  'Off', off, 'Lazy', lazy, 'Slow', slow, 'Threshold', threshold, 'Scale', scale::text, 'Minutes', took / 60,
  'Delay', delay::text, 'Budget', budget, 'NewScale', CASE WHEN rows * growth > 1e8 THEN '0.01' ELSE '0.02' END,
  -- A lower threshold means more vacuums, so the cost limit allows for that too. Vacuum never gets slower.
  'NewDelay', least(delay, 2)::text,
  'NewBudget', least(10000, greatest(1000, budget, 100 * ceil(CASE WHEN lazy THEN 20 ELSE 4 END * cost * churn * growth
    / greatest(threshold, 1) / 500 / 100)))::text)
FROM judged ORDER BY dead DESC, label)
