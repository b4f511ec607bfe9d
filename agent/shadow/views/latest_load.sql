SELECT series, query, measure, "at", mean, lo, hi, level, flag
FROM (/*views/load_forecast.sql*/)
WHERE run_id = (SELECT max(run_id) FROM runs)
