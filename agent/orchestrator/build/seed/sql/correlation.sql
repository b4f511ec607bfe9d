-- The correlation between a column and the physical order of a sample of rows, in the partition in which it is lowest.
SELECT coalesce(min(correlation), 1) FROM (
  SELECT corr(place, rank) AS correlation FROM (
    SELECT tableoid AS rel, row_number() OVER (PARTITION BY tableoid ORDER BY ctid) AS place,
      row_number() OVER (PARTITION BY tableoid ORDER BY %[2]s, ctid) AS rank
    FROM %[1]s TABLESAMPLE BERNOULLI (%[3]f) REPEATABLE (0)) ranked
  GROUP BY rel) partitions
