-- Computes a candidate for the first and last row numbers, which fails if it does not fit the column's type. Returns
-- whether the index terms differ between those rows.
SELECT count(value) > 0 AND count(DISTINCT term) = count(term)
FROM (SELECT * FROM foreshadow_seed.placeholders LIMIT 1) w,
LATERAL (SELECT %[1]s::text AS value, ROW(%[3]s)::text AS term FROM (
  SELECT %[2]s AS %[1]s
  FROM (SELECT generate_series(1, least(40, %[4]d)::int8) UNION SELECT generate_series(greatest(1, %[4]d - 40), %[4]d))
    n ("fs$n")) v) probe
