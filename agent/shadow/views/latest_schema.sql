SELECT relation, what, p10, p50, p90, probability, within, because, flag
FROM (/*views/schema_forecast.sql*/)
WHERE run_id = (SELECT max(run_id) FROM runs)
