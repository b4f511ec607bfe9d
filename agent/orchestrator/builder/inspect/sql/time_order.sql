-- Returns the rank correlations of a time with the key and with the stored order of the rows.
SELECT coalesce(corr(by_time, by_key), 0), coalesce(corr(by_time, by_place), 0)
FROM (SELECT rank() OVER (ORDER BY {time}) AS by_time, rank() OVER (ORDER BY {key}) AS by_key,
        rank() OVER (ORDER BY t.tableoid, t.ctid) AS by_place
      FROM {sample} WHERE {time} IS NOT NULL) ranks
