-- Estimates a table's row lifetime in seconds, ignoring the oldest and newest rows. NULL if there are no recent rows.
SELECT CASE WHEN low IS NULL THEN NULL WHEN high >= {now} - greatest(kept / 10, interval '1 day')
  THEN extract(epoch FROM greatest(kept, {now} - low, interval '1 minute'))::float8 END
FROM (SELECT at[1] AS low, at[2] AS high, (at[2] - at[1]) / 0.9 AS kept FROM (
  SELECT percentile_disc(ARRAY[0.05, 0.95]) WITHIN GROUP (ORDER BY at) AS at FROM (SELECT ({time})::timestamptz AS at FROM {sample}) s WHERE isfinite(at)) q) r
