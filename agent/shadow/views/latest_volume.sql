SELECT relation, measure, "at", round(p10) AS p10, round(p50) AS p50, round(p90) AS p90, flag
FROM (/*views/volume_forecast.sql*/)
WHERE run_id = (SELECT max(run_id) FROM runs)
