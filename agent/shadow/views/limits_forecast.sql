SELECT run_id, kind AS limit_kind, object,
  -- the current value of a column's limit is a value of one of the table's rows
  CASE WHEN readable OR kind IN ('integer_key', 'sequence', 'partition_range') AND /*approver*/ THEN current_value END
    AS current_value,
  max_value, unit, p10, p50, p90, note,
  model, trained_from, trained_to, origins AS backtest_origins, mase, skill, nullif(coverage, 'NaN') AS coverage,
  CASE WHEN origins > 0 AND skill <= 0 THEN 'no better than the seasonal naive' END AS flag
FROM (
  SELECT *, kind NOT IN ('integer_key', 'sequence', 'integer_range', 'numeric_range', 'text_length', 'check_bound',
    'not_null', 'partition_range') OR list_has_any(/*keys*/, ['*', regexp_replace(object, '\.[^.]*$', '')]) AS readable
  FROM run_limits)
WHERE readable OR /*approver*/
