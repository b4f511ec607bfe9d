-- The checksum of zones.sql, in DuckDB's dialect.
SELECT CAST(sum((i * i % 1000003)
  * ((epoch_us(timezone($1, t)) - epoch_us(t)) // 1000000)) AS VARCHAR)
  FROM (SELECT i, make_timestamptz((i * 43200 - 4102444800) * 1000000) AS t FROM range(1, 160001) r(i))
