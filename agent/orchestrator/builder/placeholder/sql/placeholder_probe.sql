-- Computes a candidate for the first and last row numbers, which fails if it does not fit the column's type. Returns
-- whether the index terms differ between those rows.
SELECT count(value) > 0 AND count(DISTINCT term) = count(term)
FROM (SELECT * FROM foreshadow_seed.placeholders LIMIT 1) w,
LATERAL (SELECT {column}::text AS value, ROW({terms})::text AS term FROM (
  SELECT {candidate} AS {column}
  FROM (SELECT generate_series(1, least(40, {rows})::int8) UNION SELECT generate_series(greatest(1, {rows} - 40), {rows}))
    n ("fs$n")) v) probe
