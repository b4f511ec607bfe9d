-- Tests whether all rows of a subject have the same value in another reference, although the subjects differ in it.
SELECT count(DISTINCT lowest) >= {min_rows} AND bool_and(lowest = highest)
FROM (SELECT min(t.{other}::text) AS lowest, max(t.{other}::text) AS highest FROM {table} t
  WHERE {is_chosen} GROUP BY t.{subject} HAVING count(t.{other}) > 1) subjects
