SELECT limit_kind, object, current_value, max_value, unit, p10, p50, p90, note, flag
FROM (/*views/limits_forecast.sql*/)
WHERE run_id = (SELECT max(run_id) FROM runs)
