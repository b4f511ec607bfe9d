-- A message and a hint for each reason why one relation of schema foreshadow lacks rows that a reader could expect.
WITH latest AS (SELECT max(run_id) AS run_id FROM runs),
  asked AS (SELECT greatest(/*since*/, TIMESTAMPTZ '1970-01-01 00:00:00+00') AS since)
SELECT 'rows of tables that you may not read are omitted' AS message,
  'They require SELECT on the whole table without row-level security. Dropped tables require pg_read_all_data ' ||
    'and BYPASSRLS.' AS hint
WHERE /*relation*/ IN ('change_log', 'change_profile', 'tables', 'lost_transactions', 'recent_transactions')
  AND EXISTS (FROM shapes WHERE NOT coalesce(oid IN (/*readable*/), false))
UNION ALL
SELECT 'logical messages and DDL commands are omitted', 'They require pg_read_all_data and BYPASSRLS.'
WHERE /*relation*/ = 'change_log' AND /*restricted*/ AND EXISTS (FROM log WHERE oid = 0)
UNION ALL
SELECT 'changes during gaps in capture are missing', 'foreshadow.capture_gaps lists the gaps.'
WHERE /*relation*/ IN ('change_log', 'change_profile', 'recent_transactions')
  AND EXISTS (FROM gaps WHERE noticed_at >= (FROM asked) AND reason NOT LIKE '%; its changes are in the log')
UNION ALL
SELECT 'the values of erased changes are omitted', 'The notes in foreshadow.tables name the requests.'
WHERE /*relation*/ = 'change_log'
  AND EXISTS (FROM tables WHERE oid IN (/*readable*/) AND contains(state, '"Erased":['))
UNION ALL
SELECT 'changes that have expired are omitted', 'The settings shadow.keep and shadow.keep-table limit the history.'
WHERE /*relation*/ IN ('change_log', 'change_profile') AND /*expired*/ > epoch_us((FROM asked))
  OR /*relation*/ = 'recent_transactions' AND /*expired*/ > epoch_us(now() - INTERVAL 24 HOUR)
  OR /*relation*/ = 'lost_transactions' AND /*expired*/ > 0 AND EXISTS (FROM gaps WHERE relation IS NULL)
UNION ALL
SELECT 'series of keys or columns are omitted for tables that you may not read',
  'They require SELECT on the whole table without row-level security.'
WHERE /*relation*/ IN ('series', 'series_points', 'forecast_runs', 'forecast_errors', 'forecast_accuracy')
  AND EXISTS (FROM series WHERE starts_with(id, /*private*/)
    AND NOT list_has_any(/*keys*/, ['*', regexp_replace(id, '^[^:]*:|\.[^.]*$', '', 'g')]))
UNION ALL
SELECT 'limits of keys, columns and partitions are omitted for tables that you may not read',
  'Members of the two accounts see all limits.'
WHERE /*relation*/ IN ('limits_forecast', 'latest_limits') AND /*restricted*/
  AND (SELECT count(*) FROM run_limits WHERE run_id = (FROM latest))
    > (SELECT count(*) FROM (/*views/limits_forecast.sql*/) WHERE run_id = (FROM latest))
UNION ALL
SELECT 'no forecast has been made yet', 'The first one follows the initial copy, whose progress is in foreshadow.operations.'
WHERE (ends_with(/*relation*/, '_forecast') OR starts_with(/*relation*/, 'latest_'))
  AND (FROM latest) IS NULL
