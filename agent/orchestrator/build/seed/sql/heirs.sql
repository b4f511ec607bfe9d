-- Returns the heirs of one period. At its start, each row resembles one of today's rows, and takes that row's model.
-- Arguments: the period's shift, the time after which the models' changes count, a query for the rows, the models, and
-- whether to keep heirs of models that did not change.
SELECT r.key, r.origin, m.model, %[1]s AS shift, %[2]s AS since, r.related AND m.related AS related,
  row_number() OVER (siblings ORDER BY r.key) - 1 AS number, count(*) OVER siblings AS heirs
FROM (%[3]s) r (key, origin, resembles, related) JOIN %[4]s m ON m.key = r.resembles
WHERE %[5]t OR m.changed
WINDOW siblings AS (PARTITION BY m.model, r.related AND m.related)
