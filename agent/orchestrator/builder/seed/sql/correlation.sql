-- The correlation between a column and the physical order of a sample of rows, in the partition in which it is lowest.
SELECT coalesce(min(correlation), 1) FROM (
  SELECT corr(place, rank) AS correlation FROM (
    SELECT tableoid AS rel, row_number() OVER (PARTITION BY tableoid ORDER BY ctid) AS place,
      row_number() OVER (PARTITION BY tableoid ORDER BY {column}, ctid) AS rank
    FROM {table} TABLESAMPLE BERNOULLI ({percent}) REPEATABLE (0)) ranked
  GROUP BY rel) partitions
